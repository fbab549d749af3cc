"""`trinamo run`: a cluster that lasts as long as one command (docs/testing/run.md).

    trinamo run --init template.yaml --advice -- npm test

Here `npm test` is the *command*, and the values of the flags such as `--advice` are the *wishes*. The *run* has four
steps:

1. The *session* starts a cluster in this process, with the tables of template.yaml.
2. It starts the command, with variables that point the AWS SDKs at that cluster. One start of the command, up to its
   exit, is an *execution*. Only `--chaos` makes more than one.
3. The tests may isolate themselves in *sandboxes*, which are private copies of the tables. When a sandbox is reset or
   deleted, the server makes a *report* with the name and the outcome of its test.
4. The *summary* prints the findings. The run exits with the command's status, or with 1 if the command has passed but
   there is a confirmed bug or a *problem*: a reason why the run cannot be trusted.

The files are:

    command        the flags
    wishes         the values of those that `trinamo dev` lacks
    package_json   the defaults that a JavaScript project gives them
    session        serves the cluster in this process, and runs the command beside it
    execution      executes the command once, and passes signals on to it
    environment    the command's Region, and the variables that name its tables
    table_arns     the actual ARNs for the variables of a template
    totals         usage and IAM actions, added up over resets and sandboxes
    missing_tables the tables that the command lacks
    summary        what is printed and written at the end
    chaos_adapter  executes the command again under disturbances

Of its sibling packages it may import `admin`, `common` and `serve`.
"""
