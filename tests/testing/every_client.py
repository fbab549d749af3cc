"""A module for fresh projects: boto3, and our client over each transport, behind one blocking interface."""

CLIENTS = """
import asyncio
import atexit
import os

import boto3
import pytest
from botocore.config import Config

from trinamo.client import Credentials, Policy, open_client

KINDS = ("boto3", "http", "tcp")
every_client = pytest.mark.parametrize("kind", KINDS)
our_clients = pytest.mark.parametrize("kind", KINDS[1:])
runner = asyncio.Runner()
atexit.register(runner.close)
opened = []  # they end with the runner


class Blocking:
    def __init__(self, db):
        self.db = db
        opened.append(db)

    def __getattr__(self, name):
        return lambda **parameters: runner.run(getattr(self.db, name)(**parameters))


def client(kind, url=None, key=None, secret="secret"):
    if kind == "boto3":
        keys = {"aws_access_key_id": key, "aws_secret_access_key": secret} if key else {}
        return boto3.client("dynamodb", "us-east-1", endpoint_url=url, config=Config(retries={"max_attempts": 0}), **keys)
    keys = Credentials(key, secret) if key else None
    return Blocking(runner.run(open_client(url or "aws://us-east-1", credentials=keys, retries=Policy(tries_max=1))))


def at(kind, address):
    return f"{'tcp' if kind == 'tcp' else 'http'}://{address}"


def dev(kind, host="127.0.0.1"):
    return at(kind, f"{host}:{os.environ['DEV_TCP_PORT' if kind == 'tcp' else 'DEV_PORT']}")
"""
