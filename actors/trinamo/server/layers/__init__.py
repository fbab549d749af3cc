"""Layers: optional steps around every request, in front of any engine. Each has a folder, and `chain` connects them.

Of its sibling packages it may import `control` and `triggers`.
"""
