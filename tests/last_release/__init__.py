"""Runs the last release's own tests against today's code. The command is `tools/test-last-release`."""
