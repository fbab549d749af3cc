"""Errors of expressions, with the service's texts.

The tree of an expression is shared by all requests with the same text, even in different parameters. So an
`ExpressionError` does not name the parameter; `api_error` puts `Invalid <parameter>: ` before the text, where the
service does.

Updates whose errors depend on the stored item raise an `ApiError` with one of the texts below.
"""

from typing import Final

from trinamo.model.requests.errors import ApiError, request_error, validation

NO_SUCH_ATTRIBUTE: Final = "The provided expression refers to an attribute that does not exist in the item"
INVALID_DOCUMENT_PATH: Final = "The document path provided in the update expression is invalid for update"
ATTRIBUTE_TYPES: Final = "{B,NULL,SS,BOOL,L,BS,N,NS,S,M}"


class IncorrectOperand(ApiError):
    """An update does not fit the type of a stored value. UpdateItem has another text for `AttributeUpdates`."""

    def __init__(self) -> None:
        super().__init__(
            "ValidationException", "An operand in the update expression has an incorrect data type"
        )


class ExpressionError(Exception):
    """An invalid expression. If `bare`, the service reports `text` without the parameter.

    `newer` is the text in the newer wording, if that differs. It always follows the parameter.
    """

    def __init__(self, text: str, *, bare: bool = False, newer: str | None = None) -> None:
        super().__init__(text)
        self.text = text
        self.bare = bare
        self.newer = newer

    def api_error(self, parameter: str) -> ApiError:
        """Return the answer to a request with this expression in `parameter`."""
        prefix = f"Invalid {parameter}: "
        if self.newer is not None:
            return request_error(self.text if self.bare else prefix + self.text, prefix + self.newer)
        return validation(self.text) if self.bare else request_error(prefix + self.text)


def syntax_error(token: str, near: str) -> ExpressionError:
    return ExpressionError(f'Syntax error; token: "{token}", near: "{near}"')


def redundant_parentheses() -> ExpressionError:
    return ExpressionError("The expression has redundant parentheses;")


def repeated_section(section: str) -> ExpressionError:
    return ExpressionError(f'The "{section}" section can only be used once in an update expression;')


def reserved_word(name: str) -> ExpressionError:
    return ExpressionError(f"Attribute name is a reserved keyword; reserved keyword: {name}")


def undefined_name(placeholder: str) -> ExpressionError:
    return ExpressionError(
        "An expression attribute name used in the document path is not defined;"
        f" attribute name: {placeholder}"
    )


def undefined_value(placeholder: str) -> ExpressionError:
    return ExpressionError(
        f"An expression attribute value used in expression is not defined; attribute value: {placeholder}"
    )


def unknown_function(function: str) -> ExpressionError:
    return ExpressionError(f"Invalid function name; function: {function}")


def function_of_other_expressions(function: str) -> ExpressionError:
    return ExpressionError(f"The function is not allowed in this expression; function: {function}")


def misplaced_function(function: str) -> ExpressionError:
    return ExpressionError(
        f"The function is not allowed to be used this way in an expression; function: {function}"
    )


def operand_count(function: str, count: int) -> ExpressionError:
    return ExpressionError(
        "Incorrect number of operands for operator or function;"
        f" operator or function: {function}, number of operands: {count}"
    )


def path_required(function: str) -> ExpressionError:
    return ExpressionError(f"Operator or function requires a document path; operator or function: {function}")


def path_too_long(length: int) -> ExpressionError:
    return ExpressionError(f"The document path has too many nesting levels; nesting levels: {length}")


def operand_type(operator: str, code: str) -> ExpressionError:
    return ExpressionError(
        "Incorrect operand type for operator or function;"
        f" operator or function: {operator}, operand type: {code}"
    )


def section_operand_type(section: str, long_name: str) -> ExpressionError:
    text = f"Incorrect operand type for operator or function; operator: {section}, operand type: {long_name}"
    return ExpressionError(text, newer=f"{text}, typeSet: ALLOWED_FOR_ADD_OPERAND")  # also for DELETE


def unknown_attribute_type(code: str) -> ExpressionError:
    text = f"Invalid attribute type name found; type: {code}, valid types: "
    return ExpressionError(text + ATTRIBUTE_TYPES, newer=text + "{S,SS,N,NS,B,BS,BOOL,NULL,L,M}")


def indistinct_operands(operator: str, path: str) -> ExpressionError:
    return ExpressionError(
        "The first operand must be distinct from the remaining operands for this operator or function;"
        f" operator: {operator}, first operand: {path}"
    )


def bounds_of_different_types(lower: str, upper: str) -> ExpressionError:
    return ExpressionError(
        "The BETWEEN operator requires same data type for lower and upper bounds;"
        f" lower bound operand: AttributeValue: {lower}, upper bound operand: AttributeValue: {upper}"
    )


def bounds_out_of_order(lower: str, upper: str) -> ExpressionError:
    return ExpressionError(
        "The BETWEEN operator requires upper bound to be greater than or equal to lower bound;"
        f" lower bound operand: AttributeValue: {lower}, upper bound operand: AttributeValue: {upper}"
    )


def too_many_operators(count: int) -> ExpressionError:
    return ExpressionError(f"The expression contains too many operators; operator count: {count}")


def too_many_candidates(count: int) -> ExpressionError:
    return ExpressionError(f"The IN operator is provided with too many operands; number of operands: {count}")


def overlapping_paths(one: str, two: str, *, older_swaps: bool) -> ExpressionError:
    text = (
        "Two document paths overlap with each other; must remove or rewrite one of these paths;"
        " path one: {}, path two: {}"
    )
    newer = text.format(one, two)
    return ExpressionError(text.format(two, one) if older_swaps else newer, newer=newer)


def conflicting_paths(one: str, two: str) -> ExpressionError:
    return ExpressionError(
        "Two document paths conflict with each other; must remove or rewrite one of these paths;"
        f" path one: {one}, path two: {two}"
    )


def nested_key_condition() -> ExpressionError:
    return ExpressionError("KeyConditionExpressions cannot have conditions on nested attributes")


def nested_key_operation() -> ExpressionError:
    return ExpressionError("KeyConditionExpressions cannot contain nested operations")


def misplaced_key() -> ExpressionError:
    text = (
        "Invalid condition in KeyConditionExpression:"
        " begins_with operator must have the key attribute as its first operand"
    )
    return ExpressionError(text, bare=True)


def key_operator(operator: str) -> ExpressionError:
    text = "Invalid operator used in KeyConditionExpression"
    return ExpressionError(f"{text}: {operator}", bare=True, newer=text)


def key_conditioned_twice() -> ExpressionError:
    return ExpressionError("KeyConditionExpressions must only contain one condition per key")


def key_condition_without_value() -> ExpressionError:
    text = "Invalid condition in KeyConditionExpression: Multiple attribute names used in one condition"
    return ExpressionError(text, bare=True)


def key_condition_without_name() -> ExpressionError:
    text = "Invalid condition in KeyConditionExpression: No key attribute specified"
    return ExpressionError(text, bare=True)


def too_long(size: int | None) -> ExpressionError:
    """An expression of more than 4096 bytes. Only the older wording shows the size, and not that of an update."""
    text = "Expression size has exceeded the maximum allowed size;"
    return ExpressionError(text if size is None else f"{text} expression size: {size}", newer=text)


def empty() -> ExpressionError:
    return ExpressionError("The expression can not be empty;")
