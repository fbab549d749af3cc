"""Records a test's calls into the code under test, and chooses the calls to repeat.

    def test_refund(table):
        deposit(table, "a", 10)
        refund(table, "a", 10)  # also sends a mail

1. During the ordinary run, each call that sends a request is recorded as a *visit*: its function and its requests. This test
   has two visits.
2. After the test, each visit is judged. The test's side effects are its *hazards*: the mail rules out repeats of `refund`. An
   *obstacle* is another reason why a call cannot be repeated alone, for example that it runs in a background thread. Such a
   call needs reruns of its whole test. `deposit` has neither, so it becomes a *candidate*.
3. Most candidates are like those of other tests. A call's *profile* sums up the form of its requests, and its *demand* is what
   an examination of it would add. The second pass chooses a candidate only if earlier ones have not met that demand.
4. In the hidden run, `sys.monitoring` catches `deposit` at its entry. The function, its arguments and the objects that it can
   reach are saved as an *invocation*, from which each repeat begins.

A *partner* is another call that can be the second caller of a race. A *remainder* is the part of a response that says that work
is left: a cursor, or unprocessed items. The *ending* of a call is whether it returns, reports a failure or raises an error.

    visits                      step 1
    hazards, selection          steps 2 and 3
    invocations                 step 4
    arguments, patches          the arguments of an invocation as JSON, and the patches under which it was made
    web_requests, web_bodies    the HTTP request of a view, which each repeat must be able to read
    outcomes, remainders        what a repeat has returned or raised, and which remainders it has read
    endings                     withdraws findings if the test's own call ends unlike its repeats

Of its sibling packages it may import none.
"""
