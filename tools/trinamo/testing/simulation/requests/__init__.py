"""The path of a request from a caller to the simulated cluster.

For `test_votes` in the parent package, boto3 builds and signs A's UpdateItem as usual. The *port* takes the place of its HTTP
session: it passes the attempt to the driver, and lets A's thread wait. `Delivery` then applies the attempt's fault. For
`A1:lost_answer`, the cluster performs the write, and boto3 sees a closed connection. A request is *held* while a fault keeps
it or its response from arriving.

    routing      takes a request out of its SDK
    delivery     applies its faults, and hands it to the nodes
    services     requests to other AWS services
    frameworks   a current request for each caller, in Flask, Powertools and Chalice

Of its sibling packages it may import `injection` and `virtual`.
"""
