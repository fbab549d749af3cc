"""Lets repeats use Django's test database, and undoes their changes to it, to local caches and to the test's outbox.

Django gives each thread its own connection, which would be outside the test's transaction. So a repeat gets a copy of the test's
connection object, with the same driver connection. The two callers of a race see each other's rows, as two processes would.
"""

import copy
import sys
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing, contextmanager
from types import MethodType
from typing import Any, Final

from trinamo.bugs.chaos.records.reasons import Reason
from trinamo.testing.callers.context import current_caller
from trinamo.testing.patches.interpreter import Function, Patches
from trinamo.testing.patches.sensing import unsensed
from trinamo.testing.patches.web_frameworks import is_in_application_transaction
from trinamo.testing.side_effects.objects import Snapshot

_SAVEPOINT: Final = "SAVEPOINT trinamo_chaos"
_VENDORS: Final = ("sqlite", "postgresql", "mysql")  # they have the same SQL for savepoints


class DjangoState:
    """The state of Django at the entry of a call. Create it in the call's thread. It is empty without Django."""

    def __init__(self) -> None:
        is_used = "django.test" in sys.modules and sys.modules["django.conf"].settings.configured is True
        connections = sys.modules["django.db"].connections.all() if is_used else []
        self._databases = [_TestDatabase(each) for each in connections if _can_be_restored(each)]
        self._objects = Snapshot(_outbox_and_caches() if is_used else [])

    @contextmanager
    def connected(self, caller: Any) -> Iterator[None]:
        """Connect the thread of a `RepeatCaller` to the test's databases."""
        with ExitStack() as stack:
            for database in self._databases:
                stack.enter_context(database.connected(caller))
            yield

    def restore(self) -> None:
        self._objects.restore()
        for database in self._databases:
            database.restore()

    def close(self) -> None:
        while self._databases:
            self._databases.pop().close()


def spare_test_clients(patches: Patches) -> None:
    """Hide the errors of repeats from Django's test clients, which would raise them in the test.

    If the entry is a middleware, Django catches the error of a repeated view, and signals it to the client.
    """

    def store(original: Function, client: Any, **named: Any) -> None:
        if current_caller.get() is None:
            original(client, **named)

    for name in "Client", "AsyncClient":
        client_class = getattr(sys.modules.get("django.test.client"), name, None)
        if hasattr(client_class, "store_exc_info"):
            patches.wrap(client_class, "store_exc_info", store)


class _TestDatabase:
    """One database, which is saved just before the first statement of a run.

    If the test runs in a transaction, a savepoint saves it. Otherwise it is an SQLite database in memory, and is copied.
    """

    def __init__(self, connection: Any) -> None:
        self._connection = connection
        self._driver = connection.connection
        self._is_saved = False
        self._backup: Any = None
        self._lock_holder: Any = None
        """The connection of the caller that has run a statement in a transaction of the application."""
        # Without this, Django rejects the use of a connection in another thread.
        connection.inc_thread_sharing()

    @contextmanager
    def connected(self, caller: Any) -> Iterator[None]:
        """Give this thread its own copy of the connection object. Its statements pass through `execute` below."""
        connection = _copy_of(self._connection)

        def execute(proceed: Callable[..., Any], sql: Any, *arguments: Any) -> Any:
            # One driver connection cannot block itself. In production, this caller might wait for the other's row locks.
            other_may_hold_locks = self._lock_holder not in (None, connection)
            if other_may_hold_locks and is_in_application_transaction(self._lock_holder):
                # That wait cannot be imitated, so the repeat ends without a result.
                caller.abandoned = caller.abandoned or Reason.BLOCKED
            caller.stop_if_abandoned()
            self._save()
            may_lock = str(sql).startswith("BEGIN") or is_in_application_transaction(connection)
            self._lock_holder = connection if may_lock else None
            return proceed(sql, *arguments)

        connection.execute_wrappers.append(execute)
        sys.modules["django.db"].connections[connection.alias] = connection
        try:
            yield
        finally:
            if self._lock_holder is connection:
                self._lock_holder = None

    def _save(self) -> None:
        """Save the database before the first statement of a run. A copy is made once, and serves all runs. `unsensed` keeps
        our own statements from counting as side effects."""
        if self._is_saved:
            return
        with unsensed():
            if self._connection.in_atomic_block:
                self._execute(_SAVEPOINT)
            elif self._backup is None:
                import sqlite3  # some builds of Python lack it

                self._backup = sqlite3.connect(":memory:", check_same_thread=False)
                self._driver.backup(self._backup)
        self._is_saved = True

    def restore(self) -> None:
        if not self._is_saved:
            return
        self._is_saved, self._lock_holder = False, None
        with unsensed():
            if self._backup is None:
                self._execute(f"ROLLBACK TO {_SAVEPOINT}")
                self._execute(f"RELEASE {_SAVEPOINT}")
            else:
                self._driver.rollback()  # an abandoned caller may have left its transaction open
                self._backup.backup(self._driver)

    def close(self) -> None:
        self._connection.dec_thread_sharing()
        if self._backup is not None:
            self._backup.close()

    def _execute(self, statement: str) -> None:
        with closing(self._driver.cursor()) as cursor:
            cursor.execute(statement)


def _can_be_restored(connection: Any) -> bool:
    """Whether a connection is open, and has either a transaction for a savepoint or a database in memory."""
    if connection.vendor not in _VENDORS or connection.connection is None:
        return False
    is_in_memory = connection.vendor == "sqlite" and connection.is_in_memory_db()
    return bool(connection.in_atomic_block or is_in_memory)


def _copy_of(connection: Any) -> Any:
    """Return a connection object with its own atomic blocks, commit hooks and query log."""
    duplicate = copy.copy(connection)
    for name, value in vars(connection).items():
        if isinstance(value, list | deque):
            setattr(duplicate, name, value.copy())
        # Django's `SimpleTestCase` leaves bound methods in the instance. They must be bound to the copy.
        elif isinstance(value, MethodType) and value.__self__ is connection:
            setattr(duplicate, name, MethodType(value.__func__, duplicate))
    duplicate.close = lambda: None  # the test still needs the driver's connection
    return duplicate


def _outbox_and_caches() -> Iterator[Any]:
    """Yield the list of mails that Django's test backend has collected, and the dicts of its caches in local memory."""
    yield getattr(sys.modules.get("django.core.mail"), "outbox", [])
    if (module := sys.modules.get("django.core.cache")) is not None:
        for alias, options in sys.modules["django.conf"].settings.CACHES.items():
            if options.get("BACKEND", "").endswith(".LocMemCache"):
                yield from (each for each in vars(module.caches[alias]).values() if isinstance(each, dict))
