"""Converts between Python values and DynamoDB's JSON. `codec.Codec` is the entry. Pure.

Each annotation becomes a `Shape`, which dumps and loads the values of that annotation. A value without an annotation, or
one that does not match its annotation, is dumped by its runtime type. The same shapes convert items, keys, conditions and updates.
A class's shapes are built once, and read DynamoDB's JSON directly, so dataclasses cost about as much as dicts.
`tests/client/releases/` records the stored forms of each release.

cattrs 26.2 would be fast enough, but almost every hook would be ours. By default it reads 1.5 as the `int` 1, None as the string
"None", and "false" as True, and it drops `init=False` fields. Its base converter rejects pydantic models, `datetime`, `UUID`,
`int | str`, and a union of classes with the same fields. Its hooks cannot find the type at a path, which conditions and updates
need. It would also add a dependency and its import time.

It may import the values of `model`.
"""
