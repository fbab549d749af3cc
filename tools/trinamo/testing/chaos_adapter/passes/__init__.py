"""Runs each test as usual, and then runs the chosen tests again.

This package drives the parent's example, `test_deposit`, through pytest:

1. `first_pass` runs the test's three *phases*: setup, call and teardown. One such run is an *attempt* (`attempts`). The `tap`,
   a layer of the shared cluster, shows each request to a recorder. The result is a `WatchedTest` (`watched`), with the held
   reports, the note, and the *choice*: the calls that are *candidates* for an examination. While the second pass may still add
   to its note, the test is *open*.
2. `second_pass` plans a *step* for each test with candidates. A step is *due* unless similar calls of other tests have been
   examined by then. With a time budget, a test has a step in each stage.
3. `hidden_runs` performs a step. It makes a further attempt, in which `deposit` is repeated. For the sites that no repeat
   covers, it then makes reruns. At the end, `second_pass` publishes the reports.

A test *shares data* if it does not begin with fresh tables, so that it may need the writes of earlier tests. Its *hazards* are
its side effects, which rule out repeats of some calls. A *flush* is an effect that could send what a repeat has left in a
library's buffer. The *gate* stops flushes once the repeats have begun.

Of its sibling packages it may import `calls`, `isolation`, `mocks`, `repeating`, `reports` and `timing`.
"""
