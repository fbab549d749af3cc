"""The adviser: finds mistakes and waste in the requests of a program (docs/bugs/adviser.md). Begin with `adviser.py`.

It may import `access`, `base`, `wire`, `model`, `expressions`, `findings` and `usage`.
"""
