"""The environment variables that the source names, and their meanings for docs/reference/variables.md."""

import re
from functools import cache

from project.sources import sources

SETTINGS = {
    "TRINAMO_URL": "The server that commands and the npm package use.",
    "TRINAMO_CONTROL_TOKEN": "The control token, for the server and its clients.",
    "TRINAMO_PRICES": "A file with prices for cost estimates.",
    "TRINAMO_WORDING": "The wording of DynamoDB's errors: `newer`, `older` or `dynamodb-local`.",
    "TRINAMO_STORAGE_ENGINE": "`rocksdb` or `portable`. An existing data directory keeps its engine.",
    "TRINAMO_PORTABLE_MEMORY": "The memory for the items of the portable engine, such as `2GiB`. Beyond it, writes are rejected.",
    "TRINAMO_STREAM_DELAY": "The seconds that triggers and `trinamo copy --follow` wait for another database's stream.",
    "TRINAMO_REPLAY": "The replay token of the run that `simulate` repeats without pytest.",
    "TRINAMO_CACHE XDG_CACHE_HOME": "The npm package installs its server into `$TRINAMO_CACHE`, `$XDG_CACHE_HOME/trinamo` or `~/.cache/trinamo`.",
    "XDG_STATE_HOME": "Where Trinamo lists the tables that it has created in an upstream.",
    "XDG_CONFIG_HOME": "Where `trinamo run --chaos` looks for the flags that `go env -w` has saved.",
    "MOTO_ACCOUNT_ID": "The account under `pytest --trinamo`.",
}
SET_BY_RUN = {
    "AWS_ENDPOINT_URL_DYNAMODB AWS_ENDPOINT_URL_DYNAMODB_STREAMS TRINAMO_URL": "The URL of the cluster.",
    "AWS_ENDPOINT_URL": "The same URL, so that requests for services that Trinamo lacks fail instead of reaching AWS. If you have set it to an emulator, it is kept.",
    "AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY": "`test`, or those of `--test-keys`. With `--auth`, the first key of the account that has the `--init` tables.",
    "AWS_REGION AWS_DEFAULT_REGION": "The Region in your environment, unless all `--init` tables are elsewhere. Otherwise the first table's Region, or us-east-1.",
    "TRINAMO_TCP_URL TRINAMO_CONTROL_TOKEN": "The address of `--tcp-port` and the `--control-token`, if given.",
    "AWS_SDK_UA_APP_ID": "Your own app ID, followed by a mark that identifies the run.",
    "TRINAMO_TEST_KEYS": "The value of `--test-keys`, if given.",
    "TRINAMO_RUN": "A value that differs for each execution of the command.",
    "TRINAMO_ROOT": "The working directory. Paths in findings are relative to it.",
    "TRINAMO_TEST_CODE": "A regular expression for the paths of test code.",
    "TRINAMO_TABLES": "The number of `--init` tables, counting each one's address in us-east-1 but no replicas.",
    "TRINAMO_CALLERS": "`1` if findings should name lines of code.",
}
INTERNAL = {
    "TRINAMO_ALLOW_EFFECTS TRINAMO_GUARD_EFFECTS TRINAMO_REPEAT_CALLS TRINAMO_SCRATCH_FILES TRINAMO_SKIPPED_TESTS TRINAMO_TABLE_VARIABLES TRINAMO_TESTS TRINAMO_WATCH_EFFECTS": "The orders of chaos for an adapter.",
    "TRINAMO_HANDOVER": "The folder through which `trinamo run` and pytest exchange the results of chaos.",
    "TRINAMO_GUARD_URL TRINAMO_GUARDED": "Tell a child process how it is kept from AWS.",
    "TRINAMO_TESTS_BEGAN": "The start of a test run, for its workers. A server that has it accepts the changes of every run.",
    "TRINAMO_KEYS_NOTE": "The line on displaced keys that the npm package prints after a failed test.",
    "TRINAMO_RUN_WORDS": "The flags of `trinamo run`, for the `repeat` and `replay` commands that its tests print.",
    "TRINAMO_LAUNCHED": "Marks a command that `npx trinamo` has started.",
    "TRINAMO_STARTED_BY": "`npm` if a test runner has started the server, whose messages then name `package.json`.",
    "TRINAMO_BENCH_SAMPLES": "The file for the stack samples of a benchmark.",
    "TRINAMO_IMAGE_DATA TRINAMO_IMAGE_HOST": "Let tests run the image's scripts outside a container.",
}
_NAME = re.compile(r'\b(?:TRINAMO|XDG)_[A-Z_]*[A-Z]\b|(?<=")(?:AWS|BOTO|MOTO)_[A-Z0-9_]*[A-Z](?=")')
_NO_VARIABLES = {"AWS_BACKUP", "TRINAMO_EFFECT_STOPPED"}  # a type of backup, and the code of an error


@cache
def in_source() -> set[str]:
    return set(_NAME.findall("\n".join(sources().values()))) - _NO_VARIABLES


def described() -> set[str]:
    return {name for row in (*SETTINGS, *SET_BY_RUN, *INTERNAL) for name in row.split()}


def of_aws() -> set[str]:
    return {name for name in in_source() if name.startswith(("AWS_", "BOTO_"))}
