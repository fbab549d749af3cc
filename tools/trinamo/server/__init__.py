"""What makes nodes a service: a cluster in one process or in many, its ports, its control API and its triggers.

It may import `node`, `console`, `sources` and the packages below them; its file directory.py also `migration`.
"""
