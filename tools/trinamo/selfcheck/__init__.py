"""Checks and measures Trinamo itself. No other package imports it: `cli` only names its two commands.

    simulator   `trinamo sim`: whole clusters under faults, in virtual time
    bench       `trinamo bench`: speed, beside peers and other checkouts

It may import nothing itself. Each of these packages has its own rule.
"""
