"""The bug finder: it judges requests and reports bugs (docs/design/finding-bugs.md). It knows no server and no test runner.

    chaos      finds bugs by repeating a call under faults
    advice     finds mistakes and waste in the requests of an ordinary run
    findings   turns what those two have found into one report
    sources    completes that report from the project's files

It may import nothing itself. Each of these packages has its own rule.
"""
