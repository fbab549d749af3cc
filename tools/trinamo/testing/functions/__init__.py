"""Runs the stream functions of a project's templates in its tests. `templates/handlers/` finds them, as for `--function`.

Of its sibling packages it may import `patches`.
"""
