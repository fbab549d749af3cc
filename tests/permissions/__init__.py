"""A package, so that the processes and threads of its fixtures end after its last test. Idle ones would slow the others."""
