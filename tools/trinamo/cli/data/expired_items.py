"""Counts the imported items that TTL deletes at once."""

import time
from contextlib import suppress
from functools import cached_property

import click

from trinamo.cli.common.control import control_request
from trinamo.cli.common.home import WAIT_S
from trinamo.cli.common.service import Service
from trinamo.item_files.values import Item
from trinamo.model.settings.time_to_live import AGE_MAX_US, is_expired_on_arrival, seconds_in


class ExpiredItems:
    """It sends no request until an item has a number that could be an expiry time. Its requests may be denied."""

    def __init__(self, service: Service, table: str) -> None:
        self._service = service
        self._table = table
        self._oldest = time.time() - AGE_MAX_US / 1e6
        self.count = 0

    def add(self, item: Item) -> None:
        if any(seconds_in(value) >= self._oldest for value in item.values()) and self.attribute:
            self.count += is_expired_on_arrival(item, self.attribute, time.time() + self._clock_offset_s)

    @cached_property
    def attribute(self) -> str:
        """The table's TTL attribute. It is empty if TTL is disabled or cannot be described."""
        with suppress(click.ClickException, KeyError):
            found = self._service.call("DescribeTimeToLive", {"TableName": self._table})
            if found["TimeToLiveDescription"]["TimeToLiveStatus"] in ("ENABLED", "ENABLING"):
                return str(found["TimeToLiveDescription"]["AttributeName"])
        return ""

    @cached_property
    def _clock_offset_s(self) -> float:
        if not self._service.is_aws:
            with suppress(click.ClickException, KeyError):  # another engine has no control API
                found = control_request(self._service.url, None, "GET", "clock", seconds_max=WAIT_S)
                return float(found["offset_s"])
        return 0
