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
def test_a_profile_with_another_endpoint_stops_writes_and_reads(cluster, profile, settings):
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
    reads = ["scan books", "table list", "export books -", "backup recovery books", "clock", "snapshot"]
    for command in writes + reads:
        error = error_of(*command.split(), status=2, stdin=KEY.encode())
        assert OTHER in error
        assert cluster.url in error
    assert "Emma" in output_of("scan", "books", "--endpoint", cluster.url)[0]
    assert "profile" not in run_in_process("nodes", "--endpoint", cluster.url, "remove", "n99").stderr


@pytest.mark.parametrize(
    "settings",
    [
        "region = us-east-1",
        "endpoint_url = http://localhost:8000/",
        f"endpoint_url = {OTHER}\nignore_configured_endpoint_urls = true",
        f"services = own\n[services own]\ns3 =\n  endpoint_url = {OTHER}",
    ],
)
def test_other_profiles_change_nothing(profile, settings):
    profile(settings)
    output_of("table", "delete", "books")


def test_a_variable_that_aws_tools_would_ignore_stops_a_command(cluster, profile, monkeypatch):
    profile("ignore_configured_endpoint_urls = true")
    monkeypatch.setenv("AWS_ENDPOINT_URL", cluster.url)
    assert cluster.url in error_of("table", "delete", "books", status=2)
    assert output_of("table", "list", "--endpoint", cluster.url) == ['"books"']


@pytest.mark.parametrize("flags", [(), ("--profile", "library")])
def test_a_command_takes_the_region_of_the_profile(profile, flags, monkeypatch):
    profile("region = sa-east-1")
    output_of("table", "create", "books", "id", "--region", "sa-east-1")
    if flags:
        monkeypatch.delenv("AWS_PROFILE")
    output_of("table", "delete", "books", *flags)
    assert output_of("table", "list", "--region", "sa-east-1") == []
    monkeypatch.setenv("AWS_REGION", "us-east-1")
    assert output_of("table", "list", *flags) == ['"books"']


@pytest.mark.slow
def test_a_copy_takes_the_region_of_the_profile(cluster, profile, tmp_path, monkeypatch):
    profile("region = sa-east-1")
    monkeypatch.chdir(tmp_path)
    assert run_in_process("copy", cluster.url, cluster.url, "--source-region", "us-east-1").status == 0
    assert output_of("table", "list", "--region", "sa-east-1") == ['"books"']


@pytest.mark.parametrize(
    "command",
    [
        "table delete books --region",
        "table delete books --profile",
        "reset --region",
        "snapshot --account",
        "policy --account",
        "fault throttle --table",
        "copy a b --target-region",
        "table list --endpoint http://127.0.0.1:9 --aws",
    ],
)
def test_an_empty_place_is_an_error(command):
    assert f"{command.split()[-1]} is empty" in error_of(*command.split(), "", status=2)
    assert output_of("table", "list") == ['"books"']


def test_a_second_guard_does_not_replace_the_first():
    guards = "--if", "title = 'Ulysses'", "--if", "title = 'Emma'"
    assert "AND" in error_of("item", "delete", "books", KEY, *guards, status=2)
    assert len(output_of("scan", "books", "--consistent")) == 1


def test_a_misspelled_region_is_an_error_and_an_empty_one_is_not():
    for command in "reset", "snapshot":
        assert "did you mean us-east-1?" in error_of(command, "--region", "us-est-1", status=2)
    for region in "us-east-2", "local":
        output_of("reset", "--region", region)
        assert f"in us-east-1, not in {region}" in error_of("snapshot", "--region", region, status=1)
        output_of("snapshot", "--region", region, "--allow-empty")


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
