"""What chaos and the adviser have found, in one form for terminals, JSON and SARIF (docs/bugs/findings.md).

    model      a finding, and its JSON
    senders    who has sent a request
    names      the one name of each bug, and its aliases
    testcode   which files are test code
    blame      the line of a stack at which the fix belongs
    yields     how often the advice of each rule was a real bug
    bugs       groups findings into bugs, worst first
    report     the bugs of a run, with those of a baseline set aside
    paths      paths from the project and from the repository
    baseline   identifies a finding without its line number
    details    the rows that describe a bug
    html       the report as one page
    text       the report for a terminal
    sarif      the report for code scanning tools

It may import `base`.
"""
