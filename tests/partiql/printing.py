"""Printing of statements, to test the parser.

Trees do not contain parentheses; printing adds those that precedence requires. From high to low: `+` and `-`;
comparison, BETWEEN, IN, IS; NOT; AND; OR.
"""

import attrs

from trinamo.expressions.syntax import (
    Action,
    And,
    Between,
    Comparison,
    ConditionTree,
    FunctionCall,
    In,
    Not,
    Operand,
    Or,
    Path,
    ResolvedPath,
    Sum,
    Value,
)
from trinamo.partiql.syntax import (
    Delete,
    Exists,
    Image,
    Insert,
    ListLiteral,
    MapLiteral,
    Parameter,
    Scalar,
    Select,
    SetLiteral,
    Source,
    Statement,
    Update,
    ValueLiteral,
)


def print_statement(statement: Statement) -> str:
    """Return a text that parses to this statement."""
    printer = _Printer(statement)
    match statement.body:
        case Select():
            return printer.select(statement.body)
        case Exists(select):
            return f"EXISTS({printer.select(select)})"
        case Insert(source, item):
            return f"INSERT INTO {_source(source)} VALUE {_literal(item)}"
        case Update(source, actions, where, returning):
            changes = " ".join(map(printer.action, actions))
            return f"UPDATE {_source(source)} {changes}{printer.tail(where, returning)}"
        case Delete(source, where, returning):
            return f"DELETE FROM {_source(source)}{printer.tail(where, returning)}"


@attrs.frozen
class _Printer:
    statement: Statement

    def select(self, select: Select) -> str:
        columns = "*" if select.columns is None else ", ".join(map(_path, select.columns))
        text = f"SELECT {columns} FROM {_source(select.source)}{self.tail(select.where, None)}"
        keys = (_quoted(key.name) + (" DESC" if key.descending else "") for key in select.order)
        return f"{text} ORDER BY {', '.join(keys)}" if select.order else text

    def tail(self, where: ConditionTree | None, returning: Image | None) -> str:
        text = "" if where is None else f" WHERE {self.condition(where)}"
        return text if returning is None else f"{text} RETURNING {returning} *"

    def action(self, action: Action) -> str:
        path = self.operand(action.path)
        return f"REMOVE {path}" if action.operand is None else f"SET {path} = {self.operand(action.operand)}"

    def operand(self, operand: Operand) -> str:
        match operand:
            case Path(elements):
                names = self.statement.names
                return _path(tuple(step if isinstance(step, int) else names[step] for step in elements))
            case Value(placeholder):
                return _literal(self.statement.literals[placeholder])
            case FunctionCall(function, arguments):
                return f"{function}({', '.join(map(self.operand, arguments))})"
            case Sum(left, operator, right):
                last = self.operand(right)
                return f"{self.operand(left)} {operator} {f'({last})' if isinstance(right, Sum) else last}"

    def condition(self, tree: ConditionTree) -> str:
        match tree:
            case FunctionCall("attribute_not_exists", (path,)):
                return f"{self.operand(path)} IS MISSING"
            case FunctionCall("attribute_type", (Path() as path, Value(code))) if self._is_null(code):
                return f"{self.operand(path)} IS NULL"
            case FunctionCall():
                return self.operand(tree)
            case Comparison(left, operator, right):
                return f"{self.operand(left)} {operator} {self.operand(right)}"
            case Between(operand, lower, upper):
                return f"{self.operand(operand)} BETWEEN {self.operand(lower)} AND {self.operand(upper)}"
            case In(operand, candidates):
                return f"{self.operand(operand)} IN [{', '.join(map(self.operand, candidates))}]"
            case Not(term):
                return f"NOT {self._within(term, (And, Or))}"
            case And(terms):
                return " AND ".join(self._within(term, (And, Or)) for term in terms)
            case Or(terms):
                return " OR ".join(self._within(term, (Or,)) for term in terms)

    def _within(self, term: ConditionTree, looser: tuple[type, ...]) -> str:
        text = self.condition(term)
        return f"({text})" if isinstance(term, looser) else text

    def _is_null(self, placeholder: str) -> bool:
        return self.statement.literals[placeholder] == Scalar("S", "NULL")


def _source(source: Source) -> str:
    index = "" if source.index is None else f".{_quoted(source.index)}"
    return _quoted(source.table) + index


def _quoted(name: str) -> str:
    return '"' + name.replace('"', '""') + '"'


def _string(content: str) -> str:
    return "'" + content.replace("'", "''") + "'"


def _path(path: ResolvedPath) -> str:
    return "".join(f"[{step}]" if isinstance(step, int) else f".{_quoted(step)}" for step in path)[1:]


def _literal(literal: ValueLiteral) -> str:
    match literal:
        case Parameter():
            return "?"
        case Scalar("S", str() as content):
            return _string(content)
        case Scalar("N", str() as content):
            return content
        case Scalar(code, content):
            return "NULL" if code == "NULL" else str(content).upper()
        case ListLiteral(elements):
            return f"[{', '.join(map(_literal, elements))}]"
        case SetLiteral(members):
            return f"<<{', '.join(map(_literal, members))}>>"
        case MapLiteral(entries):
            inner = (f"{_string(name)}: {_literal(entry)}" for name, entry in entries)
            return f"{{{', '.join(inner)}}}"
