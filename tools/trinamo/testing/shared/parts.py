"""The terms of `scopes` and `views`: a scope writes parts, and a view is the list of parts that a scope sees."""

from enum import Enum, IntEnum, auto
from typing import Final, NamedTuple

import attrs

from trinamo.testing.shared.options import Kind, Options


class Role(Enum):
    RUN = auto()
    SHARING = auto()
    """`dynamodb_session`, `dynamodb_module`, `dynamodb_class`, or the setup of a class that `mock_dynamodb` decorates."""
    FIXTURE = auto()
    FOREIGN = auto()
    """A fixture that also serves tests which do not use Trinamo."""
    TEST = auto()
    MOCK = auto()
    MOTO = auto()


BLOCKS: Final = (Role.TEST, Role.MOCK)
PROJECT_FIXTURES: Final = (Role.FIXTURE, Role.FOREIGN)


class Width(IntEnum):
    """How long a scope can live. These are the scopes of pytest's fixtures."""

    FUNCTION = auto()
    CLASS = auto()
    MODULE = auto()
    PACKAGE = auto()
    SESSION = auto()


class Viewer(NamedTuple):
    """How a scope sees the writes of tests. With neither `is_fresh` nor `sharing`, it sees those of tests without Trinamo."""

    is_fresh: bool
    sharing: "Scope | None" = None


FRESH: Final = Viewer(is_fresh=True)
OTHER: Final = Viewer(is_fresh=False)


@attrs.define(eq=False)
class Scope:
    """`name` is that of a fixture. `options` name its tables, and the kind of cluster that it needs."""

    role: Role
    name: str = ""
    options: Options = attrs.Factory(lambda: Options("the test"))
    width: Width = Width.CLASS
    """A mock gets the width of the fixture that starts it."""
    prepares_data: bool = False
    """Whether a fixture is meant for Trinamo's tables, so that it also owns what it writes under moto's mock."""
    number: int = 0
    is_sealed: bool = False
    """Of a sharing fixture: whether blocks no longer see what its tests write."""
    has_sent: bool = False
    creates_table_of_run: bool = False
    fixtures: set[str] = attrs.Factory(set)
    """The fixtures whose data it has asked for."""
    viewer: Viewer = FRESH


class Audience(Enum):
    """Who sees a part, besides its writer."""

    EVERYONE = auto()
    SHARING_TESTS = auto()
    OTHER_TESTS = auto()


class Writer(NamedTuple):
    """Its writes end with its owner. If it has a `moto`, they also end with that scope."""

    owner: Scope
    audience: Audience = Audience.EVERYONE
    moto: Scope | None = None

    def ends_with(self, scope: Scope) -> bool:
        return scope is self.owner or scope is self.moto


class Part(NamedTuple):
    """What a writer has written, or else the `tables` that its scope has declared."""

    number: int
    writer: Writer
    kind: Kind
    tables: Options | None = None
    began: int = 0
    """When its writes began, in the numbers of scopes. Its own `number` is from the time when they ended."""

    @property
    def owner(self) -> Scope:
        return self.writer.owner


class View(NamedTuple):
    parts: tuple[Part, ...]
    writer: Writer
    kind: Kind
