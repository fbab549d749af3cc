"""The Region and the table names that the command gets in its environment.

`inherited` is the user's own environment. An `Environment` has the variables that a template gives to one of its functions,
such as a Lambda function. `tell` prints notes, and hides the values of the template's NoEcho parameters in them.
"""

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING

from trinamo.gateway.http.keyring import caller_of
from trinamo.gateway.http.protocol import DEFAULT_REGION
from trinamo.server.init.tables import InitialTable, no_echo_of, tell
from trinamo.server.launch.child_environment import REGIONS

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


def tell_of_replaced_keys(inherited: Mapping[str, str], environment: Mapping[str, str]) -> None:
    """Print a note if the user's keys were replaced, and an emulator for other services is set. It may accept only its
    own keys."""
    names = inherited.keys() & {"AWS_ACCESS_KEY_ID", "AWS_PROFILE", "AWS_SHARED_CREDENTIALS_FILE"}
    # AWS_ENDPOINT_URL applies to all services. It differs from our URL only if the user has set it to another server.
    has_emulator = environment["AWS_ENDPOINT_URL"] != environment["TRINAMO_URL"]
    if has_emulator and any(inherited[name] != environment.get(name) for name in names):
        note = (
            "tests get a made-up AWS_ACCESS_KEY_ID in place of your keys. "
            "If the emulator at AWS_ENDPOINT_URL needs its own keys, pass them to its clients"
        )
        tell([note], no_echo=())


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
