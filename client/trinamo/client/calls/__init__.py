"""Builds the requests of tables and transactions, and sends them with retries.

The writes of one item:  item_requests -> keeping_puts, checked_updates -> item_writes

Of its sibling packages it may import `codec` and `network`.
"""
