"""What chaos and the adviser have found, in one form for terminals, JSON and SARIF (docs/findings.md).

    model      a finding, and its JSON
    names      the one name of each bug, and its aliases
    testcode   which files are test code
    report     groups findings by line of code, and sets aside those of a baseline
    baseline   identifies a finding without its line number
    text       the report for a terminal
    sarif      the report for code scanning tools

It may import `base`.
"""
