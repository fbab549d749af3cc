"""Reads and writes files of items: CSV, JSON, Ion, and exports to S3.

Readers take binary streams and need memory for one item at a time. Commands and tests read their seeds here.

It may import every package but `copying`, `sim`, `testing`, `cli`, `simulator` and `bench`.
"""
