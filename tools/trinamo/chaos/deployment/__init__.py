"""Checks requests against the roles and tables that the project deploys (docs/bugs/deployment.md).

`trinamo.templates.deployment` reads them. Of its sibling packages it may import `records`.
"""
