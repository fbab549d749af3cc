"""The layer that shows requests to the adviser (`trinamo.advice`), and its control routes.

Of its sibling packages it may import none.
"""
