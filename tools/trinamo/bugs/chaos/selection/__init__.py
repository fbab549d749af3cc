"""Chooses the calls and the checks that are worth a run.

    def test_all(): tickets("ann")
    def test_other(): tickets("bob")
    def test_third(): tickets("eve")
    def test_open(): tickets("ann", state="open")     # adds a filter to the same Query

Repeats take time, and the first three calls would get the same checks. So chaos examines two of them, and also the
fourth, because only a Query with a filter can return an empty page.

* The *options* of a request are the members that it uses, such as a filter. Its *form* adds its operators and the types
  of its operands. The *profile* of a call has the site, form, error and amount of data of each request. The first three
  calls have one profile.
* A *need* is something that some call must be examined for, such as a profile or a pair of callers. The *demand* of a
  call is the set of its needs. A call *takes a turn* if too few calls have met one of its needs.
* A *variant* is a check together with the form of its request and the path of its call. Each variant is made at least
  once.

The files are:

    forms      which requests are alike
    turns      which calls are repeated
    variants   which checks cannot stand in for each other
    writers    the calls of other tests that can be second callers
    budget     which behaviors come first if time is limited

A new test can change a report in three ways:

* It can refute a finding, because it shows code that trims a list or comes back with a cursor.
* It can confirm a race. Until that race is fixed, calls through its write report only confirmed races with another read and
  another write.
* It can take the place of a call or a second caller that differs only in its values. A bug that needs particular values is
  then missed. pytest's summary counts the tests whose values were left out.

Of its sibling packages it may import `records`.
"""
