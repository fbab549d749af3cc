"""Sandboxes: keys that have their own copy of the initial tables (docs/testing/sandboxes.md).

A sandbox is an account (`trinamo.access.namespaces`), so the catalog, usage and faults keep sandboxes apart as they do accounts.

    routes           the control requests
    sandboxes        creates, resets and ends sandboxes in all processes, and lets them expire
    local            the sandboxes in one process, and their layer
    reports          the report of a sandbox, from its parts in all processes
    sandbox          one sandbox in one process: its requests in progress, and its adviser
    generation       what a sandbox remembers until its next checkpoint or reset
    template_arns    what the ARNs of the server's own tables mean in a sandbox
    sandbox_triggers adds, stops and waits for the triggers of sandboxes in all processes
    running_triggers the triggers of one sandbox that run in one process
    first_use        which initial tables a request of the API needs
    other_routes     which initial tables a control request needs

Of its sibling packages it may import `checkpoints`, `control`, `init`, `layers`, `nodes` and `triggers`.
"""
