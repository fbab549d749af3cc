"""Seeded fuzzers for the readers of users' files. Each module has a function `check(random, directory)` that tries one input."""
