"""From text to syntax tree: recursive descent, one method for each rule.

    path        := segment ( '.' segment | '[' integer ']' )*
    condition   := terms ( OR terms )*             terms := term ( AND term )*
    term        := NOT* ( '(' condition ')' | operand rest | call )
    rest        := comparator operand | BETWEEN operand AND operand | IN '(' operand, ... ')'
    projection  := path, ...
    update      := ( SET path '=' sum, ... | REMOVE path, ... | ADD path value, ... | DELETE path value, ... )+
    sum         := addend ( ('+' | '-') addend )?
    addend      := '(' sum ')' | argument
    argument    := function '(' argument, ... ')' | path | value

An operand may be in parentheses, except in the functions of updates. `( a` may begin a condition or an operand: if the parentheses turn out to hold an
operand, a comparator, BETWEEN or IN must follow them.

Errors that are no syntax errors (`deferred`) are reported only if the whole text parses.

Keywords depend on the language: no operand of a condition begins with `OR`, none of an update with `SET`. After a dot
every word is a name.

Nesting is limited, since each level takes frames of the interpreter's stack. A text nested deeper than the limit on
operators has too many operators, redundant parentheses, or a syntax error; it is refused with one of these errors.
"""

from collections.abc import Callable
from typing import Final, Literal, cast

from trinamo.expressions import errors
from trinamo.expressions.errors import ExpressionError
from trinamo.expressions.limits import OPERATORS_MAX
from trinamo.expressions.syntax import (
    Action,
    And,
    Between,
    Comparator,
    Comparison,
    ConditionTree,
    FunctionCall,
    In,
    Not,
    Operand,
    Or,
    Path,
    ProjectionTree,
    Section,
    Sum,
    UpdateTree,
    Value,
)
from trinamo.expressions.token_reader import END, WORD, TokenReader
from trinamo.expressions.tokens import INTEGER, NAME, VALUE, tokenize, window

_COMPARATORS: Final = ("=", "<>", "<", "<=", ">", ">=")
_CONDITION_KEYWORDS: Final = frozenset({"AND", "OR", "NOT", "BETWEEN", "IN"})
_SECTIONS: Final = frozenset({"SET", "REMOVE", "ADD", "DELETE"})
_NESTING_MAX: Final = OPERATORS_MAX


def parse_condition_text(text: str) -> ConditionTree:
    """Return the tree of a condition, filter or key condition. Raises `ExpressionError`."""
    parser = _Parser(text, _CONDITION_KEYWORDS)
    return parser.whole(parser.condition)


def parse_projection_text(text: str) -> ProjectionTree:
    """Return the tree of a projection. Raises `ExpressionError`."""
    parser = _Parser(text, frozenset())
    return parser.whole(parser.projection)


def parse_update_text(text: str) -> UpdateTree:
    """Return the tree of an update. Raises `ExpressionError`."""
    parser = _Parser(text, _SECTIONS)
    return parser.whole(parser.update)


def check_no_chained_sums(text: str) -> None:
    """Check that no operator of an update follows a sum, as in `(a + b) - c`. Raises `ExpressionError`.

    The grammar allows that, because PartiQL's statements are translated into such updates.
    """
    parser = _Parser(text, _SECTIONS)
    parser.chains_sums = False
    parser.whole(parser.update)


class _Parser(TokenReader):
    chains_sums = True

    def __init__(self, text: str, keywords: frozenset[str]) -> None:
        super().__init__(text, tokenize(text))
        self.keywords = keywords
        self.groups: dict[int, int] = {}  # positions of `(` and `)` around groups, not around arguments
        self.deferred: list[ExpressionError] = []

    def whole[T](self, rule: Callable[[], T]) -> T:
        """Parse the whole text with a rule."""
        tree = rule()
        if self.token.kind != END:
            raise self.unexpected_token()
        if any(self.groups.get(start + 1) == end - 1 for start, end in self.groups.items()):
            raise errors.redundant_parentheses()
        if self.deferred:
            raise self.deferred[0]
        return tree

    # --- tokens

    def unexpected_token(self) -> ExpressionError:
        return errors.syntax_error(self.token.text, window(self.tokens, self.at, self.text))

    def next_keyword(self) -> str | None:
        """Return the keyword that comes next, if one does."""
        token = self.token
        upper = token.text.upper()
        return upper if token.kind == WORD and upper in self.keywords else None

    # --- parentheses

    def open_group(self) -> int:
        """Consume the `(` of a group; return its position."""
        start = self.at
        self.at += 1
        self.descend(errors.redundant_parentheses)
        return start

    def close_group(self, start: int) -> None:
        self.groups[start] = self.at
        self.expect_symbol(")")
        self.nesting -= 1

    def descend(self, too_deep: Callable[[], ExpressionError]) -> None:
        self.nesting += 1
        if self.nesting > _NESTING_MAX:
            raise too_deep()

    # --- paths and operands

    def path(self) -> Path:
        if self.next_keyword() is not None:
            raise self.unexpected_token()
        elements: list[str | int] = [self.segment()]
        while True:
            if self.symbol("."):
                elements.append(self.segment())
            elif self.symbol("["):
                elements.append(self.index())
            else:
                return Path(tuple(elements))

    def segment(self) -> str:
        token = self.token
        if token.kind != WORD and token.kind != NAME:
            raise self.unexpected_token()
        self.at += 1
        return token.text

    def index(self) -> int:
        token = self.token
        has_leading_zero = token.text.startswith("0") and token.text != "0"
        if token.kind != INTEGER or has_leading_zero:
            raise self.unexpected_token()
        self.at += 1
        self.expect_symbol("]")
        return int(token.text)

    def value(self) -> Value:
        token = self.token
        if token.kind != VALUE:
            raise self.unexpected_token()
        self.at += 1
        return Value(token.text)

    def operand(self) -> Operand:
        """Parse an operand of a condition."""
        if self.next_is("("):
            start = self.open_group()
            inner = self.operand()
            self.close_group(start)
            return inner
        return self.call(self.operand) if self.next_is_call() else self.simple()

    def simple(self) -> Path | Value:
        return self.value() if self.token.kind == VALUE else self.path()

    def call(self, argument: Callable[[], Operand]) -> FunctionCall:
        if self.next_keyword() is not None:
            raise self.unexpected_token()
        function = self.token.text
        self.at += 2
        self.descend(lambda: errors.too_many_operators(self.nesting))
        arguments = [argument()]
        while self.symbol(","):  # not `series`: functions nest, and each level would take another frame
            arguments.append(argument())
        self.expect_symbol(")")
        self.nesting -= 1
        return FunctionCall(function, tuple(arguments))

    # --- conditions

    def condition(self, *, grouped: bool = False) -> ConditionTree:
        """Parse a condition. If `grouped`, it is in parentheses and may turn out to be an operand."""
        alternatives: list[ConditionTree] = []
        while True:
            terms: list[ConditionTree] = []
            while True:
                term = self.term()
                alone = grouped and not alternatives and not terms and self.next_is(")")
                if isinstance(term, Path | Value) and not alone:
                    raise self.unexpected_token()
                terms.append(cast(ConditionTree, term))
                if not self.keyword("AND"):
                    break
            alternatives.append(terms[0] if len(terms) == 1 else And(tuple(terms)))
            if not self.keyword("OR"):
                return alternatives[0] if len(alternatives) == 1 else Or(tuple(alternatives))

    def term(self) -> ConditionTree | Path | Value:
        """Parse one term of AND or OR. Returns a path or value if no comparison follows it."""
        negations = 0
        while self.keyword("NOT"):
            negations += 1
        found: ConditionTree | Operand
        if self.next_is("("):
            start = self.open_group()
            found = self.condition(grouped=True)
            self.close_group(start)
        else:
            found = self.operand()
        if isinstance(found, Path | Value | FunctionCall):
            found = self.comparison(found)
        if negations and isinstance(found, Path | Value):
            raise self.unexpected_token()
        for _ in range(negations):
            found = Not(cast(ConditionTree, found))
        return cast(ConditionTree, found)

    def comparison(self, left: Operand) -> ConditionTree | Operand:
        """Parse the rest of a comparison, or return the operand if none follows."""
        if self.next_is(*_COMPARATORS):
            comparator = cast(Comparator, self.token.text)
            self.at += 1
            return Comparison(left, comparator, self.operand())
        if self.keyword("BETWEEN"):
            lower = self.operand()
            if not self.keyword("AND"):
                raise self.unexpected_token()
            return Between(left, lower, self.operand())
        if self.keyword("IN"):
            self.expect_symbol("(")
            candidates = self.series(self.operand)
            self.expect_symbol(")")
            return In(left, candidates)
        return left

    # --- projections and updates

    def projection(self) -> ProjectionTree:
        return ProjectionTree(self.series(self.path))

    def update(self) -> UpdateTree:
        actions: list[Action] = []
        seen: set[str] = set()
        while True:
            section = self.next_keyword()
            if section is None:
                if not actions or self.token.kind != END:
                    raise self.unexpected_token()
                return UpdateTree(tuple(actions))
            self.at += 1
            if section in seen:
                self.deferred.append(errors.repeated_section(section))
            seen.add(section)
            actions += self.section(cast(Section, section))

    def section(self, section: Section) -> tuple[Action, ...]:
        if section == "SET":
            return self.series(self.assignment)
        if section == "REMOVE":
            return tuple(Action(section, path, None) for path in self.series(self.path))
        return self.series(lambda: Action(section, self.path(), self.value()))

    def assignment(self) -> Action:
        path = self.path()
        self.expect_symbol("=")
        return Action("SET", path, self.sum())

    def sum(self) -> Operand:
        left = self.addend()
        if not self.next_is("+", "-"):
            return left
        if not self.chains_sums and isinstance(left, Sum):
            raise self.unexpected_token()
        operator = cast(Literal["+", "-"], self.token.text)
        self.at += 1
        return Sum(left, operator, self.addend())

    def addend(self) -> Operand:
        if self.next_is("("):
            start = self.open_group()
            inner = self.sum()
            self.close_group(start)
            return inner
        return self.argument()

    def argument(self) -> Operand:
        return self.call(self.argument) if self.next_is_call() else self.simple()
