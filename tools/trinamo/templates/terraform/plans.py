"""What a plan says about a resource besides its values: its provider's Region, and the arguments that are not known yet.

`after_unknown` marks both the arguments that wait for another resource and the unset ones that AWS fills in. Only the plan's
`configuration` tells them apart. It has the references of each expression, but no locals and no dynamic blocks.
"""

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any, Final

from trinamo.templates.accounting import Path
from trinamo.templates.reading import Request

_INSTANCE_KEY: Final = re.compile(r'\[(?:"(?:[^"\\]|\\.)*"|[0-9]+)\]')
_REGION: Final = re.compile(r"[a-z]+(-[a-z]+)+-[0-9]+")
_NEVER_COMPUTED: Final = (
    *("tags", "enabled", "attribute_name", "range_key", "non_key_attributes"),
    *("local_secondary_index", "replica", "filter_criteria", "pattern"),
)
"""These are unknown only if the user has set them, also in a dynamic block."""
_UNUSED: Final = ("role_arn", "stream_view_type")  # a stream without a view type is an error
_FILLED_IN: Final = ("arn", "stream_arn", "stream_label", "warm_throughput", "key_schema", "hash_key")
"""The provider computes these in every block."""
_CAPACITIES: Final = ("read_capacity", "write_capacity")


class Plan:
    """For a state, it knows nothing."""

    def __init__(self, tree: Request) -> None:
        self._tree = tree
        self._unknown = {
            _at(each, "address"): _at(each, "change", "after_unknown")
            for each in _objects(tree.get("resource_changes"))
            if "deposed" not in each
        }

    def region(self, resource: Request, on_unknown: Callable[[str], None]) -> Any:
        """Return the Region of a resource's provider, or else of the default provider. `on_unknown` gets a provider's key."""
        block, _ = self._configuration(resource)
        for key in dict.fromkeys((str(_at(block, "provider_config_key")), "aws")):
            provider = _at(self._tree, "configuration", "provider_config", key)
            match _at(provider, "expressions", "region"):
                case {"constant_value": region}:
                    return region
                case {"references": [str(name)]} if "module_address" not in provider:
                    region = _at(self._tree, "variables", name.removeprefix("var."), "value")
                    # A conditional on one variable has the same references as that variable alone.
                    if isinstance(region, str) and (_REGION.fullmatch(region) or name.endswith("region")):
                        return region
                case None:
                    continue
            on_unknown(key)
        return None

    def unknown_arguments(self, resource: Request) -> Iterator[Path]:
        """Yield the arguments that the user has set, and that have no value before the plan is applied."""
        block, calls = self._configuration(resource)
        for path in self._marked_paths(resource):
            written = _expressions(_at(block, "expressions"), path)
            if path[-1] in _NEVER_COMPUTED or any(_may_be_unknown(each, calls) for each in written):
                yield path
            elif path[0] == "tags_all" and self._lacks_default_tags(resource, path[1:]):
                yield "default_tags", *path[1:]

    def dynamic_arguments(self, resource: Request) -> Iterator[Path]:
        """Yield the arguments of dynamic blocks that have no value yet. The plan does not say whether they are set."""
        block, _ = self._configuration(resource)
        for path in self._marked_paths(resource):
            is_dynamic = len(path) > 1 and _at(block, "expressions", path[0]) is None
            if is_dynamic and path[0] != "tags_all" and path[-1] not in (*_NEVER_COMPUTED, *_FILLED_IN):
                yield path

    def computed_arguments(self, resource: Request) -> list[Path]:
        """Return the top-level arguments without a value. An absent block looks like one with an unknown `for_each`."""
        return [path for path in self._marked_paths(resource) if len(path) == 1]

    def _marked_paths(self, resource: Request) -> Iterator[tuple[str, ...]]:
        is_on_demand = _at(resource, "values", "billing_mode") == "PAY_PER_REQUEST"
        unused = (*_UNUSED, *_CAPACITIES) if is_on_demand else _UNUSED
        return (
            path for path in _marked(self._unknown.get(resource.get("address"))) if path[-1] not in unused
        )

    def _lacks_default_tags(self, resource: Request, key: Sequence[str]) -> bool:
        """Whether the unknown `tags_all`, or one `key` of it, may contain default tags of the provider."""
        if not str(resource.get("type")).startswith("aws_dynamodb_"):
            return False
        if key:
            return not _at(self._unknown.get(resource.get("address")), "tags", *key)
        provider = str(_at(self._configuration(resource)[0], "provider_config_key"))
        return bool(
            _at(self._tree, "configuration", "provider_config", provider, "expressions", "default_tags")
        )

    def _configuration(self, resource: Request) -> tuple[Any, list[Any]]:
        """Return the block of a resource, and the module calls that lead to it."""
        steps = _INSTANCE_KEY.sub("", str(resource.get("address"))).split(".")
        module, calls = _at(self._tree, "configuration", "root_module"), []
        for name in steps[1:-2:2]:
            calls.append(_at(module, "module_calls", name))
            module = _at(calls[-1], "module")
        blocks, address = _objects(_at(module, "resources")), ".".join(steps[-2:])
        return next((each for each in blocks if each.get("address") == address), None), calls


def _at(tree: Any, *path: str) -> Any:
    for name in path:
        tree = tree.get(name) if isinstance(tree, Mapping) else None
    return tree


def _objects(value: Any) -> list[Request]:
    return [each for each in (value if isinstance(value, list) else [value]) if isinstance(each, dict)]


def _marked(marks: Any, path: tuple[str, ...] = ()) -> Iterator[tuple[str, ...]]:
    """Yield the paths that lead to `true`. They have no positions, since a plan reorders blocks."""
    if isinstance(marks, dict):
        for name, each in marks.items():
            yield from _marked(each, (*path, name))
    elif isinstance(marks, list):
        for each in marks:
            yield from _marked(each, path)
    elif marks is True and path:
        yield path


def _expressions(written: Any, path: Sequence[str]) -> Iterator[Request]:
    for each in _objects(written):
        if "references" in each or not path:
            yield each
        else:
            yield from _expressions(each.get(path[0]), path[1:])


def _may_be_unknown(expression: Request, calls: Sequence[Any]) -> bool:
    """Constants and root variables are known. An argument that is made of them is marked only if it is null."""
    expressions = [expression]
    for call in (*reversed(calls), None):
        references = {str(name) for each in expressions for name in _at(each, "references") or ()}
        if {} in expressions or any(not name.startswith(("var.", "count.")) for name in references):
            return True  # {} is a call such as timestamp()
        expressions = [_at(call, "expressions", re.split(r"[.\[]", name)[1]) for name in references]
    return False
