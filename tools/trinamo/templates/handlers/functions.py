"""Makes the triggers of the functions that the user has named. `option` is the flag or setting that names them."""

from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Final

from trinamo.server.init.tables import tell
from trinamo.server.triggers.triggers import HANDLER, TriggerSpec
from trinamo.templates.handlers.finding import handler_of_function
from trinamo.templates.initial_data import Initial
from trinamo.templates.reading import DeclaredTrigger
from trinamo.triggers import BadMapping, read_mapping
from trinamo.triggers.members import SCHEMES

FLAG: Final = "--function"
_LONG_WINDOW_S: Final = 5  # a function that waits this long looks dead


def read_targets(functions: Sequence[str], option: str = FLAG) -> dict[str, str | None]:
    """Return the URL or the handler of each NAME or NAME=TARGET. None stands for the template's. Raises `ValueError`."""
    targets = dict(each.split("=", 1) for each in functions if "=" in each)
    for name, target in targets.items():
        if not target.startswith(SCHEMES) and not HANDLER.fullmatch(target):
            raise ValueError(
                f"{option} {name}: {target} is not an HTTP URL, or a handler such as app.handler"
            )
    return {**dict.fromkeys(each for each in functions if "=" not in each), **targets}


def with_functions(
    initial: Initial, targets: Mapping[str, str | None]
) -> Iterator[tuple[DeclaredTrigger, str | None, str | None]]:
    """Yield each declared trigger, its Region, and the name by which a target starts it, if one does."""
    taken = {name for each, _ in initial.triggers for name in each.names if name != each.module_label}
    for trigger, region in initial.triggers:
        names = [name for name in trigger.names if name != trigger.module_label or name not in taken]
        yield trigger, region, next((name for name in names if name in targets), None)


def triggers_of_functions(
    initial: Initial, targets: Mapping[str, str | None], option: str = FLAG, root: Path = Path()
) -> Iterator[TriggerSpec]:
    """Yield the triggers, and add notes to `initial`. A handler's path may begin in `root`. Raises `ValueError`."""
    known = dict.fromkeys(name for trigger, _ in initial.triggers for name in trigger.names)
    for name in targets.keys() - known.keys():
        tell(initial.notes, initial.no_echo)  # one of them may say why
        others = f"; the functions with a stream event source are {', '.join(known)}" if known else ""
        raise ValueError(
            f"{option} {name}: no function with this name has a table's stream as its event source{others}"
        )
    for trigger, region, function in with_functions(initial, targets):
        if function is None:
            continue
        try:
            mapping = read_mapping(trigger.settings)
        except BadMapping as error:
            raise ValueError(f"{trigger.source}: {error}") from None
        if mapping.batching_window_s >= _LONG_WINDOW_S:
            initial.notes.append(
                f"{trigger.source}: {function} has a batching window, so it waits up to "
                f"{mapping.batching_window_s:g} seconds for a batch of {mapping.batch_size:,} records"
            )
        name = "-".join(filter(None, (trigger.table, trigger.names[0], region)))
        target = targets[function]
        if target is not None and target.startswith(SCHEMES):
            yield TriggerSpec(trigger.table, target, mapping, name=name, region=region)
        else:
            handler = handler_of_function(f"{option} {function}", function, target, trigger, initial, root)
            yield TriggerSpec(trigger.table, "", mapping, name=name, region=region, handler=handler)
