"""`trinamo item`: get, put, update and delete one item, or write several together."""

import sys
from collections.abc import Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any

import click

from trinamo.cli.common.examples import examples
from trinamo.cli.common.expressions import CONDITION, FOR_HINTS, UPDATE, InvalidExpression, RequestExpressions
from trinamo.cli.common.literals import check_names, check_plain_item
from trinamo.cli.common.output import (
    Command,
    is_interactive,
    json_option,
    outlasting_ctrl_c,
    print_item_lines,
    print_items,
    tell_terminal,
)
from trinamo.cli.common.target import Target, complete_table, target_options
from trinamo.cli.data.transact import transact
from trinamo.item_files.values import TYPES, Item, display_item, load_plain, read_item

if TYPE_CHECKING:
    from trinamo.cli.common.conditions import Condition
    from trinamo.cli.common.service import Service


def _dynamodb_json(command: Command) -> Command:
    return click.option(
        "--dynamodb-json",
        is_flag=True,
        help='Use DynamoDB JSON, such as {"n": {"N": "1"}}, even for values in expressions.',
    )(command)


def _condition(command: Command) -> Command:
    return click.option(
        "--if",
        "condition",
        metavar="CONDITION",
        help="Write only if this condition is true for the current item.",
    )(command)


@click.group(
    epilog=examples(
        """trinamo item put orders '{"customer": "ada", "placed": 1, "paid": false}'""",
        """trinamo item get orders '{"customer": "ada", "placed": 1}'""",
    )
)
def item() -> None:
    """Get, put, update and delete items.

    Items and keys are plain JSON, or DynamoDB JSON with --dynamodb-json. In plain JSON, strings are S, numbers N, true
    and false BOOL, null NULL, arrays L and objects M. Sets and binary values have a mark: {"$SS": ["a"]},
    {"$NS": [1]}, {"$B": "AAE="} and {"$BS": ["AAE="]}. "-" reads the item from stdin.
    """


@item.command(
    epilog=examples(
        """trinamo item get orders '{"customer": "ada", "placed": 1}'""",
        """trinamo item get orders '{"customer": {"S": "ada"}, "placed": {"N": "1"}}' --dynamodb-json""",
    )
)
@click.argument("table", shell_complete=complete_table)
@click.argument("key")
@click.option("--consistent", is_flag=True, help="Use a strongly consistent read.")
@_dynamodb_json
@json_option
@target_options
def get(table: str, key: str, consistent: bool, dynamodb_json: bool, as_json: bool, target: Target) -> None:
    """Show the item with this key. The exit status is 1 if the item does not exist."""
    key_item = _read(key, dynamodb_json, may_be_plain=True)
    request = {"TableName": table, "Key": key_item, "ConsistentRead": consistent}
    with _explaining_key(key_item):
        found = target.open(table).call("GetItem", request).get("Item")
    if found is None:
        raise click.ClickException(f"table {table} has no item with this key")
    _show(found, key_item, as_json or dynamodb_json, dynamodb_json)


@item.command(
    epilog=examples(
        """trinamo item put orders '{"customer": "ada", "placed": 2, "lines": [{"what": "tea", "n": 3}]}'""",
        """trinamo item put orders '{"customer": "bob", "placed": 1}' --if 'attribute_not_exists(customer)'""",
        """trinamo item put orders '{"customer": {"S": "eve"}, "placed": {"N": "1"}, "tags": {"SS": ["new"]}}' --dynamodb-json""",
    )
)
@click.argument("table", shell_complete=complete_table)
@click.argument("item", metavar="ITEM")
@_condition
@_dynamodb_json
@target_options
def put(table: str, item: str, condition: str | None, dynamodb_json: bool, target: Target) -> None:
    """Write an item, replacing any item with the same key."""
    expressions = RequestExpressions(dynamodb_json=dynamodb_json)
    new_item = _read(item, dynamodb_json)
    guard = _guard(expressions, condition)
    request = {"TableName": table, "Item": new_item, **_members(expressions, guard)}
    service = target.open(table)
    with expressions.explaining_errors(), _explaining_key(new_item), _explaining_guard(guard):
        old_item = _overwrite(service, "PutItem", request)
    if old_item:
        removed = ", ".join(sorted(old_item.keys() - new_item.keys())) or "none"
        tell_terminal(f"Replaced an item of {table} {service.place(table)}. Removed attributes: {removed}.")


@item.command(
    epilog=examples(
        """trinamo item update orders '{"customer": "ada", "placed": 1}' 'SET paid = true, visits = if_not_exists(visits, 0) + 1'""",
        """trinamo item update orders '{"customer": "ada", "placed": 1}' 'ADD tags <<"vip">> REMOVE note' --if 'paid = true'""",
    )
)
@click.argument("table", shell_complete=complete_table)
@click.argument("key")
@click.argument("changes")
@_condition
@_dynamodb_json
@json_option
@target_options
def update(
    table: str,
    key: str,
    changes: str,
    condition: str | None,
    dynamodb_json: bool,
    as_json: bool,
    target: Target,
) -> None:
    """Update an item, and show the result.

    CHANGES is a DynamoDB update expression (SET, REMOVE, ADD, DELETE) with literal values instead of placeholders. Write a
    set as <<1, 2>>.
    """
    expressions = RequestExpressions(dynamodb_json=dynamodb_json)
    key_item = _read(key, dynamodb_json)
    update_expression = parse_expression(expressions, changes, UPDATE)
    guard = _guard(expressions, condition)
    request = {
        "TableName": table,
        "Key": key_item,
        "UpdateExpression": update_expression,
        **_members(expressions, guard),
    }
    service = target.open(table)
    with expressions.explaining_errors(), _explaining_key(key_item), _explaining_guard(guard):
        found = _update(service, request)
    _show(found, key_item, as_json or dynamodb_json, dynamodb_json)


@item.command(
    epilog=examples(
        """trinamo item delete orders '{"customer": "bob", "placed": 1}'""",
        """trinamo item delete orders '{"customer": "ada", "placed": 2}' --if 'size(lines) < 5'""",
    )
)
@click.argument("table", shell_complete=complete_table)
@click.argument("key")
@_condition
@_dynamodb_json
@target_options
def delete(table: str, key: str, condition: str | None, dynamodb_json: bool, target: Target) -> None:
    """Delete the item with this key, if it exists."""
    expressions = RequestExpressions(dynamodb_json=dynamodb_json)
    key_item = _read(key, dynamodb_json)
    guard = _guard(expressions, condition)
    request = {"TableName": table, "Key": key_item, **_members(expressions, guard)}
    service = target.open(table)
    with expressions.explaining_errors(), _explaining_key(key_item), _explaining_guard(guard):
        old_item = _overwrite(service, "DeleteItem", request)
    outcome = "Deleted any item" if old_item is None else "Deleted the item" if old_item else "Found no item"
    tell_terminal(f"{outcome} {display_item(key_item)} of {table} {service.place(table)}.")


item.add_command(transact)


def _write(service: "Service", operation: str, request: dict[str, Any], *, repeatable: bool) -> Any:
    from trinamo.cli.common.service import ServiceError

    try:
        with outlasting_ctrl_c("the write"):
            return service.call(operation, request, repeatable=repeatable)
    except ServiceError as error:
        if error.code != "AccessDeniedException" or FOR_HINTS not in request:
            raise
    without_hints = {name: value for name, value in request.items() if name != FOR_HINTS}
    return service.call(operation, without_hints, repeatable=repeatable)


def _update(service: "Service", request: dict[str, Any]) -> Item:
    """Update an item, and return the result."""
    from trinamo.cli.common.service import ServiceError

    try:
        return dict(
            _write(service, "UpdateItem", request | {"ReturnValues": "ALL_NEW"}, repeatable=False)[
                "Attributes"
            ]
        )
    except ServiceError as error:
        if error.code != "ValidationException" or "forbid_rmw" not in error.message:
            raise
    # This write isolation of Alternator returns no item from a write.
    _write(service, "UpdateItem", request, repeatable=False)
    read = {"TableName": request["TableName"], "Key": request["Key"], "ConsistentRead": True}
    return dict(service.call("GetItem", read).get("Item", request["Key"]))


def _overwrite(service: "Service", operation: str, request: dict[str, Any]) -> Item | None:
    """Put or delete an item. For a terminal, return the old item, or {} if there was none. None means unknown."""
    from trinamo.cli.common.service import ServiceError

    if is_interactive(as_json=False):
        try:  # a second attempt would return the result of the first
            answer = _write(service, operation, request | {"ReturnValues": "ALL_OLD"}, repeatable=False)
            return dict(answer.get("Attributes", {}))
        except ServiceError as error:  # a policy or Alternator's write isolation may forbid only the old item
            if error.code != "AccessDeniedException" and "forbid_rmw" not in error.message:
                raise
    _write(service, operation, request, repeatable="ConditionExpression" not in request)
    return None


def _read(text: str, dynamodb_json: bool, *, may_be_plain: bool = False) -> Item:
    try:
        given = sys.stdin.buffer.read() if text == "-" else text
        if may_be_plain:
            key = read_item(given, dynamodb_json=False)
            dynamodb_json &= not all(value.keys() <= {"S", "N", "B"} for value in key.values())
        found = read_item(given, dynamodb_json=dynamodb_json)
        check_names(given)
        if not dynamodb_json and text != "-":  # a pipe may have the exact output of a read
            check_plain_item(load_plain(given))
        return found
    except ValueError as error:
        raise click.UsageError(f"{text[:40]!r} is not an item: {error}") from None


@contextmanager
def _explaining_key(given: Item) -> Iterator[None]:
    """Name the flag if a key is rejected because DynamoDB JSON was read as plain JSON."""
    try:
        yield
    except click.ClickException as error:
        maps = (value["M"] for value in given.values() if isinstance(value.get("M"), dict))
        looks_typed = any(len(each) == 1 and each.keys() <= TYPES for each in maps)
        if looks_typed and error.message.endswith(("actual: M", "does not match the schema")):
            raise click.ClickException(f"{error.message}; DynamoDB JSON needs --dynamodb-json") from None
        raise


def parse_expression(expressions: RequestExpressions, text: str, keywords: frozenset[str] = CONDITION) -> str:
    """Return the DynamoDB expression of a text that the user typed. Raises `click.UsageError`."""
    with reading_expression(text):
        return expressions.add(text, keywords)


@contextmanager
def reading_expression(text: str) -> Iterator[None]:
    """Turn an `InvalidExpression` into a `click.UsageError` that quotes the text."""
    try:
        yield
    except InvalidExpression as error:
        raise click.UsageError(f"{text[:60]!r}: {error}") from None


def _guard(expressions: RequestExpressions, condition: str | None) -> "Condition | None":
    if condition is None:
        return None
    from trinamo.cli.common.conditions import read_guard

    with reading_expression(condition):
        return read_guard(expressions, condition)


def _members(expressions: RequestExpressions, guard: "Condition | None") -> dict[str, Any]:
    """Return the members of a write for its condition and the placeholders."""
    return (guard.members() if guard else {}) | expressions.members()


@contextmanager
def _explaining_guard(guard: "Condition | None") -> Iterator[None]:
    from trinamo.cli.common.service import ServiceError

    try:
        yield
    except ServiceError as error:
        if guard and (hint := guard.hint(error.item)):
            raise click.ClickException(error.message + hint) from None
        raise


def _show(found: Item, key: Item, as_json: bool, dynamodb_json: bool) -> None:
    if is_interactive(as_json):
        print_items([found], list(key))
    else:
        print_item_lines([found], dynamodb_json=dynamodb_json)
