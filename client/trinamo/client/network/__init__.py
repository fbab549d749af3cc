"""Connections: the interface of a transport, the HTTP client, proxies, and the transport to the TCP port.

Of its sibling packages it may import none.
"""
