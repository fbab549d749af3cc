"""Consumed capacity, throttling, auto scaling and prices."""
