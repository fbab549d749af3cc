"""`trinamo run`: a cluster that lasts as long as one command (docs/run.md).

command        the flags
session        serves the cluster in this process, and runs the command beside it
execution      executes the command once, and passes signals on to it
environment    the variables that direct the command's SDKs to the cluster

Of its sibling packages it may import `common` and `serve`.
"""
