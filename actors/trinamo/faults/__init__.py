"""Injected faults: their verbs and fields, what they select, and how often they fire. Other packages apply them.

`behaviors` lists what DynamoDB may do to a correct request without any fault. Chaos draws from that list.

It may import `access`, `base`, `wire` and `model`.
"""

from trinamo.faults.fault import Fault
from trinamo.faults.fields import InvalidFault
from trinamo.faults.registry import Faults
from trinamo.faults.verbs import VERBS, Kind, Verb

__all__ = [
    "VERBS",
    "Fault",
    "Faults",
    "InvalidFault",
    "Kind",
    "Verb",
]
