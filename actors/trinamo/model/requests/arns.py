"""Amazon Resource Names. Their second part, which AWS calls the partition, follows from the Region."""

from functools import lru_cache
from typing import Final

DEFAULT_ACCOUNT: Final = "000000000000"  # the account of every access key that does not name one

_COMMON: Final = "aws", "amazonaws.com"
_BY_PREFIX: Final = {  # documented: the partition and the domain of Regions whose names begin so
    "cn-": ("aws-cn", "amazonaws.com.cn"),
    "us-gov-": ("aws-us-gov", "amazonaws.com"),
    "eusc-": ("aws-eusc", "amazonaws.eu"),
    "us-iso-": ("aws-iso", "c2s.ic.gov"),
    "us-isob-": ("aws-iso-b", "sc2s.sgov.gov"),
    "eu-isoe-": ("aws-iso-e", "cloud.adc-e.uk"),
    "us-isof-": ("aws-iso-f", "csp.hci.ic.gov"),
}


@lru_cache(64)
def _partition_and_domain(region: str) -> tuple[str, str]:
    return next((found for prefix, found in _BY_PREFIX.items() if region.startswith(prefix)), _COMMON)


def aws_partition(region: str) -> str:
    """Return the second part of the ARNs of a Region."""
    return _partition_and_domain(region)[0]


def aws_domain(region: str) -> str:
    """Return the end of the names of AWS's hosts in a Region."""
    return _partition_and_domain(region)[1]


def make_arn(service: str, region: str, account: str, resource: str) -> str:
    """Return the ARN of a resource in a Region."""
    return f"arn:{aws_partition(region)}:{service}:{region}:{account}:{resource}"
