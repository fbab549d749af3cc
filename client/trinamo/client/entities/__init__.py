"""Single-table design: classes whose keys come from templates, as a thin layer over `Table`.

    keys:    key_text -> slots -> templates -> indexes -> layout
    checks:  partial -> layout; advice -> comparison -> verification
    writes:  updates -> writes -> backfill_edits -> entity
    reads:   key_ranges -> selection -> reads, schema

The modules with public names import the others on first use, so that a program without entities starts sooner.

Only `reads` and `entity` send requests. Of its sibling packages it may import `backfill`, `calls` and `codec`.
"""
