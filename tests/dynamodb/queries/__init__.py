"""Query, Scan and indexes."""
