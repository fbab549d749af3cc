"""What one process does between the start of its cluster and the ready line: initial tables, and notes about the directory."""

from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from functools import partial

from trinamo.base import OperatingError
from trinamo.gateway.http.protocol import ApiRequest
from trinamo.model.requests.errors import ApiError
from trinamo.model.tables.specs import TableAddress
from trinamo.server.control.live_cluster import everywhere, live_node
from trinamo.server.copies import needed_tables
from trinamo.server.durability import risk_notes
from trinamo.server.init.edits import edited_files
from trinamo.server.init.loader import ELECTION_RETRIES, InitialLoader
from trinamo.server.init.memory import check_memory
from trinamo.server.init.tables import InitialTable, no_echo_of, tell
from trinamo.server.launch.seeded_indexes import wait_for_seeded_indexes
from trinamo.server.layers.chain import Place
from trinamo.server.service.cluster import Cluster
from trinamo.world import Durability


async def prepare(cluster: Cluster, tables: Sequence[InitialTable], url: str) -> list[str]:
    """Load the tables, and write to stderr what the user must know. Raises `ValueError` with one line.

    Returns the lines that the caller of a reset must get too.
    """
    seeded: list[TableAddress] = []
    await _load(cluster, _loader(cluster, url, seeded.append), tables, url)
    if not seeded or cluster.config.upstream is not None:
        return []
    notes = await wait_for_seeded_indexes(cluster, [*map(cluster.node_config.namespace.locate, seeded)])
    tell(notes, no_echo_of(tables))
    return notes


async def _load(cluster: Cluster, loader: InitialLoader, tables: Sequence[InitialTable], url: str) -> None:
    config = cluster.config
    tables = needed_tables(tables, cluster.aliases.declared)
    tell(cluster.wall_clock.notes(url), no_echo=())
    notes = _notes_on_functions(cluster, loader, tables)
    if config.data is None:
        tell([*await loader.load(tables), *notes], no_echo_of(tables))
        return
    from trinamo.server.init.project import ProjectLoad
    from trinamo.server.init.project_file import ProjectFile

    tell(risk_notes(config.durability), no_echo=())
    file = ProjectFile.read(config.data)
    if tables and config.project_regions:
        file.regions = config.project_regions
    if tables and not config.shared:
        file.region, file.aliases = config.found_region, config.aliases
    elif file.region is None and config.found_region not in (None, config.region):
        file.region = config.found_region
        file.write()
    for address in cluster.aliases.targets:  # the user has deleted a copy that an earlier release created
        file.tables.pop(address, None)
    locate = cluster.node_config.namespace.locate
    discard, sync = partial(_discard, cluster), partial(_sync_logs, cluster)
    try:
        lines = await ProjectLoad(file, loader, locate, discard, cluster.wall_clock.now, sync, url).run(
            tables
        )
    except ApiError as error:
        raise ValueError(f"the tables in {config.data} could not be read: {error}") from error
    tell([*lines, *notes], no_echo_of(tables))


def notes_on_edits(cluster: Cluster) -> list[str]:
    """Return a line for each file whose edit a reset does not load."""
    step = "restart the server"
    if cluster.config.data is not None or cluster.config.upstream is not None:  # the restart keeps the tables
        step += ", and then repeat this command"  # only the caller knows a container's published port
    return [
        f"the reset used {name} as it was when the server started: to load your edit, {step}"
        for name in edited_files(cluster.config.init_files)
    ]


def _notes_on_functions(cluster: Cluster, loader: InitialLoader, tables: Sequence[InitialTable]) -> list[str]:
    """Return a line for each function that will get the seeds of a table. A total that is also seeded would count them twice."""
    if cluster.config.upstream is not None:  # only the load finds out which tables are new
        return []
    stored, locate = cluster.stored_tables(), cluster.node_config.namespace.locate
    names = dict.fromkeys(
        table.name
        for there, table in loader.places(tables)
        if table.items
        if locate(TableAddress(there.account, there.region, table.name)) not in stored
    )
    lines = (
        f"{spec.function_name} also receives the initial items of table {spec.table}, so leave its totals out of the item files"
        for spec in cluster.config.triggers
        if spec.mapping.enabled and spec.table in names
    )
    return list(dict.fromkeys(lines))


async def _sync_logs(cluster: Cluster) -> None:
    """Raise `ValueError` unless most nodes sync their logs. The next start then completes the load."""
    if cluster.config.durability is not Durability.OS:
        return
    synced = [each for process in await everywhere(cluster, "sync logs") for each in process]
    if 2 * sum(synced) <= len(synced):
        raise ValueError(
            f"the initial items could not be synced to {cluster.config.data}: check the disk, and start again"
        )


async def _discard(cluster: Cluster, address: TableAddress) -> None:
    with suppress(OperatingError):  # the table stays unfinished, and the next start completes it
        await live_node(cluster).catalog.reset(lambda table: table.address == address and not table.peers)


def _loader(cluster: Cluster, url: str, on_seeded: Callable[[TableAddress], None]) -> InitialLoader:
    async def review(loader: InitialLoader, table: InitialTable) -> str | None:
        from trinamo.server.init.review import Review  # most starts find no table

        needs_keys = config.auth is not None
        now, tell_of_table = cluster.wall_clock.now, partial(tell, no_echo=table.no_echo)
        return await Review(url, now, config.update_tables, needs_keys, tell=tell_of_table)(loader, table)

    def perform(request: ApiRequest) -> Awaitable[bytes | ApiError]:
        if request.operation == "BatchWriteItem":
            check_memory()
        # A table's policy may deny everybody but its function, which must not stop the start.
        return cluster.layers.without(Place.PERMISSIONS)(request)

    config = cluster.config
    return InitialLoader(
        perform,
        cluster.clock,
        config.region,
        config.is_remote,
        cluster.account,
        in_stack_accounts=not config.is_remote,
        retries=0 if config.is_remote else ELECTION_RETRIES,
        review=review,
        now=cluster.wall_clock.now,
        shares_syncs=config.durability is Durability.FSYNC,
        on_seeded=on_seeded,
    )
