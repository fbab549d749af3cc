"""Records a test's calls into the code under test, and chooses the calls to repeat.

Of its sibling packages it may import none.
"""
