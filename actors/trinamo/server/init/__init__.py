"""Creates the tables and items of `--init`. `trinamo.templates` reads them from files.

Of its sibling packages it may import none.
"""
