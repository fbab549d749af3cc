"""The layer that judges requests by IAM policies, and the keys and principals that it knows.

Of its sibling packages it may import none.
"""
