"""The portable engine in a directory, on the standard library's SQLite (docs/design/storage.md).

It may import `portable`, `sorted_rows` and `store_files`.
"""
