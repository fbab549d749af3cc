"""Tables: their specs, keys and descriptions, and the requests that create and update them.

Of its sibling packages it may import `indexes`, `regions`, `requests`, `settings` and `values`.
"""
