"""The Region, the keys and the table names that the command gets in its environment.

`inherited` is the user's own environment. An `Environment` has the variables that a template gives to one of its functions,
such as a Lambda function. `tell` prints notes, and hides the values of the template's NoEcho parameters in them.
"""

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING

from trinamo.base.aws_variables import TEST_KEYS_VARIABLE
from trinamo.gateway.http.keyring import caller_of
from trinamo.gateway.http.protocol import DEFAULT_REGION
from trinamo.server.init.tables import InitialTable, no_echo_of, tell
from trinamo.server.launch.child_environment import KEY, REGIONS

if TYPE_CHECKING:
    from trinamo.templates.reading import Environment


def region_of(inherited: Mapping[str, str], tables: Sequence[InitialTable]) -> str:
    """Return the user's Region, unless the tables of `--init` are only in others."""
    home_regions = [table.region or DEFAULT_REGION for table in tables]
    regions = {*home_regions, *(region for table in tables for region in table.replicas.regions)}
    # `REGIONS` are the names of the variables that choose a Region. Without tables, any Region will do that the server
    # accepts, which is what `caller_of` checks.
    for region in filter(None, map(inherited.get, REGIONS)):
        if region in regions or (not tables and caller_of("", region)):
            return region
    return home_regions[0] if home_regions else DEFAULT_REGION


def displaced_keys_note(inherited: Mapping[str, str], environment: Mapping[str, str]) -> str | None:
    """Return a note for a failed command, if the test keys have displaced keys that another emulator may need."""
    if environment["AWS_ACCESS_KEY_ID"] != KEY or TEST_KEYS_VARIABLE in environment:
        return None
    names = inherited.keys() & {"AWS_ACCESS_KEY_ID", "AWS_PROFILE", "AWS_SHARED_CREDENTIALS_FILE"}
    # An endpoint differs from our URL only if the user has set it to another server.
    endpoints = {url for name, url in environment.items() if name.startswith("AWS_ENDPOINT_URL")}
    has_emulator = bool(endpoints - {environment["TRINAMO_URL"], ""})
    if has_emulator and any(inherited[name] != environment.get(name) for name in names):
        source = "your environment"
    elif _key_of_env_file() not in ("", KEY):
        source = ".env"
    else:
        return None
    return (
        f"the command got the access key `{KEY}` in place of the keys of {source}. If another emulator, such as MinIO,"
        ' needs its own keys, give --test-keys KEY:SECRET, or set "trinamo.testKeys" in package.json'
    )


def _key_of_env_file() -> str:
    from trinamo.base.env_files import parse_env_file

    try:
        text = Path(".env").read_text(encoding="utf-8-sig", errors="replace")
    except OSError:
        return ""
    return parse_env_file(text).variables.get("AWS_ACCESS_KEY_ID", "")


def variables_of_tables(
    environments: Sequence["Environment"], tables: Sequence[InitialTable], inherited: Mapping[str, str]
) -> dict[str, str]:
    """Return the variables by which the template's functions find their tables. Prints why any is not set."""
    if not environments:
        return {}
    from trinamo.templates.environments import table_variables

    variables, notes = {}, []
    for name, values in table_variables(environments, tables).items():
        if name in inherited:
            if inherited[name] not in values:
                declared = " or ".join(values)
                notes.append(f"{name} stays {inherited[name]!r}, although the template gives it {declared}")
        elif values[1:]:
            notes.append(
                f"{name} is not set, because the template's functions have different values: {', '.join(values)}"
            )
        else:
            variables[name] = values[0]
    tell(notes, no_echo_of(tables))
    return variables
