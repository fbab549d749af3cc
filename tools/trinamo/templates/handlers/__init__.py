"""The functions of templates that the user starts by name, with `--function` or in pytest: their triggers and handlers.

Of its sibling packages it may import none.
"""
