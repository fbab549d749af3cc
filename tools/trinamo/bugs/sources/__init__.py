"""The parts of a report of findings that need the project's files.

    def save(table, order):                      # shop.py
        try:
            table.put_item(Item=order)
        except ClientError:
            return None

    def test_save(table):
        save(table, ORDER)

Chaos fails the PutItem, and sees that `save` hides the error. That *finding* has the *kind* `swallowed_error`, and knows
only the paths and numbers of the lines that led to the request. This package reads shop.py, and completes the report:

1. It adds the code at each line. A *baseline*, the file of known findings, identifies a finding by that code.
2. It finds the `except` that hides the error. That is the *handler*, and the line to fix.
3. It drops the finding if a comment `# chaos: accept swallowed_error` *accepts* it there.
4. It builds the command that repeats the finding, without the secrets in the user's command line.

The project may be in any language, so source is read with patterns and by its indentation, and not with a parser.

    accepts        the comments that accept a finding or allow side effects
    catches        the handler that hides an error
    commands       the commands that repeat a finding or replay a simulation
    redaction      the values that those commands hide
    sources        the code at the lines that a finding names
    statements     the whole statement around a line
    secret_values  the secrets of the environment, which no report shows
    report_files   the report as HTML and as SARIF

It may import `base`, `findings`, `advice`, `chaos` and `console`.
"""
