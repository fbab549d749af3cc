"""A command acts on the server that its user expects, and a terminal shows what it has removed there."""

import json

import pytest

from cli.calls import error_of, output_of, run_in_process
from cli.test_terminal import shown
from trinamo.cli.common.configured import DEFAULT_URL
from trinamo.cli.main import trinamo

OTHER = "http://127.0.0.1:9"
KEY = '{"id": "a"}'


@pytest.fixture(autouse=True)
def table(cluster):
    output_of("table", "create", "books", "id")
    output_of("item", "put", "books", '{"id": "a", "title": "Emma"}')


@pytest.fixture
def profile(cluster, tmp_path, monkeypatch):
    """Make the test's server the default one, and return a function that writes the selected profile."""

    def use_as_default(command):
        for parameter in command.params:
            if parameter.default == DEFAULT_URL:
                monkeypatch.setattr(parameter, "default", cluster.url)
        for subcommand in getattr(command, "commands", {}).values():
            use_as_default(subcommand)

    for name in [
        "table",
        "item",
        "scan",
        "import",
        "export",
        "backup",
        "reset",
        "restore",
        "snapshot",
        "clock",
        "nodes",
    ]:
        use_as_default(trinamo.get_command(None, name))
    monkeypatch.delenv("TRINAMO_URL")
    monkeypatch.setenv("AWS_PROFILE", "library")
    monkeypatch.setenv("AWS_CONFIG_FILE", str(config := tmp_path / "config"))
    keys = "aws_access_key_id = any\naws_secret_access_key = any"
    return lambda settings: config.write_text(f"[profile library]\n{keys}\n{settings}\n")


@pytest.mark.parametrize(
    "settings",
    [
        f"endpoint_url = {OTHER}",
        f"services = own\n[services own]\ndynamodb =\n  endpoint_url = {OTHER}",
        f"services = own\n[services  own]\ndynamodb =\n  endpoint_url = {OTHER}",
        f'services = my own\n[services "my own"]\ndynamodb =\n  endpoint_url = {OTHER}',
    ],
)
def test_a_profile_with_another_endpoint_stops_writes_and_warns_of_reads(cluster, profile, settings):
    profile(settings)
    writes = [
        "table delete books",
        "table create films id",
        'item delete books {"id":"a"}',
        'item put books {"id":"a"}',
        "import books - --plain",
        "backup recovery books --off",
        "reset",
        "restore s1",
        "clock --advance 1d",
        "nodes remove n3",
    ]
    for command in writes:
        error = error_of(*command.split(), status=2, stdin=KEY.encode())
        assert OTHER in error
        assert cluster.url in error
    for command in "scan books", "table list", "export books -", "backup recovery books", "clock", "snapshot":
        result = run_in_process(*command.split())
        assert (result.status, result.stderr.count(OTHER)) == (0, 1), command
    assert "Emma" in output_of("scan", "books", "--endpoint", cluster.url)[0]
    assert "profile" not in run_in_process("nodes", "--endpoint", cluster.url, "remove", "n99").stderr


@pytest.mark.parametrize(
    "settings",
    [
        "region = eu-west-1",
        "endpoint_url = http://localhost:8000/",
        f"endpoint_url = {OTHER}\nignore_configured_endpoint_urls = true",
        f"services = own\n[services own]\ns3 =\n  endpoint_url = {OTHER}",
    ],
)
def test_other_profiles_change_nothing(profile, settings):
    profile(settings)
    output_of("table", "delete", "books")


def test_settings_that_a_command_does_not_follow_cause_a_warning(cluster, profile, monkeypatch):
    profile("region = eu-west-1")
    assert "eu-west-1, but" in run_in_process("table", "list", "--profile", "library").stderr
    monkeypatch.setenv("AWS_ENDPOINT_URL", cluster.url)
    output_of("table", "list", "--profile", "library", "--region", "us-east-1")
    monkeypatch.setenv("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS", "true")
    result = run_in_process("table", "list")
    assert result.lines == ['"books"']
    assert cluster.url in result.stderr


def test_a_terminal_shows_what_was_removed_and_where(cluster, tmp_path):
    place = f"in us-east-1 at {cluster.url}"
    assert (
        shown("item", "put", "books", KEY) == f"Replaced an item of books {place}. Removed attributes: title."
    )
    assert shown("item", "delete", "books", KEY) == f"Deleted the item {KEY} of books {place}."
    assert shown("item", "delete", "books", KEY) == f"Found no item {KEY} of books {place}."
    (actions := tmp_path / "actions.json").write_text(json.dumps({"delete": "books", "key": {"id": "a"}}))
    assert shown("item", "transact", str(actions)) == f"Committed {place}: delete books (1)."
    output_of("backup", "create", "books", "--name", "nightly")
    assert shown("backup", "delete", "nightly") == f"Deleted backup nightly of table books {place}."
    assert shown("table", "delete", "books") == f"Deleted table books {place}, with all its items."


def test_a_restore_names_the_tables_of_its_snapshot_and_those_that_it_deletes(cluster):
    output_of("table", "create", "maps", "id", "--region", "eu-west-1")
    [snapshot] = output_of("snapshot", "--region", "us-east-1")
    output_of("table", "create", "films", "id")
    text = shown("restore", snapshot)
    assert cluster.url in text
    assert text.endswith("Restored tables: books (us-east-1). Deleted tables: films (us-east-1).")


def test_deleting_the_table_of_another_account_does_not_end_in_an_error(monkeypatch):
    arn = json.loads(output_of("table", "describe", "books")[0])["TableArn"]
    with monkeypatch.context() as patch:
        patch.setenv("AWS_ACCESS_KEY_ID", "210987654321")
        patch.setenv("AWS_SECRET_ACCESS_KEY", "any")
        result = run_in_process("table", "delete", arn)
    assert (result.status, output_of("table", "list")) == (0, [])
    assert "was accepted" in result.stderr
