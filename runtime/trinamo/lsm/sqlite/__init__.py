"""The portable engine in a directory, on the standard library's SQLite (docs/design/storage.md).

It may import `layout`, `portable`, `row_memory`, `sorted_rows` and `store_files`.
"""
