"""Keeps a repeat from affecting other repeats, other tests, other plugins and the world outside.

    def test_order(table, queue):
        place_order(table, queue, "o1")  # writes an item, sends a message to moto's SQS, and records a span for tracing

Chaos repeats `place_order` many times. The journal undoes the item, and this package deals with everything else:

1. Before the hidden run, the test gets back the state that it began with, such as its environment variables and its tables.
2. Between two runs of the call, moto's queue is restored, so that each run finds it empty.
3. Each repeat leaves a span in the buffer of the tracing library. Chaos cannot take it out again, and a *flush* of that buffer
   would send it to a real server. So the library's exit handler runs *early*, before the second pass, and sends the spans of the
   ordinary run. Then the *gate* closes for the life of the process. It judges each later contact by its *sender*, such as a
   test, a fixture or a library's thread, and stops those that could send the data of repeats. Some contacts must pass, such as
   a fixture's cleanup. If one of these may be a flush, the user gets a *notice*.

`trinamo run --chaos` runs the user's test command several times. In each *hidden execution*, which is any but the first, the
gate is closed from the first test on.

    leaks, collected, lost_tables, old_tables       step 1
    services, django_state, files                   step 2
    gate, gate_rules, gate_notices                  step 3: the gate, its decisions and its messages
    exit_handlers, leftovers                        let the ordinary run send its data before the gate closes
    fixtures, hook_buffers, queues, logs            let fixtures, hooks, queues and logs work behind the closed gate
    measurements                                    keeps the second pass out of the reports of other plugins

Step 2 also restores the project's objects (`side_effects/objects.py`), and a request of Flask, Django or Starlette with its
body, uploads, session and background tasks (`calls/web_requests.py`). Django's middleware is repeated together with the view,
because it may hold a lock. Django's test database is restored with a savepoint, or with a copy of in-memory SQLite. The caches
of functools and cachetools are emptied if a control run takes another path, unless a functools cache has created a table.

A repeat may change only the run's own files. These are pytest's temporary folders, and what the process has created directly
in the system's temporary folder, except by appending. A file there also counts if the ordinary run replaces it without
reading it. `simulate` still names such scratch files.

Native code can add copies of a file, because only a listing shows its writes. A listing leaves out hidden files, caches and
Python source, and does not show deletions.

Of its sibling packages it may import `calls`.
"""
