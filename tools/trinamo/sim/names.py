"""The names that a simulated cluster and its workloads agree on."""

from typing import Final

REGION: Final = "us-east-1"
BUCKET: Final = "exports"  # a simulated cluster has it in memory
ACCESS_KEY: Final = "AccessKeyId"
"""A parameter that stands for the signature of a request, for a key that has a policy or a sandbox."""
