"""Senses the database drivers that do not use Python's sockets.

A driver with a layer of Python is patched. The classes of a driver in C cannot be patched, so a profile function
(`sys.setprofile`) sees their calls. That slows Python down, so it is only set while such a driver may be used.

SQLite is a special case. A database in memory or in a temporary folder is the test's *own*, and using it is no side effect.
Chaos must still learn of it during repeats, because it has locks that may prevent a race.

Python calls a profile function with the event `c_call` just before each function in C. `_profile` then recognizes a
driver's function by its package and its name. Two audit events tell the path of each SQLite connection.
"""

import functools
import sys
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from os import fsdecode
from types import FrameType
from typing import Any, Final
from urllib.parse import parse_qs, unquote, urlsplit

from trinamo.testing.side_effects.contacts import (
    Contact,
    ContactReach,
    before_library_call,
    on_audit_event,
    sense,
)
from trinamo.testing.side_effects.files import Files, shown
from trinamo.testing.side_effects.origins import is_housekeeping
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
        """What `profiling` has asked for: `OUTSIDE`, or `TEST` to include the test's own databases. None outside that block."""
        self.profile = self._profile
        """One bound method for all uses, so that `is` recognizes it."""

    def install(self) -> None:
        # This sets the profile function in the thread that connects.
        before_library_call("psycopg2:connect", lambda *_: self._begin_if_needed())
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

    def profile_new_threads(self) -> None:
        """From now on, see the drivers in C in each thread that starts, if such a driver is in use."""
        self._is_needed |= any(each in sys.modules for each in _IN_C)
        self._begin_if_needed()

    @contextmanager
    def profiling_new_threads(self) -> Iterator[None]:
        """See the drivers in C in the threads that start in the block. Later threads are not slowed down."""
        was_needed, of_threads, of_this_thread = self._is_needed, threading.getprofile(), sys.getprofile()
        self.profile_new_threads()
        try:
            yield
        finally:
            self._is_needed = was_needed
            threading.setprofile(of_threads)
            if of_this_thread is None:
                sys.setprofile(None)

    @contextmanager
    def profiling(self, *, senses_locks: bool) -> Iterator[None]:
        """See the drivers in C, in this thread and in new ones. With `senses_locks`, also the test's own SQLite databases."""
        previous, self._senses = self._senses, ContactReach.TEST if senses_locks else ContactReach.OUTSIDE
        earlier_profiler = sys.getprofile()
        if senses_locks and earlier_profiler is not self.profile:
            sys.setprofile(None)  # a thread has only one profile function, and a hidden run needs ours
        self._begin_if_needed()
        try:
            yield
        finally:
            self._senses = previous
            if earlier_profiler is not self.profile and (senses_locks or sys.getprofile() is self.profile):
                sys.setprofile(None)
                # Put back the user's profiler, if any. That of cProfile is no function, and is set by its method `enable`.
                getattr(earlier_profiler, "enable", lambda: sys.setprofile(earlier_profiler))()

    def _begin_if_needed(self) -> None:
        """Set the profile function if a driver needs it, unless another profiler is active.

        The main thread gets it only within `profiling`. Other threads always get it, because a worker may have started long before
        the test.
        """
        senses_own_databases = self._senses is ContactReach.TEST and bool(self._connections)
        if not (self._is_needed or senses_own_databases):
            return
        if threading.getprofile() is None:
            threading.setprofile(self._begin_thread)
        is_main = threading.current_thread() is threading.main_thread()
        if sys.getprofile() is None and (self._senses is not None or not is_main):
            sys.setprofile(self.profile)

    def _begin_thread(self, frame: FrameType, event: str, argument: Any) -> None:
        """The first profile function of a new thread. It installs the real one, except in Trinamo's own threads."""
        is_cluster = threading.current_thread().name in ("trinamo", "trinamo-progress")
        sys.setprofile(None if is_cluster else self.profile)

    def _on_import(self, module: str, *_: Any) -> None:
        if module.partition(".")[0] in _IN_C:
            self._is_needed = True
            self._begin_if_needed()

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
            self._begin_if_needed()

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

    def _profile(self, frame: FrameType, event: str, function: Any) -> None:
        __tracebackhide__ = True
        if event == "c_call" and function.__name__.startswith(_COMMANDS) and (contact := self._of(function)):
            try:
                sense(lambda: contact)
            except BaseException:
                self._resume_after_error(frame)
                raise

    def _of(self, function: Any) -> Contact | None:
        """Return the contact that a call of a function in C makes, or None if it reaches no database."""
        owner = function.__self__
        kind: Any = type(owner)
        driver = _driver_of(kind, function.__module__)
        if driver != "sqlite3":
            return Contact(f"uses {driver.lstrip('_')}", may_lock=True) if driver else None
        is_command = function.__name__.startswith(_SQLITE_COMMANDS)
        # The owner of the method is a connection, or a cursor, which has its `connection`.
        return self._connections.get(id(getattr(owner, "connection", owner))) if is_command else None

    def _resume_after_error(self, frame: FrameType) -> None:
        """Set the profile function again at the next line, through a trace function that runs once.

        Python removes a profile function that raises. Without it, a `finally` block could reach the database.
        """
        previous, of_frame = sys.gettrace(), frame.f_trace

        def resume(*_: Any) -> None:
            sys.setprofile(self.profile)
            sys.settrace(previous)
            frame.f_trace = of_frame

        frame.f_trace = resume
        sys.settrace(resume)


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
