"""Global tables: their Regions, and the settings and updates of their replicas.

Of its sibling packages it may import `requests`, `settings` and `tables`.
"""
