"""The metrics of `GET /_trinamo/metrics`, in the text format of Prometheus."""

from collections import Counter
from collections.abc import Iterator, Mapping
from itertools import accumulate
from typing import TYPE_CHECKING, Any, Final

import attrs

from trinamo.gateway.http.durations import BOUNDS_S, SUM, Histograms
from trinamo.gateway.usage_metrics import usage_metrics

if TYPE_CHECKING:
    from prometheus_client import Metric

CONTENT_TYPE: Final = b"text/plain; version=0.0.4; charset=utf-8"


def render_metrics(
    server: Mapping[str, int],
    durations: Histograms,
    cluster: Mapping[str, Any],
    usage: Mapping[str, Any] | None = None,
) -> bytes:
    """Return the metrics of HTTP servers, of their requests, of a cluster with this status, and of the process.

    `server` has the fields of `ServerStatistics`, and `usage` is the report of `GET /_trinamo/usage`.
    """
    # Imported at the first request: it takes 50 ms, which `trinamo dev` does not need at its start.
    from prometheus_client import CollectorRegistry, ProcessCollector, generate_latest

    registry = CollectorRegistry()
    registry.register(_Collector(server, durations, cluster, usage))
    ProcessCollector(registry=registry)
    return generate_latest(registry)


@attrs.frozen(eq=False)  # prometheus_client needs a hash
class _Collector:
    """Implements the interface of prometheus_client's collectors."""

    server: Mapping[str, int]
    durations: Histograms
    cluster: Mapping[str, Any]
    usage: Mapping[str, Any] | None

    def collect(self) -> "Iterator[Metric]":
        from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily

        server = self.server
        yield GaugeMetricFamily("trinamo_connections", "Open HTTP connections.", server["connections"])
        for name, text, count in (
            ("requests", "HTTP requests that received a response.", server["requests"]),
            ("refusals", "Error responses and malformed requests.", server["refusals"]),
            ("failures", "Requests that ended in an unexpected exception.", server["failures"]),
            ("reaped_connections", "Connections that were too slow or idle, or replaced.", server["reaped"]),
            (
                "turned_away_connections",
                "Connections rejected because of the connection limit.",
                server["turned_away"],
            ),
        ):
            yield CounterMetricFamily(f"trinamo_{name}", text, count)
        yield self._collect_durations()
        yield from self._collect_cluster()
        if self.usage is not None:
            yield from usage_metrics(self.usage)

    def _collect_durations(self) -> "Metric":
        from prometheus_client.core import HistogramMetricFamily

        family = HistogramMetricFamily(
            "trinamo_request_duration_seconds",
            "Request durations by operation and result (OK or an error code).",
            labels=["operation", "result"],
        )
        bounds = [*map(str, BOUNDS_S), "+Inf"]
        for operation, results in self.durations.items():
            for result, histogram in results.items():
                counts = accumulate(histogram[:SUM])
                family.add_metric([operation, result], list(zip(bounds, counts, strict=True)), histogram[SUM])
        return family

    def _collect_cluster(self) -> "Iterator[Metric]":
        from prometheus_client.core import GaugeMetricFamily

        partitions = self.cluster["partitions"]
        leading = Counter(partition["leader"] for partition in partitions)
        alive = GaugeMetricFamily("trinamo_node_up", "Whether a node is alive.", labels=["node"])
        leads = GaugeMetricFamily(
            "trinamo_node_leads_partitions", "Partitions that a node leads.", labels=["node"]
        )
        history = GaugeMetricFamily(
            "trinamo_node_history_bytes",
            "Earlier versions of items, for point-in-time recovery.",
            labels=["node"],
        )
        for node in self.cluster["nodes"]:
            history.add_metric([node["id"]], node["history_bytes"])
            alive.add_metric([node["id"]], float(node["alive"]))
            leads.add_metric([node["id"]], leading[node["id"]])
        yield alive
        yield leads
        yield history
        yield GaugeMetricFamily("trinamo_tables", "Tables.", len(self.cluster["tables"]))
        yield GaugeMetricFamily(
            "trinamo_partitions",
            "Partitions of tables, indexes and the catalog.",
            len(partitions),
        )
        yield GaugeMetricFamily(
            "trinamo_partitions_without_leader", "Partitions that no live node leads.", leading[None]
        )
