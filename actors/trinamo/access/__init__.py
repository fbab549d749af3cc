"""What a request touches: its tables, indexes and items, and whether it writes.

Faults, chaos, advice, usage, the request log, authorization and the upstream all ask here, so that they agree.

    operations        one row for each operation: what it can change, and its traits
    accesses          the parts of one request
    statements        the attributes that a PartiQL statement fixes
    expression_form   a part with expressions in place of legacy parameters or PartiQL
    writes            what a part with expressions tests and changes
    namespaces        which addresses are the same table
    renaming          replaces the ARNs of tables in a request
    batches           splits and joins the parts of batches
    schemas           the keys and indexes in a DescribeTable response
    creation          the CreateTable request for such a response

It may import `base`, `wire`, `model`, `expressions` and `partiql`.
"""
