"""Evaluates annotations, and replaces their type variables."""

import annotationlib
import builtins
import dataclasses
import inspect
import sys
import types
import typing
from collections.abc import Iterator, Mapping
from typing import Any, TypeVar

import attrs


@attrs.frozen
class BadHint:
    """Stands for an annotation that cannot be evaluated."""

    problem: Exception


def class_hints(hint: Any) -> dict[str, Any]:
    """Return the annotations of a class such as `Order` or `Box[int]`, with those of its base classes."""
    cls = typing.get_origin(hint) or hint
    bindings = dict(_bindings(hint))
    found = {}
    for owner in reversed(cls.__mro__):
        for name, annotation in _annotations(owner).items():
            found[name] = substitute(_evaluate(annotation, owner, cls), bindings.get(owner, {}))
    return found


def substitute(hint: Any, bound: Mapping[Any, Any]) -> Any:
    """Return an annotation in which type variables have their values."""
    if isinstance(hint, TypeVar):
        return bound.get(hint, hint)
    variables = getattr(hint, "__parameters__", ())
    if not bound or not variables or typing.get_origin(hint) is None:
        return hint
    return hint[tuple(bound.get(variable, variable) for variable in variables)]


def metadata(hint: Any) -> Iterator[Any]:
    """Iterate over what `Annotated` says about a field, also inside a union."""
    origin = typing.get_origin(hint)
    if origin is typing.Annotated:
        yield from hint.__metadata__
        yield from metadata(hint.__origin__)
    elif origin in (typing.Union, types.UnionType):
        for member in typing.get_args(hint):
            yield from metadata(member)
    elif is_alias(hint):
        yield from metadata(hint.__value__)


def type_arguments(hint: Any) -> list[Any]:
    """Return the type arguments of a class such as `Box[int]`, and those that it gives its base classes."""
    cls = typing.get_origin(hint) or hint
    bases = [base for owner in cls.__mro__ for base in vars(owner).get("__orig_bases__", ())]
    found = [each for generic in (hint, *bases) for each in typing.get_args(generic)]
    return [each for each in found if each is not cls and not isinstance(each, list | TypeVar)]


def extra_items(hint: Any) -> Any:
    """Return the annotation of the keys that a `TypedDict` or its base does not declare, or None."""
    cls = typing.get_origin(hint) or hint
    extra = getattr(cls, "__extra_items__", None)
    if extra is None or "NoExtraItems" in repr(extra):  # typing and typing_extensions each have one
        return next(filter(None, map(extra_items, getattr(cls, "__orig_bases__", ()))), None)
    return substitute(
        _evaluate(extra, cls, cls),
        dict(zip(cls.__parameters__, typing.get_args(hint), strict=False)) if hint is not cls else {},
    )


def is_alias(hint: Any) -> bool:
    """Return whether an annotation was made by a `type` statement, or by its backport."""
    return type(hint).__name__ == "TypeAliasType"


def name_of(hint: Any) -> str:
    """Return a short name for an annotation."""
    return str(getattr(hint, "__name__", hint))


def _bindings(hint: Any) -> Iterator[tuple[type, dict[Any, Any]]]:
    cls = typing.get_origin(hint) or hint
    bound = dict(zip(getattr(cls, "__parameters__", ()), typing.get_args(hint), strict=False))
    if bound:
        yield cls, bound
    for base in vars(cls).get("__orig_bases__", cls.__bases__):
        origin = typing.get_origin(base) or base
        if isinstance(origin, type) and origin not in (typing.Generic, typing.Protocol):
            yield from _bindings(substitute(base, bound))


def _annotations(owner: type) -> Mapping[str, Any]:
    return annotationlib.get_annotations(owner, format=annotationlib.Format.FORWARDREF)


def _evaluate(annotation: Any, owner: type, cls: type) -> Any:
    """Evaluate one annotation, so that a bad one spoils no other. A class inside a function can name itself."""
    if isinstance(annotation, dataclasses.InitVar):
        return annotation
    module = getattr(sys.modules.get(owner.__module__), "__dict__", {})
    own = {each.__name__: each for each in (*owner.__type_params__, cls, owner)}
    holder = type("Holder", (), {"__annotations__": {"it": annotation}})
    nested = {name: each for name, each in vars(owner).items() if not inspect.isdatadescriptor(each)}
    names = {**nested, **vars(builtins), **module, **own}  # a field may have the name of its type
    try:
        return typing.get_type_hints(holder, {}, names, include_extras=True)["it"]
    except Exception as problem:  # noqa: BLE001 - an annotation is any expression
        return BadHint(problem)
