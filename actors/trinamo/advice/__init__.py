"""The adviser: finds mistakes and waste in the requests of a program (docs/advice.md). Begin with `adviser.py`.

It may import `access`, `base`, `wire`, `model`, `expressions`, `findings` and `usage`.
"""
