"""Senses the database drivers that do not use Python's sockets.

A driver with a layer of Python is patched. The classes of a driver in C cannot be patched, so `sys.monitoring`
reports every call. That slows Python down, so it is only on while such a driver may be used.

SQLite is a special case. A database in memory or in a temporary folder is the test's *own*, and using it is no side effect.
Chaos must still learn of it during repeats, because it has locks that may prevent a race.

`_on_call` recognizes a driver's function by its package and its name. Two audit events tell the path of each SQLite connection.
"""

import functools
import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from os import fsdecode
from types import BuiltinFunctionType, CodeType, MethodDescriptorType
from typing import Any, Final
from urllib.parse import parse_qs, unquote, urlsplit

from trinamo.testing.patches.monitoring import set_callback
from trinamo.testing.side_effects.contacts import (
    Contact,
    ContactReach,
    before_library_call,
    listeners,
    on_audit_event,
    sense,
)
from trinamo.testing.side_effects.files import Files, shown
from trinamo.testing.side_effects.origins import is_housekeeping, is_tool
from trinamo.testing.side_effects.paths import realpath

CONNECTIONS_MAX: Final = 10_000

_PATCHED: Final = (
    "psycopg:connect",
    "psycopg:Connection.connect,wait",
    "psycopg:AsyncConnection.connect,wait",
    "asyncpg.connection:Connection._check_open",
    "duckdb:connect,execute,executemany,sql,query",
    "duckdb:DuckDBPyConnection.execute,executemany,sql,query,append,commit",
    "oracledb:Cursor.execute,executemany,callproc",
    "cassandra.connection:Connection.send_msg",
    "grpc._channel:_UnaryUnaryMultiCallable.__call__,with_call,future",
    "grpc._channel:_UnaryStreamMultiCallable.__call__",
    "grpc._channel:_StreamUnaryMultiCallable.__call__,with_call,future",
    "grpc._channel:_StreamStreamMultiCallable.__call__",
    "grpc.aio._channel:UnaryUnaryMultiCallable.__call__",
    "kafka.producer.kafka:KafkaProducer.send",
    "zmq.sugar.socket:Socket.send",
    "curl_cffi.curl:Curl.perform",
)
"""The functions through which drivers with a layer of Python reach their servers, as `module:Class.first,second`."""
_IN_C: Final = frozenset(
    {"psycopg2", "MySQLdb", "mariadb", "_mysql_connector", "pyodbc", "apsw", "lmdb", "_dbm", "_gdbm", "confluent_kafka", "cimpl", "_pylibmc", "pycurl"}
)  # fmt: skip
"""The packages of the drivers in C, apart from sqlite3."""
_COMMANDS: Final = (
    *("execute", "commit", "connect", "_connect", "query", "cmd_query", "sql", "copy_", "callproc", "blobopen", "backup"),
    *("begin", "open", "produce", "perform", "set", "add", "incr", "decr", "delete", "put"),
)  # fmt: skip
"""A function of such a driver reaches the database if its name begins with one of these."""
_SQLITE_COMMANDS: Final = ("execute", "commit", "blobopen", "backup")
_FUNCTIONS_IN_C: Final = (BuiltinFunctionType, MethodDescriptorType)
_OWN_DATABASE: Final = Contact("uses a database of the test", ContactReach.TEST, may_lock=True)


class Drivers:
    """The sensor of database drivers."""

    def __init__(self, files: Files) -> None:
        self._files = files
        self._connecting = threading.local()
        """The contact of the SQLite connection that this thread opens. One audit event has its path, and the next its object."""
        self._connections: dict[int, Contact] = {}
        """The contact of each SQLite connection, by `id`. A connection does not tell its path, and allows no weak references."""
        self._is_needed = False
        """Whether a driver in C has been imported, or an SQLite database outside the test has been opened."""
        self._senses: ContactReach | None = None
        """`OUTSIDE`, or `TEST` to include the test's own databases. None before the first test, so that imports stay fast."""

    def install(self) -> None:
        on_audit_event("import", self._on_import)
        on_audit_event("sqlite3.connect", self._on_connect)
        on_audit_event("sqlite3.connect/handle", self._on_connected)
        for path in _PATCHED:
            contact = Contact(f"uses {path.partition(':')[0].partition('.')[0]}", may_lock=True)
            before_library_call(path, lambda *_, contact=contact: contact)
        # aiosqlite runs SQLite in a thread of its own, whose stack shows no caller. `_execute` hands each command to that
        # thread, and `_connection` is the connection of sqlite3.
        before_library_call(
            "aiosqlite.core:Connection._execute",
            lambda wrapper, *_: self._connections.get(id(wrapper._connection)),
        )
        # A session only collects these changes. A later commit would store those of all repeats.
        before_library_call("sqlalchemy.orm.session:Session.add,delete,merge", self._on_session)

    @contextmanager
    def sensing(self, *, senses_locks: bool) -> Iterator[None]:
        """See the drivers in C from now on. With `senses_locks`, also see the test's own SQLite databases in the block."""
        previous, self._senses = self._senses, ContactReach.TEST if senses_locks else ContactReach.OUTSIDE
        self._is_needed |= any(each in sys.modules for each in _IN_C)
        self._switch()
        try:
            yield
        finally:
            self._senses = previous or ContactReach.OUTSIDE  # a thread may outlive its test
            self._switch()

    @contextmanager
    def sensing_temporarily(self) -> Iterator[None]:
        """See the drivers in C in the block. Later code is not slowed down."""
        before = self._is_needed, self._senses
        try:
            with self.sensing(senses_locks=self._senses is ContactReach.TEST):
                yield
        finally:
            self._is_needed, self._senses = before
            self._switch()

    def _switch(self) -> None:
        """Turn the reports of calls on if a driver needs them, and otherwise off."""
        senses_own_databases = self._senses is ContactReach.TEST and self._connections
        is_on = listeners and self._senses is not None and (self._is_needed or senses_own_databases)
        set_callback(sys.monitoring.events.CALL, self._on_call if is_on else None)

    def _on_import(self, module: str, *_: Any) -> None:
        if module.partition(".")[0] in _IN_C:
            self._is_needed = True
            self._switch()

    def _on_connect(self, database: Any) -> Contact | None:
        """Judge the path of a new SQLite connection, and keep its contact for `_on_connected`."""
        path = _path_of(fsdecode(database))
        is_own = path is None or self._files.is_temporary(path)
        if path is not None and not is_own:
            # This sensor sees the database's use, so changes to its file must not count again as writes of native code.
            self._files.add_known_writer(path)
        contact = (
            _OWN_DATABASE if is_own else Contact(f"uses the database {shown(path or '')}", may_lock=True)
        )
        self._connecting.contact = None if is_housekeeping() else contact
        return contact

    def _on_connected(self, connection: Any) -> None:
        """Remember the contact of a new SQLite connection. At the bound, forget one of the test's own databases first."""
        self._connections.pop(id(connection), None)
        if (contact := vars(self._connecting).pop("contact", None)) is not None:
            self._connections[id(connection)] = contact
            self._is_needed |= contact.reach is ContactReach.OUTSIDE
            if len(self._connections) > CONNECTIONS_MAX:
                own_databases = (key for key, each in self._connections.items() if each is _OWN_DATABASE)
                del self._connections[next(own_databases, next(iter(self._connections)))]
            self._switch()

    def _on_session(self, session: Any, *_: Any) -> Contact | None:
        """Return the contact for a change to a session of SQLAlchemy."""
        try:
            url = session.get_bind().engine.url
        except Exception:  # noqa: BLE001  # it has several databases, or none yet
            url = None
        if url is not None and url.get_backend_name() == "sqlite":
            path = _path_of(url.database or "")
            if path is None or self._files.is_temporary(path):
                return _OWN_DATABASE
        return Contact("changes a session of SQLAlchemy", may_lock=True)

    def _on_call(
        self,
        _code: CodeType,
        _offset: int,
        function: Any,
        first: Any,
        is_finalizing: Callable[[], bool] = sys.is_finalizing,
    ) -> object:
        """Runs before each call in any thread. `first` is its first argument."""
        __tracebackhide__ = True
        if is_finalizing():  # Python is clearing the globals of modules, also of this one
            return None
        if is_tool(str(sys._getframe(1).f_globals.get("__name__"))):
            return sys.monitoring.DISABLE  # the cluster's code keeps its speed
        kind = type(function)  # `isinstance` would evaluate a lazy proxy
        if not listeners:
            self._switch()
        elif issubclass(kind, _FUNCTIONS_IN_C) and function.__name__.startswith(_COMMANDS):
            owner = first if kind is MethodDescriptorType else function.__self__
            if contact := self._of(function, owner):
                sense(lambda: contact)
        return None

    def _of(self, function: Any, owner: Any) -> Contact | None:
        """Return the contact that a call of a function in C makes, or None if it reaches no database."""
        kind: Any = type(owner)
        driver = _driver_of(kind, getattr(function, "__module__", None))
        if driver != "sqlite3":
            return Contact(f"uses {driver.lstrip('_')}", may_lock=True) if driver else None
        is_command = function.__name__.startswith(_SQLITE_COMMANDS)
        # The owner of the method is a connection, or a cursor, which has its `connection`.
        return self._connections.get(id(getattr(owner, "connection", owner))) if is_command else None


@functools.lru_cache(1_000)
def _driver_of(kind: type, module: str | None) -> str:
    """Return the driver that a method of a class or a function of a module belongs to, or ""."""
    packages = (str(each).partition(".")[0] for each in (module, *(base.__module__ for base in kind.__mro__)))
    return next((each for each in packages if each in _IN_C or each == "sqlite3"), "")


def _path_of(database: str) -> str | None:
    """Return the real path of an SQLite database. None if it is in memory."""
    if database.startswith("file:"):
        uri = urlsplit(database)
        database = "" if parse_qs(uri.query).get("mode") == ["memory"] else unquote(uri.path)
    return None if database in ("", ":memory:") else realpath(database)
