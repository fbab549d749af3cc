"""Delivers the change feed to global indexes, Kinesis and other Regions, and decides how long streams keep it.

Of its sibling packages it may import `loop`.
"""
