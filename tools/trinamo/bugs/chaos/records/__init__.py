"""The values that describe a run, and the functions that read them.

`trinamo.bugs.chaos` has the example: `deposit` sends a GetItem and then a PutItem. To look for a race, a rule hands the adapter
a `Plan`, and gets a `Run` back:

    Plan(second=Second(put.address))             # hold A's PutItem, and let caller B deposit meanwhile

    run.requests   A's GetItem, B's GetItem, B's PutItem, A's PutItem
    run.changes    the account's `Row` before and after the run: its balance has gone from 0 to 10
    run.results    a `Result` for "A" and one for "B": both have returned None

* An *address* names one request in every run, such as "caller A's first request from the site of the PutItem".
* A *part* of a request is an `Access`: one item of a batch or a transaction, one statement, or else the whole request.
  Its `members` are its JSON.
* A `Tree` is a JSON object: the parameters or the response of a request, an item, or a typed value such as `{"N": "10"}`.
* A *behavior* is something that DynamoDB may do to a valid request, such as a stale read (`trinamo.faults.behaviors`).
* A *partner* is another call that can be a caller of a race. If the adapter cannot make that call again, it is *replayed*:
  the server sends its recorded requests.

The modules:

    runs            the requests of one run, and what they have changed
    results         how a call has ended
    reasons         why a site was not examined, or a run has no verdict
    plans           the faults that a run may meet
    facts           items as plain values
    times           which values look like times
    writes          what the parts of a write test and change together
    conditions      whether a write's condition holds for some attributes
    held_locks      the lock items that a test holds while it makes a call
    arguments       reads and edits the arguments of a call
    batches         the stream records or queue messages that a call gets
    nested_values   reads and replaces the parts of an attribute value

Of its sibling packages it may import none.
"""
