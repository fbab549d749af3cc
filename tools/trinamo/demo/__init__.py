"""The trading service of `trinamo dev --demo`, and an example of an application on `trinamo.client`.

    market.py ── PutItem ──▶ trades ── stream ──▶ totals.py ── one transaction ──▶ totals, trades_counted

Start reading at `service.py`. The package may import only `client`.
"""
