"""Tells a damaged template from the file of another tool, when a file of a directory cannot be read.

A file counts as a template if it mentions a table, items, or a resource of CloudFormation, which may give a table its values.
So does a file with a name that the Serverless Framework, CDK or Terraform prescribes.
"""

import re
from contextlib import suppress
from pathlib import Path
from typing import Final

from trinamo.templates.documents import FILE_BYTES_MAX

_MENTION: Final = re.compile(
    r"""AWS::\w+::\w|AWSTemplateFormatVersion|DynamoDBTable\b|aws(cc)?_dynamodb_|/dynamodb-table/
      | \$\{(self:|sls:|opt:|file\()
      | KeySchema|KeyAttributes|AttributeDefinitions|"TableName"|(TimeToLive|PointInTimeRecovery)Specification
      | PutRequest|[{\n]\s{0,200}+["']?[SNB]["']?:""",  # the last: a key's value in DynamoDB JSON
    re.VERBOSE,
)
_NAMES: Final = ("serverless.*", "*.template.json", "*.tfstate", "*.tfvars.json")
_PROSE: Final = re.compile(r"""[\s"]""")
_PARSED_MAX: Final = 4 << 20  # characters; YAML's parser takes about a second for so many


def is_of_other_tool(path: Path) -> bool:
    """Return whether a file certainly is no template. That is not known of a file that cannot be opened."""
    if any(map(path.match, _NAMES)) or not path.is_file():
        return False
    try:
        with path.open("rb") as file:
            content = file.read(min(path.stat().st_size, FILE_BYTES_MAX))
    except OSError:
        return False
    text = content.replace(b"\0", b"").decode("ascii", "ignore")  # each mention is ASCII, also in UTF-16
    return not (_MENTION.search(text) and _MENTION.search(_without_prose(text)))


def _without_prose(text: str) -> str:
    """Return the keys and one-word values of valid YAML or JSON: a comment or a script declares nothing. Other text stays whole."""
    import yaml

    with suppress(yaml.YAMLError):
        if len(text) <= _PARSED_MAX:
            words, is_first_key = [], False
            for event in yaml.parse(text, yaml.CSafeLoader):
                if isinstance(event, yaml.ScalarEvent) and not _PROSE.search(event.value):
                    words.append(f"{{{event.value}:" if is_first_key else event.value)
                is_first_key = isinstance(event, yaml.MappingStartEvent)
            return " ".join(words)
    return text
