"""Chooses the calls and the checks that are worth a run.

    forms      which requests are alike
    turns      which calls are repeated
    variants   which checks cannot stand in for each other
    writers    the calls of other tests that can be second callers
    budget     which behaviors come first if time is limited

Of its sibling packages it may import `records`.
"""
