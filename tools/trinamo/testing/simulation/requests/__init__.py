"""The path of a request from a caller to the simulated cluster.

    routing      takes a request out of its SDK
    delivery     applies its faults, and hands it to the nodes
    services     requests to other AWS services
    frameworks   a current request for each caller, in Flask, Powertools and Chalice

Of its sibling packages it may import `injection` and `virtual`.
"""
