"""Claims about the options that become fields of `Config`."""

import click
import pytest

from cli.calls import error_of, output_of
from trinamo.base.byte_sizes import size_text
from trinamo.cli.serve.dev import read_dev_server
from trinamo.cli.serve.dev_options import dev_options
from trinamo.cli.serve.node import read_node_config
from trinamo.server.config import Config
from trinamo.world import Durability


@click.command()
@dev_options
@click.argument("program")
def another_command(program, **values):
    return read_dev_server(**values)


def server_of(*flags):
    return another_command.main([*flags, "make"], standalone_mode=False)


def test_without_options_a_server_has_the_defaults_of_config():
    assert server_of().config == Config(found_region="us-east-1")


def test_another_command_gets_the_options_of_dev_by_name(tmp_path):
    flags = "--port 0 --processes --replace-after 7 --split-heat 0 --throttling --chaos --durability fsync"
    server = server_of(*flags.split(), "--data", str(tmp_path))
    assert server.port == 0
    assert server.config == Config(
        found_region="us-east-1",
        processes=True,
        spread_leaders=True,
        replace_after_s=7,
        split_heat=0,
        throttling=True,
        chaos_rate=0.05,
        data=tmp_path,
        durability=Durability.FSYNC,
    )


def test_a_node_syncs_its_directory_by_default(tmp_path):
    assert read_node_config(data=tmp_path, durability=None).durability is Durability.FSYNC
    assert read_node_config(data=tmp_path, durability="os").durability is Durability.OS
    assert read_node_config(data=None, durability=None).durability is Durability.MEMORY


def test_only_options_that_need_nodes_are_refused_with_an_upstream():
    upstream = "--upstream", "http://127.0.0.1:1"  # nothing is sent
    assert server_of(*upstream, "--memory", str(1 << 30)).config.shared
    with pytest.raises(click.UsageError, match="--replace-after needs Trinamo's own nodes"):
        server_of(*upstream, "--replace-after", "300")


@pytest.mark.parametrize("command", ["dev", "node"])
def test_the_help_shows_the_defaults_of_config(command):
    shown = " ".join(" ".join(output_of(command, "--help")).split())
    assert f"read units. [default: {Config().partition_limit}]" in shown


def test_nodes_get_the_settings_of_the_same_name_and_their_share_of_the_limits():
    config = Config(nodes=4, throttling=True, partition_limit=7, stream_bytes=400, history_bytes=800)
    of_nodes = config.node_config()
    assert (of_nodes.partition_limit, of_nodes.feed_bytes_max, of_nodes.history_bytes_max) == (7, 100, 200)
    assert config.node_config(alone=True).history_bytes_max == 800


def test_sizes_take_units_and_the_help_shows_them():
    flags = "--memory", "0.5GiB", "--history-bytes", "3 MB", "--stream-bytes", "64k", "--split-bytes", "4097"
    assert server_of(*flags).config == Config(
        found_region="us-east-1", memory=1 << 29, history_bytes=3 << 20, stream_bytes=65_536, split_bytes=4097
    )
    shown = " ".join(" ".join(output_of("dev", "--help")).split())
    assert all(f"[default: {size}]" in shown for size in ("160MiB", "256MiB", "10GiB"))
    with pytest.raises(click.UsageError, match=r"at least 64MiB, .* not 1,024 bytes"):
        server_of("--memory", "1KiB")


@pytest.mark.parametrize("size", ["", "MiB", "1.5", "1,5GiB", "-1MiB", "2XB", "1e3", "3iB"])
def test_a_wrong_size_is_rejected_with_examples(size):
    assert "'--split-bytes': " + f"{size!r} is not a size, such as" in error_of(
        "dev", "--split-bytes", size, status=2
    )


@pytest.mark.parametrize(
    ("size", "text"),
    [(0, "0B"), (1023, "1023B"), (1024, "1KiB"), ((1 << 20) - 1, "1MiB"), (5 << 50, "5120TiB")],
)
def test_a_size_is_shown_in_the_largest_unit(size, text):
    assert size_text(size) == text
