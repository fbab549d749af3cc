"""Stands for a library that sends later. No snapshot can see into a `SimpleQueue`."""

import atexit
import http.client
import os
import queue
import threading
from contextlib import closing

HOST = f"127.0.0.1:{os.environ['WEB_PORT']}"
for_worker, for_exit = queue.SimpleQueue(), queue.SimpleQueue()
for_hook = []


def send(text):
    with closing(http.client.HTTPConnection(HOST)) as connection:
        connection.request("POST", "/", text)
        connection.getresponse().read()


def work():
    while True:
        send(for_worker.get())


@atexit.register
def flush():
    while not for_exit.empty():
        send(for_exit.get())


threading.Thread(target=work, daemon=True).start()
