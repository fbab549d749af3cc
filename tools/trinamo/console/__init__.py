"""The web pages at `/`. They use the API and the control API as any client does.

It may import `base`, `gateway` and `faults`.
"""
