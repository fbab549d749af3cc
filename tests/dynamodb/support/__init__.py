"""Clients, servers and requests that the tests of the API share."""
