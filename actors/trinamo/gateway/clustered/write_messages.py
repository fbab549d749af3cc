"""Converts the writes of operations into messages for partitions, and the results back."""

from trinamo.cluster import CatalogView
from trinamo.expressions import CheckedExpression
from trinamo.expressions.errors import IncorrectOperand
from trinamo.gateway.clustered.errors import index_lags
from trinamo.gateway.database import Check, Delete, Put, Table, Update, Written
from trinamo.model.requests.errors import ApiError
from trinamo.model.values.items import encode_item
from trinamo.partition.evaluation.writes import INDEX_LAGS
from trinamo.partition.messages.requests import PUT, ExpressionText, ItemWrite, WriteKind, WriteResult


def to_message(write: Put | Delete | Update | Check) -> ItemWrite:
    """Return the message for a write."""
    condition = None if write.condition is None else expression_text(write.condition)
    if isinstance(write, Put):
        return ItemWrite(PUT, write.key, write.item, write.size, condition, None, write.return_old)
    if isinstance(write, Delete | Check):
        kind = WriteKind.DELETE if isinstance(write, Delete) else WriteKind.CHECK
        return ItemWrite(kind, write.key, b"", 0, condition, None, write.return_old)
    return ItemWrite(
        WriteKind.UPDATE,
        write.key,
        encode_item(write.attributes),
        0,
        condition,
        None if write.update is None else expression_text(write.update),
        write.return_old,
        write.index_keys,
    )


def to_written(table: Table, view: CatalogView, result: WriteResult) -> Written:
    """Return the result of a write for the operation. Raises the `ApiError` of a write that was refused."""
    error = result.error
    if error is None:
        return Written(
            result.condition_met, result.old_size, result.new_size, result.old, result.collection_size
        )
    if error.code == INDEX_LAGS:
        raise index_lags(table, view, error.text)
    raise IncorrectOperand() if error.is_incorrect_operand else ApiError(error.code, error.text)


def expression_text(expression: CheckedExpression) -> ExpressionText:
    """Return the message for a checked expression."""
    names = None if expression.names is None else dict(expression.names)
    values = b"" if expression.values is None else encode_item(expression.values)
    return ExpressionText(expression.text, names, values)
