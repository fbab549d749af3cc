"""`pytest --trinamo`: runs a suite that was written for moto on the cluster, without an edit (docs/testing/moto.md).

    hooks          the plugin: it routes all requests, reports moto's resets, and adds the warnings to the summary
    corrections    the CreateTable requests that only moto accepts, and how each is corrected
    correctable    whose requests are corrected
    engine         gives Scans the order of moto
    untyped_indexes   emulates indexes with keys such as BOOL

Of its sibling packages it may import `callers`, `patches`, `routing` and `shared`.
"""
