"""The folder that guarded subprocesses get on their PYTHONPATH. It must contain no module but `sitecustomize`.

It may import nothing of Trinamo.
"""
