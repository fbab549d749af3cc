"""A table for the tests that count attempts. botocore's default was 10 attempts, and is 4 in its newer versions."""

import boto3
from botocore.config import Config

from testing.simulation.support import NOWHERE


def table_with_retries(**retries):
    return boto3.Session().resource("dynamodb", config=Config(retries=retries), **NOWHERE).Table("items")


ten_attempts = table_with_retries(mode="legacy")
