"""Backups, PITR and restores, and the jobs that export and import tables.

Of its sibling packages it may import `indexes`, `requests`, `settings` and `tables`.
"""
