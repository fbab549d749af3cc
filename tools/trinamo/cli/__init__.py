"""The command `trinamo`. `main` loads a subcommand only when it runs.

It may import every package but `simulator` and `bench`.
"""
