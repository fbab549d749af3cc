"""What a request knows about the class of its items. Pure."""

from collections.abc import Collection, Sequence
from typing import Any, Literal

import attrs

ClassCode = Literal["on", "off", "put"]
"""Whether a class's validators and serializers convert a request's values. With "put", the request stores that class."""


@attrs.frozen
class Subject:
    """The class of a request's items, and what else the request knows about them."""

    of: Any
    """The class or union. A value is converted as the field at its path is."""
    code: ClassCode = "on"
    keys: Collection[str | int] = ()
    """The attributes of the key, or of an entity's templates and tag. None of them is taken for a name in Python."""
    is_entity: bool = False
    stores_any: bool = False
    """Whether an entity's items may have any attribute."""
    witnesses: Sequence[str] = ()
    """Each item of the class has one of these attributes, and a missing item has none."""
    is_old: bool = False
    """Whether the class describes the item before an update, so that it rejects no new value."""
    is_projected: bool = False
    """Whether the items come from an index that lacks attributes. A filter must not name those."""
