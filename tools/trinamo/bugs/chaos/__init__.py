"""The engine that finds bugs in users' code (docs/design/finding-bugs.md). It is pure.

    def deposit(table, amount):                  # the code under test
        item = table.get_item(Key=KEY)["Item"]
        table.put_item(Item=item | {"balance": item["balance"] + amount})

    def test_deposit(table):
        deposit(table, 10)

The test passes, although two concurrent deposits would lose one. Chaos finds that in four steps:

1. The tests run as always. This is the *ordinary run*. The test makes one *call* into the code under test, and `deposit`
   is its *entry*. The call has two *sites*: a site is an operation with the lines of code that lead to it. The call's
   *path* is the set of its sites, each with its error.
2. An *adapter*, such as the pytest plugin or the npm package, offers the call as a *subject*. The engine asks for two
   *control runs*, which *repeat* the call undisturbed. They must take the original path, and they show which values are
   random. The first control run is the *usual* run.
3. Each *rule* yields *checks* for the requests. A check yields *plans*, and gets a *run* for each. Here one plan says:
   hold the PutItem of *caller A*, and let *caller B* make the same call meanwhile. Other plans have a *disturbance*, such
   as a short page or a lost response. Input that the test never had, such as an invented item, is *made up*.
4. The check compares *outcomes*: the results, the changed items and the requests to other AWS services. The balance is
   lower than after two deposits in a row, so the check returns a *verdict*. If further *rounds* of runs give that verdict
   too, it becomes a *finding*.

A finding is *confirmed* if the outcome is wrong for almost any application. Otherwise it is *advice*. Its *kind* is a
name such as `race` or `short_pages`. A run that can give no verdict is *abandoned*, with a `Reason`. The *unit* is what
the adapter can repeat: one `call`, a whole `test`, or the whole `command` of `trinamo run`. With a time budget, the kinds
are divided into *stages*, and all calls get the checks of one stage before any gets those of the next.

    schedule         examines one call, and proves the verdicts
    experiments      what a rule works with
    suite, usage     what the calls of all tests share
    retractions      how a suite takes back an examination
    coverage         what was left out, and why
    site_names       how a summary names a site
    kinds, hints     the kinds of findings; the words that lower a finding to advice
    rules/           one file for each rule
    remedies/        which fix fits a verdict
    pages/, races/   what several rules share
    records/         what a run has done, how it has ended, and what it may meet
    outcomes/        when two outcomes differ, and the text of a finding
    selection/       which calls and checks are worth a run
    deployment/      checks requests against the deployed roles and tables

It may import `findings`, `faults`, `permissions` and the packages below it.
"""
