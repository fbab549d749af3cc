"""What the commands share: the service that they use, expressions and output.

Of its sibling packages it may import none.
"""
