"""Streams and Kinesis destinations."""
