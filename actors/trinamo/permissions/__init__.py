"""IAM policies: reads them, finds what a request needs, decides, and says which statement decided.

A value of a condition key may be unknown: the request is malformed, its table is missing, or only AWS knows it. Such a
condition is neither true nor false. If the decision depends on it, the request is refused.

It may import `access`, `base`, `wire`, `model`, `expressions` and `partiql`.
"""
