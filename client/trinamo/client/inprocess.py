"""Deprecated: the old name of `trinamo.client.in_process`."""

from trinamo.client.in_process import InProcess

__all__ = ["InProcess"]
