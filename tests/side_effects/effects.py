"""The effects of cases.toml. The test installs `batcher` as a library."""

import logging.handlers
import os
import queue
import socket
import subprocess
import sys
import tempfile
from pathlib import Path

import batcher

NAMES = [each.stem for each in Path("outside").glob("*.txt")]
opened = {}


def path(name, ending=".txt"):
    return Path("outside", name + ending)


def logger_with(handler, name):
    logging.getLogger(name).addHandler(handler)


def behind_a_queue(handler):
    records = queue.SimpleQueue()
    logging.handlers.QueueListener(records, handler).start()
    return logging.handlers.QueueHandler(records)


def prepare(name):
    match name.partition("_in_")[0]:
        case "write_to_open_file":
            opened[name] = path(name).open("a", buffering=1)
        case "write_to_open_log":
            opened[name] = path(name, ".log").open("a", buffering=1)
        case "log_to_file":
            logger_with(logging.FileHandler(path(name), "w"), name)
        case "log_with_rotation":
            logger_with(logging.handlers.RotatingFileHandler(path(name), maxBytes=1, backupCount=1), name)
        case "log_through_thread":
            logger_with(behind_a_queue(logging.FileHandler(path(name))), name)
        case "log_to_server":
            logger_with(behind_a_queue(logging.handlers.HTTPHandler(batcher.HOST, "/", "POST")), name)


for each in NAMES:
    prepare(each)


def append_to_file(name, ending=".txt"):
    with path(name, ending).open("a") as file:
        file.write("new\n")
        os.fsync(file.fileno())


def overwrite_file(name):
    path(name).write_text("new\n")


def write_to_open_file(name):
    print("new", file=opened[name])


def truncate_file(name):
    os.truncate(path(name), 0)


def delete_file(name):
    path(name).unlink()


def move_file(name):
    path(name).rename(path(name, ".moved"))


def create_folder(name):
    path(name, ".folder").mkdir()


def use_temporary_folder(name):
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "draft.log").write_text(name)
        assert Path(folder, "draft.log").read_text() == name


def overwrite_older_temporary_file(name):
    Path(tempfile.gettempdir(), f"{name}.txt").write_text("new\n")


def append_to_log(name):
    append_to_file(name, ".log")


def overwrite_log(name):
    path(name, ".log").write_text("new\n")


def overwrite_dated_log(name):
    descriptor = os.open(path(name, ".log.2026-01-31"), os.O_WRONLY | os.O_TRUNC)
    os.write(descriptor, b"new\n")
    os.close(descriptor)


def delete_log(name):
    path(name, ".log").unlink()


def log_to_file(name):
    logging.getLogger(name).error(name)


def start_process(name):
    subprocess.run([sys.executable, "-ISc", f"open({str(path(name))!r}, 'a').write('new')"], check=True)


def send_datagram(name):
    with socket.socket(type=socket.SOCK_DGRAM) as sender:
        sender.sendto(name.encode(), ("127.0.0.1", int(os.environ["UDP_PORT"])))


write_to_open_log = write_to_open_file
log_with_rotation = log_through_thread = log_to_server = log_to_file
send_request, queue_for_worker, queue_for_exit = batcher.send, batcher.for_worker.put, batcher.for_exit.put
