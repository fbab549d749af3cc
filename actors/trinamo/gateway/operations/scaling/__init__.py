"""The operations of Application Auto Scaling, for the service namespace `dynamodb`.

Of its sibling packages it may import `common`.
"""
