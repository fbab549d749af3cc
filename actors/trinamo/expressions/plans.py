"""Plans: compiled expressions, cached by text and names.

An expression is compiled in three steps:

    text            → checked tree                 parse_condition, parse_projection, parse_update
    tree and names  → plan with resolved names     condition_plan, projection_plan, update_plan, key_plan; cached by text and names
    plan and values → condition, update            `Plan.check_values`; nothing is compiled

A gateway performs all steps. A replica gets the text, names and values of an expression that a gateway has checked, and
performs the first two; usually the plan is in its cache.

Errors are not cached, nor are plans with very long names. Values are attribute values by placeholder, with its `:`.
"""

from collections.abc import Callable, Mapping

import attrs

from trinamo.base import immutable
from trinamo.expressions import conditions, errors, updates
from trinamo.expressions.key_conditions import KeyTerm, key_terms, leaves
from trinamo.expressions.limits import CACHED_NAMES_SIZE_MAX
from trinamo.expressions.operand_checks import Check, check_distinct, names_of, value_checks, values_of
from trinamo.expressions.parser import parse_condition_text, parse_projection_text, parse_update_text
from trinamo.expressions.paths import PathTree, Values, path_tree, project_item, resolve
from trinamo.expressions.syntax import (
    ConditionTree,
    Path,
    ProjectionTree,
    ResolvedPath,
    SyntaxTree,
    UpdateTree,
    nodes,
    print_tree,
)
from trinamo.expressions.syntax_checks import check_syntax_tree
from trinamo.expressions.text_cache import TextCache
from trinamo.expressions.updates import UpdatePlan
from trinamo.model.values.items import Item

type Names = Mapping[str, str]
_NO_ITEM: Item = {}


@attrs.frozen
class Plan[Compiled]:
    """The `compiled` form of an expression, and the data for checking a request.

    `names` and `values` are the placeholders in the text, `paths` all its document paths. Every node compiles the same
    plan from `text` and `given_names`.
    """

    compiled: Compiled
    text: str
    given_names: Names
    paths: tuple[ResolvedPath, ...]
    names: frozenset[str]
    values: frozenset[str]
    checks: tuple[Check, ...]
    _values_in_order: tuple[str, ...]

    def check_values(self, values: Values) -> None:
        """Check that all values are defined, and that their operators allow them. Raises `ExpressionError`."""
        for placeholder in self._values_in_order:
            if placeholder not in values:
                raise errors.undefined_value(placeholder)
        for check in self.checks:
            check(values)


@immutable
class Condition:
    """A condition or filter with its values."""

    plan: Plan[conditions.Predicate]
    values: Values

    @property
    def paths(self) -> tuple[ResolvedPath, ...]:
        """All document paths in it."""
        return self.plan.paths

    def evaluate(self, item: Item | None) -> bool:
        """Whether a stored item meets the condition; None if it does not exist."""
        return self.plan.compiled(_NO_ITEM if item is None else item, self.values)


@immutable
class KeyTerms:
    """A key condition with its values, not yet checked against a key schema."""

    plan: Plan[tuple[KeyTerm, ...]]
    values: Values


@immutable
class Projection:
    """A projection expression."""

    plan: Plan[PathTree[bool]]

    @property
    def paths(self) -> tuple[ResolvedPath, ...]:
        """The document paths in it."""
        return self.plan.paths

    def apply(self, item: Item) -> Item:
        """Return the projected parts of an item; they share its values."""
        return project_item(item, self.plan.compiled)


@immutable
class Update:
    """An update with its values."""

    plan: Plan[UpdatePlan]
    values: Values

    @property
    def targets(self) -> tuple[ResolvedPath, ...]:
        """The document paths that the update changes. `plan.paths` also has those that it reads."""
        return self.plan.compiled.paths

    @property
    def copied(self) -> frozenset[str]:
        """The top-level attributes that the update sets to the value of another one."""
        return self.plan.compiled.copied

    @property
    def constants(self) -> Item:
        """The top-level attributes whose new values do not depend on the stored item."""
        return {name: self.values[placeholder] for name, placeholder in self.plan.compiled.constants}

    def apply(self, item: Item | None, key: Item) -> Item | None:
        """Return the updated item. See `UpdatePlan.apply`."""
        return self.plan.compiled.apply(item, key, self.values)

    def touched(self, item: Item) -> Item:
        """Return the values at the paths of the update. See `UpdatePlan.touched`."""
        return self.plan.compiled.touched(item)


def check_each_term(text: str, values: Values) -> None:
    """Check the values of a key condition, one term after another. Raises `ExpressionError` for the first invalid term."""
    for leaf in leaves(parse_condition(text)):
        found = nodes(leaf)
        for placeholder in values_of(found):
            if placeholder not in values:
                raise errors.undefined_value(placeholder)
        for check in value_checks(found, {}):
            check(values)


# --- from text to tree


def parse_condition(text: str) -> ConditionTree:
    """Return the tree of a condition, filter or key condition. Raises `ExpressionError`."""
    return _checked(parse_condition_text(text))


def parse_projection(text: str) -> ProjectionTree:
    """Return the tree of a projection. Raises `ExpressionError`."""
    return _checked(parse_projection_text(text))


def parse_update(text: str) -> UpdateTree:
    """Return the tree of an update. Raises `ExpressionError`."""
    return _checked(parse_update_text(text))


def _checked[T: (ConditionTree, ProjectionTree, UpdateTree)](tree: T) -> T:
    check_syntax_tree(tree)
    return tree


# --- from tree to plan


type Pairs = tuple[tuple[str, str], ...]
type _Key = tuple[str, Pairs]


def _cached[Compiled](
    make: Callable[[str, Pairs], Plan[Compiled]],
) -> Callable[[str, Names | None], Plan[Compiled]]:
    """Cache the plans that a function returns, except those with very long names."""
    cache = TextCache[_Key, Plan[Compiled]](lambda key: make(*key), _length)

    def plan(text: str, names: Names | None) -> Plan[Compiled]:
        if not names:
            return cache.get((text, ()))
        pairs = tuple(names.items())
        if sum(map(len, names.values())) > CACHED_NAMES_SIZE_MAX:
            return make(text, pairs)
        return cache.get((text, pairs))

    return plan


def _length(key: _Key) -> int:
    text, names = key
    return len(text) + sum([len(placeholder) + len(name) for placeholder, name in names])


@_cached
def condition_plan(text: str, names: Pairs) -> Plan[conditions.Predicate]:
    """Return the plan of a condition or filter. Raises `ExpressionError`."""
    return _plan(text, parse_condition(text), dict(names), conditions.predicate)


@_cached
def key_plan(text: str, names: Pairs) -> Plan[tuple[KeyTerm, ...]]:
    """Return the plan of a key condition. Raises `ExpressionError`."""
    return _plan(text, parse_condition(text), dict(names), key_terms)


@_cached
def projection_plan(text: str, names: Pairs) -> Plan[PathTree[bool]]:
    """Return the plan of a projection. Raises `ExpressionError`."""
    return _plan(text, parse_projection(text), dict(names), _projection_core)


@_cached
def update_plan(text: str, names: Pairs) -> Plan[UpdatePlan]:
    """Return the plan of an update; the empty text is an update without actions. Raises `ExpressionError`."""
    tree = parse_update(text) if text else UpdateTree(())
    return _plan(text, tree, dict(names), updates.update_plan)


def _projection_core(tree: ProjectionTree, names: Names) -> PathTree[bool]:
    leaves = [(resolve(path, names), True) for path in tree.paths]
    return path_tree(leaves, longer_first=False)


def _plan[Tree: SyntaxTree, Compiled](
    text: str, tree: Tree, names: Names, make: Callable[[Tree, Names], Compiled]
) -> Plan[Compiled]:
    found = nodes(tree)
    paths = {node: resolve(node, names) for node in found if isinstance(node, Path)}
    check_distinct(found, paths)
    values = values_of(found)
    return Plan(
        compiled=make(tree, names),
        text=text,
        given_names=names,
        paths=tuple(paths.values()),
        names=frozenset(names_of(found)),
        values=frozenset(values),
        checks=value_checks(found, paths),
        values_in_order=values,
    )


# --- for replicas: expressions that a gateway has checked


@immutable
class CheckedExpression:
    """A checked expression as a gateway sends it to the leader that evaluates it; None for no names or no values."""

    text: str
    names: Names | None
    values: Values | None


def printed_expression(
    tree: ConditionTree | UpdateTree, names: Names
) -> Callable[[Values], CheckedExpression]:
    """Print a checked tree. Returns a function that gives the text the names and values that it uses."""
    found = nodes(tree)
    text, used_values = print_tree(tree), values_of(found)
    used_names = {placeholder: names[placeholder] for placeholder in names_of(found)}
    return lambda values: CheckedExpression(
        text, used_names or None, {placeholder: values[placeholder] for placeholder in used_values} or None
    )


def compile_condition(text: str, names: Names | None, values: Values | None) -> Callable[[Item | None], bool]:
    """Return the function that evaluates a checked condition; its argument is None if the item does not exist."""
    predicate = condition_plan(text, names).compiled
    bound: Values = values or {}
    return lambda item: predicate(_NO_ITEM if item is None else item, bound)


def compile_update(text: str | None, names: Names | None, values: Values | None) -> Update:
    """Return a checked update; without text it has no actions."""
    return Update(update_plan(text or "", names), values or {})
