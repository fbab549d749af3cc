"""Creates the tables and items of `--init`, and compares existing tables with them. `trinamo.templates` reads them from files.

Of its sibling packages it may import none.
"""
