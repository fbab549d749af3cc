"""Other spellings of a table's properties: `sseSpecification` in Amplify, and `sse_specification` in Terraform's awscc."""

import re
from typing import Any, Final

_ABBREVIATION: Final = re.compile(r"^(Sse|Kms)")
_WITH_OWN_NAMES: Final = ("Fn::Sub", "PolicyDocument")


def property_name(name: object) -> str:
    """Return CloudFormation's spelling of a name."""
    joined = "".join(word[:1].upper() + word[1:] for word in str(name).split("_"))
    return _ABBREVIATION.sub(lambda found: found[0].upper(), joined)


def argument_name(name: str) -> str:
    """Return awscc's spelling of a name."""
    return re.sub(r"(?<=[a-z])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z])", "_", name).lower()


def respelled(value: Any) -> Any:
    """Return properties with CloudFormation's names, at every depth."""
    if isinstance(value, list):
        return [respelled(each) for each in value]
    if not isinstance(value, dict):
        return value
    renamed = {property_name(name): each for name, each in value.items()}
    return {name: each if name in _WITH_OWN_NAMES else respelled(each) for name, each in renamed.items()}
