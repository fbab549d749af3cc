"""The engine that finds bugs in users' code (docs/design/finding-bugs.md). It is pure.

    schedule         examines one call, and proves the verdicts
    experiments      what a rule works with
    suite, usage     what the calls of all tests share
    coverage         what was left out, and why
    kinds, hints     the kinds of findings; the words that lower a finding to advice
    rules/           one file for each rule
    pages/, races/   what several rules share
    records/         what a run has done, how it has ended, and what it may meet
    outcomes/        when two outcomes differ, and the text of a finding
    selection/       which calls and checks are worth a run
    deployment/      checks requests against the deployed roles and tables

It may import `findings`, `faults`, `permissions` and the packages below it.
"""
