"""What a request to AWS needs: credentials, profiles, endpoints, and the HTTP transport that signs it.

Of its sibling packages it may import `network`.
"""
