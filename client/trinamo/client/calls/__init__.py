"""Builds the requests of tables and transactions, and sends them with retries.

Of its sibling packages it may import `codec` and `network`.
"""
