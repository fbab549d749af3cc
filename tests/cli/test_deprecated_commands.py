"""Deprecated commands do what they did, and print nothing more."""

from cli.calls import error_of, output_of
from dynamodb.support.server import Server


def test_the_command_version_prints_the_version_and_is_not_listed() -> None:
    assert output_of("version") == output_of("--version")
    assert [line for line in output_of("--help") if line.split()[:1] == ["version"]] == []


def test_a_query_without_a_condition_reads_the_table(cluster: Server) -> None:
    output_of("table", "create", "orders", "id")
    for name in "abc":
        output_of("item", "put", "orders", f'{{"id": "{name}"}}')
    assert len(found := output_of("query", "orders")) == 3
    assert found == output_of("scan", "orders")
    assert output_of("query", "orders", "--filter", 'id = "b"') == [each for each in found if '"b"' in each]
    assert "--descending needs a condition" in error_of("query", "orders", "--descending", status=2)
