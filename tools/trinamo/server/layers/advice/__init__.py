"""The layer that shows requests to the adviser (`trinamo.bugs.advice`), and its control routes.

Of its sibling packages it may import none.
"""
