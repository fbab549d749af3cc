"""`trinamo explain`: prints the texts that reports point to, since an installation has no manual.

`topics.toml` is generated from the manual's page of rules and from its helpers. Of its sibling packages it may import `common`.
"""
