"""The shape of pydantic models. pydantic is not imported here.

The codec converts each field by its annotation, and pydantic then validates the result, so strict models work. A
field with pydantic's own serializer or validator belongs to pydantic: it is written as `model_dump` returns it, and is
offered to the validator in its stored form first.
"""

import contextlib
import functools
import sys
import typing
from collections.abc import Callable, Iterable, Iterator, Mapping, Set
from typing import Any

from trinamo.client.codec import hints, losses
from trinamo.client.codec.errors import CannotLoad, NotAnAttribute
from trinamo.client.codec.options import Converter, EpochSeconds
from trinamo.client.codec.plain import AttributeValue, StoredItem, from_attribute
from trinamo.client.codec.records import MISSING, Aliases, Field, Record
from trinamo.client.codec.shape import Shapes


def is_model(cls: type) -> bool:
    """Return whether a class is a pydantic model. If pydantic is not loaded, there are none."""
    pydantic = sys.modules.get("pydantic")
    return pydantic is not None and issubclass(cls, pydantic.BaseModel)


def _alias_generator(cls: Any) -> Any:
    generator = cls.model_config.get("alias_generator")
    if generator is not None and not callable(generator):  # an AliasGenerator
        generator = generator.serialization_alias or generator.alias
    return generator


class Model(Record):
    """A pydantic model."""

    def __init__(self, codec: Shapes, cls: type, marks: Iterable[Any]) -> None:
        super().__init__(codec, cls, [Aliases(_alias_generator(cls) or str)])
        self._is_in_model = any(isinstance(mark, Aliases) for mark in marks)

    def declared(self) -> Iterable[tuple[str, str, Any, Callable[[], Any] | None]]:
        if not self.cls.__pydantic_complete__:
            self.cls.model_rebuild(raise_errors=False)
        for name, info in self.cls.model_fields.items():
            hint = typing.Annotated[info.annotation, *info.metadata] if info.metadata else info.annotation
            default = None if info.is_required() else functools.partial(_default, info)
            yield name, info.serialization_alias or name, hint, default

    def dump(self, value: Any) -> AttributeValue:
        if not isinstance(value, self.cls):
            return self.codec.value(value)
        if type(value) is not self.cls and _origin(type(value)) is not _origin(self.cls):
            self.report_subclass(value)
            if not self._is_in_model:  # inside a model, pydantic stores only the declared fields
                return self.codec.value(value)
        item = self.dump_fields(value)
        return item["root"] if self._is_root else {"M": item}

    def load(self, stored: Mapping[str, Any]) -> Any:
        return self.load_fields({"root": stored}) if self._is_root else super().load(stored)

    def child(self, step: str | int) -> Any:
        return self.fields["root"].shape.child(step) if self._is_root else super().child(step)

    def dump_fields(self, value: Any) -> dict[str, AttributeValue]:
        own = {} if self._decorators.model_serializers else self._own_fields
        item: dict[str, AttributeValue] = {}
        rest = self._model_dump(value, "python", exclude=set(own)) if self._needs_pydantic(value) else {}
        for name, field in own.items():
            self._dump_leniently(value, field, getattr(value, name), item)
        for attribute, each in rest.items():
            if attribute in self.by_attribute:
                self._dump_leniently(value, self.by_attribute[attribute], each, item)
            elif not _is_empty_set(each) and attribute not in self._not_stored:
                item |= self.codec.value({attribute: _without_empty_sets(each)})["M"]
        return item

    def load_fields(self, item: StoredItem) -> Any:
        if self._raw_names:
            with contextlib.suppress(Exception):  # the second attempt raises it, unless that succeeds
                return self._validate(item, self._raw_names)
        try:
            return self._validate(item, frozenset())
        except ValueError as error:
            raise CannotLoad(str(error)) from error

    @functools.cached_property
    def _is_root(self) -> bool:
        return bool(self.cls.__pydantic_root_model__)

    @property
    def _decorators(self) -> Any:
        return self.cls.__pydantic_decorators__

    @functools.cached_property
    def _not_stored(self) -> Set[str]:
        fields = self.cls.model_fields
        return {fields[name].serialization_alias or name for name in fields.keys() - self.fields.keys()}

    @functools.cached_property
    def _own_fields(self) -> Mapping[str, Field]:
        """The fields that are written without pydantic."""
        serialized = {
            name for each in self._decorators.field_serializers.values() for name in each.info.fields
        }
        infos = self.cls.model_fields
        return {
            name: field
            for name, field in self.fields.items()
            if not ({name, "*"} & serialized or _has_schema(field.hint))
            and not (infos[name].exclude or getattr(infos[name], "exclude_if", None))
        }

    @functools.cached_property
    def _raw_names(self) -> Set[str]:
        """The fields whose validators may expect the stored form."""
        decorators = self._decorators
        early = [each.info for each in decorators.field_validators.values() if each.info.mode != "after"]
        names = {name for info in early for name in info.fields}
        names.update(name for each in decorators.validators.values() for name in each.info.fields)
        whole = [*decorators.model_validators.values(), *decorators.root_validators.values()]
        is_whole = "*" in names or any(each.info.mode != "after" for each in whole)
        return {
            name
            for name, field in self.fields.items()
            if (is_whole or name in names or name not in self._own_fields)
            and not any(
                mark is EpochSeconds or isinstance(mark, Converter) for mark in hints.metadata(field.hint)
            )
        }

    @functools.cached_property
    def _keys(self) -> Mapping[str, str | None]:
        """The key under which pydantic expects each field, or None if its alias is a path."""
        by_alias = self.cls.model_config.get("validate_by_alias", True)
        keys = {}
        for name, info in self.cls.model_fields.items():
            alias = (info.validation_alias if by_alias else None) or name
            keys[name] = next(
                (each for each in getattr(alias, "choices", [alias]) if isinstance(each, str)), None
            )
        return keys

    @functools.cached_property
    def _computed(self) -> Set[str]:
        return {info.alias or name for name, info in self.cls.model_computed_fields.items()}

    @functools.cached_property
    def _needs_names(self) -> bool:
        """Whether pydantic must accept names in place of aliases: for an alias that is a path, or in a `TypedDict`."""
        parts = [part for field in self.fields.values() for part in _parts(field.hint, set())]
        has_typed_dict = any(hasattr(part, "__required_keys__") for part in parts)
        return None in self._keys.values() or (has_typed_dict and _alias_generator(self.cls) is not None)

    def _needs_pydantic(self, value: Any) -> bool:
        has_more = value.__pydantic_extra__ or self._computed or self._decorators.model_serializers
        return bool(has_more) or len(self._own_fields) < len(self.fields)

    def _model_dump(self, value: Any, mode: str, **which: Any) -> dict[str, Any]:
        if self._is_root:
            return {"root": value.model_dump(mode=mode, by_alias=True)}
        if type(value) is self.cls:
            return dict(value.model_dump(mode=mode, by_alias=True, **which))
        return dict(self.cls.__pydantic_serializer__.to_python(value, mode=mode, by_alias=True, **which))

    def _dump_leniently(self, model: Any, field: Field, value: Any, item: dict[str, AttributeValue]) -> None:
        """Dump a field. pydantic's JSON form stands in for a type such as `HttpUrl`, if that form is read back equal."""
        if self._is_root and _is_empty_set(value):
            item["root"] = field.shape.dump(value)
            return
        try:
            self.dump_field(field, value, item)
        except NotAnAttribute:
            if (pruned := _without_empty_sets(value)) != value:
                self.dump_field(field, pruned, item)
                losses.report(f"{self.name}.{field.name}: an empty set without an annotation is left out.")
                return
            with contextlib.suppress(ValueError, KeyError):
                text = self._model_dump(model, "json", include={field.name})[field.attribute]
                if _has_schema(field.hint) and self._adapter(field.name).validate_python(text) == value:
                    item[field.attribute] = self.codec.value(text)
                    return
            raise

    def _adapter(self, name: str) -> Any:
        if name not in self._adapters:
            self._adapters[name] = sys.modules["pydantic"].TypeAdapter(self.fields[name].hint)
        return self._adapters[name]

    @functools.cached_property
    def _adapters(self) -> dict[str, Any]:
        return {}

    def _validate(self, item: StoredItem, raw: Set[str]) -> Any:
        given = {
            attribute: from_attribute(stored)
            for attribute, stored in item.items()
            if attribute not in self.by_attribute and attribute not in self._computed
        }
        for name, field in self.fields.items():
            key, stored = self._keys[name] or name, item.get(field.attribute)
            if stored is None:
                if field.absent is not None and key not in given and name not in given:
                    given[key] = field.absent()
                continue
            try:
                given[key] = from_attribute(stored) if name in raw else field.shape.load(stored)
            except CannotLoad:  # pydantic may accept more, and otherwise names the field
                given[key] = from_attribute(stored)
        options = {"by_name": True} if self._needs_names else {}
        return self.cls.model_validate(given["root"] if self._is_root else given, **options)


def _origin(cls: Any) -> Any:
    return cls.__pydantic_generic_metadata__["origin"] or cls


def _default(info: Any) -> Any:
    try:
        return info.get_default(call_default_factory=True)
    except (TypeError, ValueError):  # the factory takes the other fields
        return MISSING


def _has_schema(hint: Any) -> bool:
    """Return whether a part of an annotation tells pydantic how to convert it."""
    signs = (
        "__get_pydantic_core_schema__",
        "__pydantic_config__",
        "__pydantic_fields__",
        "serialization_alias",
    )
    return any(
        type(part).__name__ != "AfterValidator" and any(getattr(part, sign, None) for sign in signs)
        for part in _parts(hint, set())
    )


def _parts(hint: Any, seen: set[type]) -> Iterator[Any]:
    """Iterate over the classes and metadata in an annotation. A nested model has its own shape, and is skipped."""
    part = typing.get_origin(hint) or hint
    inner = list(typing.get_args(hint))
    if isinstance(part, type):
        if is_model(part):
            return
        has_fields = any(
            hasattr(part, sign) for sign in ("__dataclass_fields__", "__required_keys__", "_fields")
        )
        if has_fields and part not in seen:
            seen.add(part)
            inner += hints.class_hints(part).values()
            inner += [each.default for each in getattr(part, "__dataclass_fields__", {}).values()]
    yield part
    for each in inner:
        yield from _parts(each, seen)


def _is_empty_set(value: Any) -> bool:
    return isinstance(value, Set) and not value


def _without_empty_sets(value: Any) -> Any:
    if isinstance(value, dict):
        return {name: _without_empty_sets(each) for name, each in value.items() if not _is_empty_set(each)}
    return [_without_empty_sets(each) for each in value] if isinstance(value, list) else value
