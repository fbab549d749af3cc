"""Routes the requests of botocore, aiobotocore and `trinamo.client` to the cluster of the tests.

    destinations                    decides where a request goes; it is pure
    router, patches, transports     apply that decision to a client
    async_client                    does so for `trinamo.client`
    fixed_ports, process_table      find the servers that the run has started
    redirects                       explains the routing in the report of a failed test
    variables, environment          apply the decision to subprocesses and other SDKs

Of its sibling packages it may import `patches`.
"""
