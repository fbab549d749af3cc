"""The counterparts of CloudWatch's metrics for Prometheus, from the report of `GET /_trinamo/usage` (docs/dynamodb/usage.md)."""

from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, Any, Final

from trinamo.usage import charges

if TYPE_CHECKING:
    from prometheus_client import Metric

_LABELS: Final = ("account", "region", "table", "index")

_BY_OPERATION: Final = {
    charges.REQUESTS: ("table_requests", "Requests, counted for the first table or index that each used."),
    charges.READ_UNITS: ("consumed_read_capacity_units", "Read units."),
    charges.WRITE_UNITS: ("consumed_write_capacity_units", "Write units."),
    charges.REPLICATED_WRITE_UNITS: ("consumed_replicated_write_units", "Replicated write units."),
    charges.THROTTLED_REQUESTS: ("throttled_requests", "Requests that failed because of throttling."),
    charges.RETURNED_ITEMS: ("returned_items", "Items that a Query, Scan or SELECT returned."),
    charges.SCANNED_ITEMS: ("scanned_items", "Items that a Query, Scan or SELECT read."),
    charges.FAILED_CONDITIONS: ("conditional_check_failed_requests", "Writes whose condition was false."),
    charges.CONFLICTS: ("transaction_conflicts", "Item requests rejected because of a transaction conflict."),
    charges.USER_ERRORS: ("user_errors", "Errors with status 400, except throttling and false conditions."),
    charges.SYSTEM_ERRORS: ("system_errors", "Server errors and dropped responses."),
    charges.EXPIRED_ITEMS: ("time_to_live_deleted_items", "Items deleted by TTL."),
    charges.RETURNED_RECORDS: ("returned_records", "Records that GetRecords returned."),
    charges.RETURNED_BYTES: (
        "returned_bytes",
        "The size of the JSON of the records that GetRecords returned.",
    ),
}
_BY_DETAIL: Final = {
    charges.READ_THROTTLES: ("read_throttle_events", "Reads of items that were throttled.", "reason"),
    charges.WRITE_THROTTLES: ("write_throttle_events", "Writes of items that were throttled.", "reason"),
    charges.REPLICATED_ITEMS: ("replicated_items", "Writes that reached another Region.", "receiving_region"),
    charges.REPLICATION_SECONDS: (
        "replication_latency_seconds",
        "The replication latency of writes that reached another Region.",
        "receiving_region",
    ),
}
_SETTINGS: Final = {
    ("provisioned", "read"): ("provisioned_read_capacity_units", "Provisioned read units per second."),
    ("provisioned", "write"): ("provisioned_write_capacity_units", "Provisioned write units per second."),
    ("on_demand_max", "read"): ("on_demand_max_read_request_units", "The maximum read units per second."),
    ("on_demand_max", "write"): ("on_demand_max_write_request_units", "The maximum write units per second."),
}


def usage_metrics(report: Mapping[str, Any]) -> "Iterator[Metric]":
    """Yield counters and gauges by table and index. The index of a table itself is empty."""
    from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily

    tables = [([table[label] or "" for label in _LABELS], table) for table in report["tables"]]

    def counter(measure: str, member: str, name: str, text: str, label: str) -> "Metric":
        family = CounterMetricFamily(f"trinamo_{name}", text, labels=[*_LABELS, label])
        for labels, table in tables:
            for value, sums in table[member].items():
                if measure in sums:
                    family.add_metric([*labels, value], sums[measure])
        return family

    for measure, (name, text) in _BY_OPERATION.items():
        yield counter(measure, "operations", name, text, "operation")
    for measure, (name, text, label) in _BY_DETAIL.items():
        yield counter(measure, "details", name, text, label)
    for (member, kind), (name, text) in _SETTINGS.items():
        gauge = GaugeMetricFamily(f"trinamo_{name}", text, labels=_LABELS)
        for labels, table in tables:
            if (units := table.get(member, {}).get(kind)) is not None:
                gauge.add_metric(labels, units)
        yield gauge
