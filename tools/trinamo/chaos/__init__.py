"""The engine that finds bugs in users' code (docs/design/finding-bugs.md). It is pure.

    runs, results, plans        what a run has done, how it has ended, and what it may meet
    compare                     when two outcomes differ
    experiments, schedule       what a rule works with; which checks are made, and their proof
    suite, coverage             what the calls of all tests share; what was left out, and why
    forms, turns, variants      which requests are alike; which calls and checks others stand in for
    writers                     the calls of other tests that can be second callers
    budget                      which behaviors come first if time is limited
    rules                       one file for each rule
    paging, ranges, fillers, rivals, writes, arguments, hints       what several rules share
    kinds, evidence, contrasts  the names and the text of findings

It may import `findings`, `faults`, `permissions` and the packages below it.
"""
