"""The parts of a report of findings that need the project's files.

    accepts        the comments that accept a finding or allow side effects
    catches        the handler that hides an error
    commands       the commands that repeat a finding or replay a simulation
    redaction      the values that those commands hide
    sources        the code at the lines that a finding names
    report_files   the report as HTML and as SARIF

It may import every package but `repeats`, `templates`, `item_files`, `copying`, `sim`, `testing`, `cli` and `bench`.
"""
