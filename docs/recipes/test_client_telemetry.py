"""Traces and metrics for the async client, with OpenTelemetry. The complete example of docs/client/services.md."""

import asyncio
from contextlib import contextmanager

import pytest
from opentelemetry.sdk.metrics import MeterProvider
from opentelemetry.sdk.metrics.export import InMemoryMetricReader
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter
from opentelemetry.trace import SpanKind, StatusCode

import trinamo.testing
from trinamo.client import ResourceNotFound, connect


def telemetry(tracer, meter):
    durations = meter.create_histogram("db.client.operation.duration", unit="s")
    capacity = meter.create_counter("dynamodb.consumed_capacity")

    @contextmanager
    def hook(call):
        labels = {"db.operation.name": call.operation, "aws.dynamodb.table_names": call.tables}
        with tracer.start_as_current_span(call.operation, kind=SpanKind.CLIENT, attributes=labels) as span:
            yield
            span.set_attribute("dynamodb.attempts", call.attempts)
            if call.error is not None:
                labels["error.type"] = type(call.error).__name__
                span.set_status(StatusCode.ERROR, str(call.error))
            durations.record(call.duration_s, labels)
            for table, units in call.capacity_by_table.items():
                capacity.add(units, {"db.collection.name": table})

    return hook


def test_each_call_has_a_span_and_is_counted():
    exporter, reader, provider = InMemorySpanExporter(), InMemoryMetricReader(), TracerProvider()
    provider.add_span_processor(SimpleSpanProcessor(exporter))
    tracer = provider.get_tracer("shop")
    hook = telemetry(tracer, MeterProvider([reader]).get_meter("shop"))

    async def main():
        async with trinamo.testing.cluster(nodes=1) as cluster, connect(cluster, hook=hook) as db:
            await db.table("orders").create({"id": "S"})
            cluster.faults.throttle(operation="PutItem", count=2)
            with tracer.start_as_current_span("checkout"):
                await db.table("orders").put({"id": "a", "note": "x" * 1500})
                with pytest.raises(ResourceNotFound):
                    await db.table("carts").get({"id": "a"})

    asyncio.run(main())

    *_, put, get, checkout = exporter.get_finished_spans()
    assert put.parent == get.parent == checkout.context
    assert (put.name, put.attributes["dynamodb.attempts"], put.status.is_ok) == ("PutItem", 3, True)
    assert (get.status.is_ok, get.attributes["aws.dynamodb.table_names"]) == (False, ("carts",))
    durations, capacity = reader.get_metrics_data().resource_metrics[0].scope_metrics[0].metrics
    assert [point.value for point in capacity.data.data_points] == [2]
    assert durations.data.data_points[-1].attributes["error.type"] == "ResourceNotFound"
