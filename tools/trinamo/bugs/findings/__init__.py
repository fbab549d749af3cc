"""What chaos and the adviser have found, in one form for terminals, JSON and SARIF (docs/bugs/chaos.md).

    def deposit(table, amount):                  # bank.py, the code under test
        item = table.get_item(Key=KEY)["Item"]
        table.put_item(Item=item | {"balance": item["balance"] + amount})

    def test_deposit(table):
        deposit(table, 10)

Chaos finds that two concurrent deposits lose one, and that a stale read loses one too. This package reports that:

1. Each observation is a *finding*. Its *kind* is a name such as `race` or `stale_reads`. It is *confirmed* if a run has
   shown a wrong outcome. Otherwise it is *advice*, which never fails a test.
2. A finding has the *stack* of its request: the line that sends it, followed by its callers. The stack comes from the
   request's *sender*, which also names the test. The *origin* is the stack of the read with which the bug begins, here
   the GetItem.
3. One line of the stack is *blamed*: the fix belongs there. Here it is in `deposit`.
4. Findings that need the same fix are one *bug*. These two begin with the same read, so the user sees one bug.
5. A *baseline* is a file of the findings that a team already knows, each as an *entry*. The *report* sets those aside, and
   lists the other bugs, worst first.

The modules:

    model      a finding, and its JSON
    senders    who has sent a request
    names      the one name of each bug, and its aliases
    testcode   which files are test code
    blame      the line of a stack at which the fix belongs
    fixes      the texts of the fixes that several rules share
    ttl_values which values of a TTL attribute never expire
    yields     how often the advice of each rule was a real bug
    bugs       groups findings into bugs, worst first
    report     the bugs of a run, with those of a baseline set aside
    paths      paths from the project and from the repository
    baseline   identifies a finding without its line number
    details    the rows that describe a bug
    closing    what a report says once, at its end
    html       the report as one page
    text       the report for a terminal
    sarif      the report for code scanning tools

It may import `base`.
"""
