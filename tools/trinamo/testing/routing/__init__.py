"""Routes the requests of botocore and aiobotocore to the cluster of the tests.

Of its sibling packages it may import `patches`.
"""
