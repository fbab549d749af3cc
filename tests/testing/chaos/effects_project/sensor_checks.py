"""What each sensor sees, and what it must not see. The sensors stay in a process, so pytest runs this file in one of its own."""

import asyncio
import fcntl
import importlib
import inspect
import logging
import multiprocessing
import multiprocessing.pool
import os
import pickle
import shutil
import socket
import sqlite3
import subprocess
import tempfile
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from pathlib import Path
from unittest import mock

import pytest

from trinamo.testing.callers.context import other_aws_operation
from trinamo.testing.side_effects import contacts
from trinamo.testing.side_effects.watch import Stops, Watch

KEPT = Path("kept/file")


@pytest.fixture(scope="module", autouse=True)
def outside():
    KEPT.parent.mkdir()
    KEPT.write_text("the user's")
    with closing(sqlite3.connect("kept/dev.db")) as database:
        database.execute("create table users (id)")


@pytest.fixture
def watching(request):
    return request.config.pluginmanager.get_plugin("trinamo-side-effects").watching


def state():
    files = Path("kept").rglob("*")
    return {each: (each.read_bytes(), each.stat().st_mode, each.stat().st_mtime_ns) for each in files}


def through_a_link(folder):
    (folder / "link").symlink_to(KEPT.resolve())
    (folder / "link").write_text("lost")


def relative_to_a_descriptor(_):
    descriptor = os.open("kept", os.O_RDONLY)
    try:
        os.remove("file", dir_fd=descriptor)
    finally:
        os.close(descriptor)


STOPPED = {
    "writes to kept/file": [
        lambda _: os.open(KEPT, os.O_RDWR),
        lambda folder: shutil.copy(__file__, KEPT),
        lambda folder: os.replace(shutil.copy(__file__, folder), KEPT),
        through_a_link,
    ],
    "deletes kept/file": [
        lambda _: mock.Mock(wraps=os.remove)(KEPT),
        relative_to_a_descriptor,
    ],
    "deletes kept": [lambda _: shutil.rmtree("kept", ignore_errors=True)],
    "moves kept/file": [lambda folder: KEPT.rename(folder / "file")],
    "changes kept/file": [lambda _: KEPT.chmod(0o600), lambda _: os.utime(KEPT, (0, 0))],
    "creates kept/": [lambda _: os.makedirs("kept/a/b"), lambda _: tempfile.mkdtemp(dir="kept")],
    "uses the database kept/dev.db": [
        lambda _: sqlite3.connect("kept/dev.db"),
        lambda _: sqlite3.connect("file:kept/dev.db?mode=rw", uri=True),
    ],
    "starts a shell": [lambda _: os.system(f"rm {KEPT}")],
    "starts a process": [
        lambda _: multiprocessing.get_context("spawn").Process(target=os.remove, args=[KEPT]).start()
    ],
    "sends signal 9": [lambda _: os.kill(os.getpid(), 9)],
    "ends the process": [lambda _: os._exit(0)],
}


@pytest.mark.parametrize(("text", "act"), [(text, act) for text, acts in STOPPED.items() for act in acts])
def test_an_effect_is_stopped_before_it_happens(watching, tmp_path, text, act):
    before = state()
    with watching(Watch(stops=Stops.ALL_EFFECTS)) as watch, pytest.raises(pytest.fail.Exception):
        act(tmp_path)
    assert watch.effects[0].text.startswith(text)
    assert state() == before


def test_an_effect_in_a_pool_is_stopped(watching):
    Path("cleaner.py").write_text(
        "import os\ndef clean(pool, path): return pool.submit(os.remove, path).exception()"
    )
    with watching(Watch(stops=Stops.FLUSHES)), ThreadPoolExecutor(1) as pool:
        assert isinstance(importlib.import_module("cleaner").clean(pool, KEPT), PermissionError)
    assert KEPT.exists()


def test_an_open_connection_stays_guarded_after_the_first_stop(watching):
    with closing(sqlite3.connect("kept/dev.db", isolation_level=None)) as database:
        with watching(Watch(stops=Stops.ALL_EFFECTS)):
            for target in database, database.cursor(), database:
                with suppress(pytest.fail.Exception):
                    target.execute("insert into users values (1)")
        assert database.execute("select * from users").fetchall() == []


@pytest.mark.parametrize(("mode", "buffering"), [("a", -1), ("ab", -1), ("ab", 0), ("r+b", -1)])
def test_an_open_file_is_guarded(watching, mode, buffering):
    before = KEPT.read_bytes()
    with (
        KEPT.open(mode, buffering) as file,
        watching(Watch(stops=Stops.ALL_EFFECTS)),
        pytest.raises(pytest.fail.Exception),
    ):
        file.writelines([b"lost" if "b" in mode else "lost"])
    assert KEPT.read_bytes() == before


def test_a_lookup_of_another_host_is_stopped(watching):
    with watching(Watch(stops=Stops.ALL_EFFECTS)):
        contacts._audit("socket.getaddrinfo", ("localhost", 80, 0, 0, 0))  # only the event: nothing is sent
        with pytest.raises(pytest.fail.Exception, match=r"connects to mail\.invalid:80"):
            contacts._audit("socket.getaddrinfo", (b"mail.invalid", 80, 0, 0, 0))


def use_temporary_files(folder):
    with (
        tempfile.TemporaryFile() as first,
        tempfile.NamedTemporaryFile() as second,
        tempfile.TemporaryDirectory() as third,
    ):
        for each in first, second:
            each.write(b"x")
        shutil.copytree("kept", Path(third, "copy"))
        shutil.move(Path(third, "copy"), folder)
    shutil.rmtree(folder / "copy")


def wake_an_event_loop(_):
    asyncio.run(asyncio.to_thread(int))


def call_the_tests_own_server(_):
    with (
        socket.create_server(("127.0.0.1", 0)) as server,
        socket.create_connection(server.getsockname()) as client,
    ):
        client.sendall(b"x")
        with server.accept()[0] as served:
            served.recv(1)


def use_own_databases(folder):
    for name in ":memory:", folder / "own.db", "file:shared?mode=memory":
        with closing(sqlite3.connect(name, uri=True)) as database:
            database.execute("create table users (id)")


def import_a_module(_):
    import tables

    assert tables.table("a")


HARMLESS = [
    lambda _: KEPT.read_text(),
    lambda _: os.makedirs("kept", exist_ok=True),
    lambda _: shutil.rmtree("missing", ignore_errors=True),
    lambda _: Path("missing").unlink(missing_ok=True),
    lambda _: Path(os.devnull).write_text("x"),
    lambda _: os.kill(os.getpid(), 0),
    use_temporary_files,
    wake_an_event_loop,
    call_the_tests_own_server,
    use_own_databases,
    import_a_module,
]


@pytest.mark.parametrize("act", HARMLESS)
def test_this_is_no_side_effect(watching, tmp_path, act):
    with watching(Watch(stops=Stops.ALL_EFFECTS, senses_locks=True)) as watch:
        act(tmp_path)
    assert watch.effects == []


def test_the_sensors_do_not_call_what_a_test_has_mocked(watching, tmp_path):
    with (
        mock.patch("os.path.exists") as exists,
        mock.patch("os.path.realpath") as realpath,
        watching(Watch()),
    ):
        Path("made").mkdir()
        with (tmp_path / "lock").open("w") as file:
            fcntl.flock(file, fcntl.LOCK_EX)
    assert not exists.called
    assert not realpath.called


def test_the_patches_keep_what_a_test_can_notice(watching, monkeypatch):
    assert pickle.loads(pickle.dumps(os._exit)) is os._exit
    monkeypatch.setattr(os, "lstat", spy := mock.Mock(wraps=os.lstat))
    with watching(Watch()):
        Path("spied").mkdir()
    assert not spy.called


def test_a_descriptor_that_is_already_open_is_guarded(watching):
    descriptor = os.open(KEPT, os.O_WRONLY)
    with (
        watching(Watch(stops=Stops.ALL_EFFECTS)),
        pytest.raises(pytest.fail.Exception, match="writes to kept/file"),
    ):
        os.write(descriptor, b"lost")
    os.close(descriptor)


def test_a_connection_to_another_machine_is_stopped(watching):
    with (
        watching(Watch(stops=Stops.ALL_EFFECTS)),
        pytest.raises(pytest.fail.Exception, match="connects to 192"),
    ):
        contacts._audit("socket.connect", (None, ("192.0.2.1", 443)))  # only the event: nothing is sent


@pytest.mark.parametrize(("operation", "is_stopped"), [("SendMessage", True), ("GetObject", False)])
def test_only_a_write_to_an_emulator_is_stopped_and_only_in_a_rerun(watching, operation, is_stopped):
    token = other_aws_operation.set(operation)
    for is_rerun in False, True:
        with (
            watching(Watch(stops=Stops.ALL_EFFECTS, is_rerun=is_rerun)) as watch,
            suppress(pytest.fail.Exception),
        ):
            contacts._audit("socket.connect", (None, ("127.0.0.1", 4566)))
        assert any(each.was_stopped for each in watch.effects) == (is_stopped and is_rerun)
    other_aws_operation.reset(token)


def test_a_log_handler_that_sends_a_request_is_stopped(watching):
    class Pager(logging.Handler):
        def emit(self, record):
            subprocess.run(["true"], check=True)

    with watching(Watch(stops=Stops.ALL_EFFECTS)), pytest.raises(pytest.fail.Exception):
        Pager().handle(logging.makeLogRecord({}))


def test_work_for_a_process_is_stopped_but_not_for_a_pool_of_threads(watching):
    jobs = multiprocessing.SimpleQueue()
    with watching(Watch(stops=Stops.ALL_EFFECTS)):
        with multiprocessing.pool.ThreadPool(1) as pool:
            assert pool.map(abs, [-1]) == [1]
        with pytest.raises(pytest.fail.Exception, match="hands work to another process"):
            jobs.put(1)
    assert jobs.empty()


def installed(folder, monkeypatch, name, source):
    """Import a stand-in for a library."""
    (folder / "site-packages").mkdir()
    (folder / "site-packages" / f"{name}.py").write_text(source)
    monkeypatch.syspath_prepend(folder / "site-packages")
    return importlib.import_module(name)


def test_a_patched_driver_is_stopped_and_keeps_its_kinds_of_methods(watching, tmp_path, monkeypatch):
    source = "class Connection:\n @classmethod\n def connect(cls): return cls\nclass AsyncConnection:\n async def wait(self): ..."
    psycopg = installed(tmp_path, monkeypatch, "psycopg", source)
    own = type("Own", (psycopg.Connection,), {})
    assert own.connect() is own
    assert inspect.iscoroutinefunction(psycopg.AsyncConnection.wait)
    with watching(Watch(stops=Stops.ALL_EFFECTS)), pytest.raises(pytest.fail.Exception, match="uses psycopg"):
        own.connect()


def test_a_driver_in_c_is_stopped_also_in_a_thread_that_was_started_earlier(watching, tmp_path, monkeypatch):
    cursor = installed(tmp_path, monkeypatch, "psycopg2", "class Cursor(set): ...").Cursor()  # `add` is in C
    go = threading.Event()

    def work():
        go.wait()
        with suppress(PermissionError):
            cursor.add(1)

    (worker := threading.Thread(target=work)).start()
    with watching(Watch(stops=Stops.ALL_EFFECTS)):
        go.set()
        worker.join()
    assert not cursor


def test_a_function_with_a_name_from_an_event_loop_is_guarded(watching):
    def drain(sender, address):
        sender.sendto(b"x", address)

    with socket.socket(type=socket.SOCK_DGRAM) as receiver, socket.socket(type=socket.SOCK_DGRAM) as sender:
        receiver.bind(("127.0.0.1", 0))
        with watching(Watch(stops=Stops.ALL_EFFECTS)), pytest.raises(pytest.fail.Exception):
            drain(sender, receiver.getsockname())
