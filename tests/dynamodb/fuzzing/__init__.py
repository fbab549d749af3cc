"""Fuzzers of requests, and the cost of hostile requests."""
