"""A printed command reaches the server that it is about, although another server is the default."""

import re
import shlex
from pathlib import Path

import pytest

from cli.calls import output_of, run_in_process
from cli.serve.test_seed_advice import _project  # noqa: F401
from cli.test_terminal import shown
from dynamodb.support.server import serving
from trinamo.base.commands import ServerCommands


def paste(text, command):
    return shown(*shlex.split(re.search(f"trinamo ({command}[^`\r\n]*)", text)[1]))


@pytest.mark.slow
def test_pasted_commands_leave_the_default_server_alone(cluster):
    output_of("table", "create", "bystander", "id")
    flags = "--init", "tables.json", "--init", "pets=pets.json", "--data", "data", "--nodes", "1"
    Path("pets.json").write_text('[{"pet": "rex"}]')
    with serving(*flags) as server:
        server.change("clock", advance="1h")
    Path("pets.json").write_text('[{"pet": "fido"}]')
    with serving(*flags) as server:
        there = "--endpoint", server.url
        paste(server.complaints(), "clock")
        assert server.view("clock")["offset_s"] == 0

        assert "If the server is in a container, run it there." in server.complaints()
        summary = paste(server.complaints(), "reset")
        assert f"{server.url}: all tables, backups, unnamed snapshots" in summary
        assert "pets (us-east-1)" in summary
        assert "fido" in shown("scan", "pets", *there)
        paste(run_in_process("reset", *there).stderr, "reset")
        assert "fido" in shown("scan", "pets", *there)

        paste(shown("fault", "throttle", *there), "fault")
        assert server.view("faults")["faults"] == []
        paste(paste(run_in_process("advise", *there).stderr, "advise"), "advise")
        assert server.view("advice")["watching"]

        abroad = *there, "--region", "sa-east-1"
        shown("table", "create", "vets", "id", *abroad)
        shown("backup", "create", "vets", *abroad)
        assert "vets" in paste(run_in_process("backup", "delete", "typo", *abroad).stderr, "backup")
        assert shown("reset", *abroad).endswith("Deleted tables: vets (sa-east-1).")
    assert "bystander" in shown("table", "list")


def test_a_command_for_aws_keeps_its_region_and_profile():
    command = ServerCommands(None, "eu-west-1", profile="work").trinamo("backup", "list")
    assert command == "trinamo backup list --aws eu-west-1 --profile work"
