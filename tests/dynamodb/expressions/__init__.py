"""Expressions and the legacy parameters."""
