"""Sandboxes: keys that have their own copy of the initial tables (docs/testing/sandboxes.md).

    keys = control("POST", "sandboxes")                  # against `trinamo dev --init tables/`
    client_with(keys).put_item(TableName="orders", Item=ORDER)
    report = control("POST", f"sandboxes/{keys['id']}/reset")

1. The first request creates a *sandbox*. That is a new account (`trinamo.access.namespaces`) with its own access key, so
   the catalog, usage and faults keep sandboxes apart as they do accounts. Its *initial tables*, those of `--init`, are
   *pending*: they seem to exist, but are not created yet.
2. PutItem passes the *layer* of sandboxes, a step in front of the *engine* that stores the data (`layers/chain.py`). The
   layer creates `orders`, and notes that a write to it is in progress. If the outcome of a write stays unknown, its table
   is *in doubt*. A simple request for one table may skip the layers: that is the *fast path*.
3. The reset *holds* the sandbox: new requests wait, and those in progress end. It returns the tables to the last
   *checkpoint*, a saved state that is at first the initial one (`trinamo.server.checkpoints`). Then it *releases* the
   sandbox, which begins a new *generation*. The response is the *report* of the test: its requests, usage and faults, and
   the findings of the sandbox's own adviser.

With `--processes`, each node has its own process, and any of them may get a request. So every process knows every
sandbox, and a control request performs its *steps*, such as "hold", in all of them. A *trigger* calls a user's function
with the records of a table's stream, as Lambda does.

    routes           the control requests
    sandboxes        creates, resets and ends sandboxes in all processes, and lets them expire
    local            the sandboxes in one process, and their layer
    reports          the report of a sandbox, from its parts in all processes
    sandbox          one sandbox in one process: its requests in progress, and its adviser
    generation       what a sandbox remembers until its next checkpoint or reset
    template_arns    what the ARNs of the server's own tables mean in a sandbox
    sandbox_triggers adds, stops and waits for the triggers of sandboxes in all processes
    running_triggers the triggers of one sandbox that run in one process
    expiry           lets TTL delete the items of one sandbox ahead of time
    known_tables     the tables that a sandbox has had since its last reset
    first_use        which initial tables a request of the API needs
    other_routes     which initial tables a control request needs

Of its sibling packages it may import `checkpoints`, `control`, `init`, `layers`, `nodes` and `triggers`.
"""
