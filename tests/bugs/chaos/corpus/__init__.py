"""Faulty and correct functions in Python and JavaScript, with one table of the verdicts that chaos must reach.

To add a case, write the function in `python/FAMILY.py` and `javascript/FAMILY.js`, and add a row to `cases.py`.
To check it, run `PYTHONPATH=tests python -m bugs.chaos.corpus python|vitest|jest WORD`.
"""
