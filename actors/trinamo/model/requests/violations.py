"""Violated constraints of a request's shape: the service reports up to ten of them in one error.

In the newer wording most operations on items report only one. It shows neither collections whose length is wrong nor
empty values.
"""

from typing import Final, NamedTuple

from trinamo.model.requests.errors import ApiError, newer_texts

VIOLATIONS_MAX: Final = 10  # observed: more are neither listed nor counted

_EMPTY_ACTION: Final = (
    "Value '' at 'transactItems' failed to satisfy constraint:"
    " TransactWriteRequest should contain Delete or Put or Update or ConditionCheck"
)
_NAMES: Final = ("tableName", "indexName")
_ALL_VIOLATIONS: Final = ("GetItem", "DeleteItem")
_ONE_VIOLATION: Final = (
    "PutItem",
    "UpdateItem",
    "Query",
    "Scan",
    "TransactWriteItems",
    "TransactGetItems",
)


class Violation(NamedTuple):
    """A violated constraint. `value` is None for an absent member.

    `newer` is the newer text of a constraint that the service checks before others, without value and path.
    `reworded` replaces only the constraint, in the newer wording of operations on items.
    """

    value: str | None
    path: str
    constraint: str
    newer: str | None = None
    reworded: str | None = None
    is_length: bool = False

    @property
    def text(self) -> str:
        """The violation as the error lists it."""
        shown = "null" if self.value is None else f"'{self.value}'"
        return f"Value {shown} at '{self.path}' failed to satisfy constraint: {self.constraint}"

    @property
    def newer_text(self) -> str:
        """The violation in the newer wording, which spells members as in the request if it does not show their value."""
        is_name = self.path.rpartition(".")[2] in _NAMES
        hides_value = self.is_length or self.path == "totalSegments"
        if not hides_value or (self.value and is_name):
            return self._replace(constraint=self.reworded or self.constraint).text
        steps = (step if step == "member" else step[:1].upper() + step[1:] for step in self.path.split("."))
        return f"Value at '{'.'.join(steps)}' failed to satisfy constraint: {self.constraint}"


def not_one_action(count: int) -> ApiError:
    """Return the error of an element of TransactItems with this number of actions."""
    text = "TransactItems can only contain one of Check, Put, Update or Delete"
    newer = {} if count else {"TransactWriteItems": _listed([_EMPTY_ACTION])}
    return ApiError("ValidationException", text, newer=newer)


def violations_error(violations: list[Violation], *, has_empty_action: bool = False) -> ApiError:
    """Return the `ApiError` that lists violations. An empty action of a transaction is one only in the newer wording."""
    texts = [violation.newer or violation.newer_text for violation in violations]
    newer = dict.fromkeys(_ONE_VIOLATION, _listed(texts[:1]))
    if violations[0].reworded:
        newer["GetItem"] = newer["DeleteItem"] = _listed(texts[:1] + [each.text for each in violations[1:]])
    if violations[0].path == "returnConsumedCapacity":  # observed: no prefix
        newer["UpdateItem"] = newer["SearchVectors"] = texts[0]
    if has_empty_action and violations[0].path.startswith("return"):
        newer["TransactWriteItems"] = _listed([_EMPTY_ACTION, *texts])
    for violation in violations:
        if violation.newer is not None:
            newer |= newer_texts(violation.newer)
            break
    newer |= dict.fromkeys(_ALL_VIOLATIONS, _listed(texts))
    newer |= newer_texts_without_key(violations)
    if any(violation.path.startswith("localSecondaryIndexes") for violation in violations):
        newer["CreateTable"] = _listed([violation.text for violation in _global_names_first(violations)])
    return ApiError("ValidationException", _listed([violation.text for violation in violations]), newer=newer)


def newer_texts_without_key(violations: list[Violation]) -> dict[str, str]:
    """Return the newer text of UpdateItem if the key is missing. It lists all violations, with their older texts."""
    if all(violation.path != "key" for violation in violations):
        return {}
    ordered = sorted(violations, key=lambda each: (each.path == "key", each.path != "returnConsumedCapacity"))
    return {"UpdateItem": _listed([violation.text for violation in ordered])}


def _global_names_first(violations: list[Violation]) -> list[Violation]:
    """Put the invalid names of global indexes before those of local indexes. Other violations keep their places."""
    names = [each for each in violations if each.path.endswith(".indexName") and each.value is not None]
    ordered = iter(sorted(names, key=lambda each: not each.path.startswith("global")))
    return [next(ordered) if each in names else each for each in violations]


def _listed(texts: list[str]) -> str:
    listed = texts[:VIOLATIONS_MAX]
    plural = "" if len(listed) == 1 else "s"
    return f"{len(listed)} validation error{plural} detected: {'; '.join(listed)}"
