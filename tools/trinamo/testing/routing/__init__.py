"""Routes the requests of botocore and aiobotocore to the cluster of the tests.

    destinations                    decides where a request goes; it is pure
    router, patches, transports     apply that decision to a client
    variables, environment          do the same for subprocesses and other SDKs

Of its sibling packages it may import `patches`.
"""
