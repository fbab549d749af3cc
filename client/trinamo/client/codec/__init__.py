"""Converts between Python values and DynamoDB's JSON. `codec.Codec` is the entry. Pure, except that `losses` logs.

Each annotation becomes a `Shape`, which dumps and loads the values of that annotation. A value without an annotation, or
one that does not match its annotation, is dumped by its runtime type. It may import the values of `model`.
"""
