"""`trinamo item`: get, put, update and delete one item, or write several together."""

import sys
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import click

from trinamo.cli.common.examples import examples
from trinamo.cli.common.expressions import CONDITION, UPDATE, InvalidExpression, RequestExpressions
from trinamo.cli.common.output import Command, is_interactive, json_option, print_item, print_items
from trinamo.cli.common.target import Target, complete_table, target_options
from trinamo.cli.data.transact import transact
from trinamo.item_files.values import TYPES, Item, read_item


def _dynamodb_json(command: Command) -> Command:
    return click.option(
        "--dynamodb-json",
        is_flag=True,
        help='Use DynamoDB JSON, such as {"n": {"N": "1"}}. Required for binary values and sets.',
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
    and false BOOL, null NULL, arrays L and objects M. "-" reads the item from stdin.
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
    key_item = _read(key, dynamodb_json)
    request = {"TableName": table, "Key": key_item, "ConsistentRead": consistent}
    with _explaining_key(key_item):
        found = target.open().call("GetItem", request).get("Item")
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
    expressions = RequestExpressions()
    new_item = _read(item, dynamodb_json)
    request = {"TableName": table, "Item": new_item, **_conditions(expressions, condition)}
    with expressions.explaining_errors(), _explaining_key(new_item):
        target.open().call("PutItem", {**request, **expressions.members()}, repeatable=condition is None)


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
    from trinamo.cli.common.service import ServiceError

    expressions = RequestExpressions()
    key_item = _read(key, dynamodb_json)
    request = {
        "TableName": table,
        "Key": key_item,
        "UpdateExpression": parse_expression(expressions, changes, UPDATE),
        **_conditions(expressions, condition),
        **expressions.members(),
    }
    service = target.open()
    try:
        with expressions.explaining_errors(), _explaining_key(key_item):
            found = service.call("UpdateItem", request | {"ReturnValues": "ALL_NEW"}, repeatable=False)[
                "Attributes"
            ]
    except ServiceError as error:
        if error.code != "ValidationException" or "forbid_rmw" not in error.message:
            raise
        # This write isolation of Alternator returns no item from a write.
        service.call("UpdateItem", request, repeatable=False)
        read = {"TableName": table, "Key": key_item, "ConsistentRead": True}
        found = service.call("GetItem", read).get("Item", key_item)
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
    expressions = RequestExpressions()
    key_item = _read(key, dynamodb_json)
    request = {"TableName": table, "Key": key_item, **_conditions(expressions, condition)}
    with expressions.explaining_errors(), _explaining_key(key_item):
        target.open().call("DeleteItem", {**request, **expressions.members()}, repeatable=condition is None)


item.add_command(transact)


def _read(text: str, dynamodb_json: bool) -> Item:
    try:
        return read_item(sys.stdin.buffer.read() if text == "-" else text, dynamodb_json=dynamodb_json)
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
    try:
        return expressions.add(text, keywords)
    except InvalidExpression as error:
        raise click.UsageError(f"{text[:60]!r}: {error}") from None


def _conditions(expressions: RequestExpressions, condition: str | None) -> dict[str, Any]:
    return {} if condition is None else {"ConditionExpression": parse_expression(expressions, condition)}


def _show(found: Item, key: Item, as_json: bool, dynamodb_json: bool) -> None:
    if is_interactive(as_json):
        print_items([found], list(key))
    else:
        print_item(found, dynamodb_json=dynamodb_json)
