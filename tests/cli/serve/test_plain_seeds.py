"""Seeds in plain JSON, and seeds that exhaust the memory."""

import json
import subprocess
import sys
from pathlib import Path

import click
import pytest
import trio

from cli.serve.test_seed_advice import _project, items_of, tables_of  # noqa: F401
from dynamodb.support.backing_up import database
from dynamodb.support.server import command
from trinamo.cli.run.package_json import with_templates
from trinamo.server.init import memory
from trinamo.server.launch.preparation import prepare

SEED = ("--init", "pets=pets.json")
REX = {"pet": {"S": "rex"}}


@pytest.mark.parametrize("form", ["@\n@", "[@]", '{"Item": @}', '{"Items": [@]}', '{"pets": [@]}'])
@pytest.mark.parametrize(
    ("members", "values"),
    [
        ("", {}),
        (', "kg": 0.10000000000000000001', {"kg": {"N": "0.10000000000000000001"}}),
        (', "coats": {"M": 2}', {"coats": {"M": {"M": {"N": "2"}}}}),
        (', "a": {"S": "b"}, "vet": null', {"a": {"M": {"S": {"S": "b"}}}, "vet": {"NULL": True}}),
        (', "Items": [{"toy": "07"}]', {"Items": {"L": [{"M": {"toy": {"S": "07"}}}]}}),
    ],
)
def test_a_bare_key_makes_a_file_plain(form, members, values):
    Path("pets.json").write_text(form.replace("@", f'{{"pet": "rex"{members}}}'))
    assert items_of(*SEED)["pets"] == [REX | values]


@pytest.mark.parametrize("items", [[], [REX]])
def test_a_typed_page_may_have_a_member_with_the_name_of_the_key(items):
    Path("pets.json").write_text(json.dumps({"pet": "dogs", "Items": items}))
    assert items_of(*SEED)["pets"] == items


def test_package_json_can_name_the_table_of_a_seed(tmp_path):
    Path("pets.json").write_text("[]")
    Path("package.json").write_text('{"trinamo": {"init": "pets=pets.json"}}')
    assert with_templates({"init": (), "parameters": ()}, tmp_path)["init"] == (
        ("pets", tmp_path / "pets.json"),
    )


def test_the_note_on_the_seeds_of_a_service_ends_when_they_are_given(capsys):
    Path("pets.json").write_text('[{"pet": "rex"}]')
    Path("serverless.yml").write_text(
        "service: vet\ncustom: {name: pets, dynamodb: {seed: {dev: {sources: [{table: '${self:custom.name}', sources: [./pets.json]}]}}}}\n"
        "resources: {Resources: {Vets: {Type: 'AWS::Serverless::SimpleTable'}}}"
    )
    items_of("--init", "serverless.yml")
    assert "TABLE=FILE names their files: add --init pets=pets.json\n" in capsys.readouterr().err
    items_of("--init", "serverless.yml", *SEED)
    assert "TABLE=FILE" not in capsys.readouterr().err


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="other systems do not enforce the limit")
def test_a_seed_beyond_the_limit_of_the_process_gets_one_line():
    Path("pets.json").write_text(json.dumps({"pet": "rex", "toys": [{}] * 500}) * 5000)
    dev = command("dev", "--port", "0", "--init", "tables.json", *SEED)
    limited = ["sh", "-c", 'ulimit -d 120000 && exec "$@"', "sh", *dev]
    [line] = subprocess.run(limited, capture_output=True, text=True, check=False).stderr.splitlines()
    assert "pets.json: the initial items do not fit into memory" in line


@pytest.mark.skipif(sys.platform != "linux", reason="other systems enlarge their swap")
async def test_a_seed_that_exhausts_the_memory_is_named(autojump_clock, monkeypatch):
    await trio.Path("pets.json").write_text(json.dumps([{"pet": str(number)} for number in range(30)]))
    tables, error = tables_of(*SEED), "pets.json: .* memory: .*`trinamo import`"
    monkeypatch.setattr(memory, "RESERVE", 1 << 60)
    with pytest.raises(click.UsageError, match=error):
        tables_of(*SEED)
    async with database() as db:
        with pytest.raises(ValueError, match=error):
            await prepare(db.cluster, tables, "http://127.0.0.1:1")
