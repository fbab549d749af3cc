"""`trinamo run`: a cluster that lasts as long as one command (docs/testing/run.md).

    command        the flags
    wishes         the values of those that `trinamo dev` lacks
    session        serves the cluster in this process, and runs the command beside it
    execution      executes the command once, and passes signals on to it
    descendants    finds the processes that the command has started
    environment    the command's Region, and the variables that name its tables
    table_arns     the actual ARNs for the variables of a template
    totals         usage and IAM actions, added up over resets and sandboxes
    missing_tables the tables that the command lacks
    summary        what is printed and written at the end
    chaos          executes the command again under disturbances

Of its sibling packages it may import `admin`, `common` and `serve`.
"""
