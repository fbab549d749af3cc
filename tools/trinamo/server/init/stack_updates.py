"""The changes that UpdateTable can make one after another, but that CloudFormation rejects in one stack update. Pure."""

from collections.abc import Iterator, Sequence

from trinamo.server.init.differences import Difference
from trinamo.server.init.tables import StackResource
from trinamo.server.init.unknown import Setting


def rejections(resource: StackResource, differences: Sequence[Difference]) -> Iterator[str]:
    """Yield each reason for which a stack update with these differences fails, with its remedy."""

    def of(*settings: Setting) -> list[Difference]:
        return [each for each in differences if each.setting in settings]

    if of(Setting.KEY, Setting.LSI):  # the other limits do not apply to a new table
        if resource.is_named:
            yield "A new key or LSI needs a new table, so change the TableName too."
        return
    if len(names := [each.name for each in of(Setting.GSI) if not each.is_change]) > 1:
        yield f"An update can add or delete only one GSI, so deploy these one at a time: {', '.join(names)}."
    for each in of(Setting.GSI):
        if each.is_change:
            yield f"The key and projection of the GSI {each.name} cannot change, so deploy its deletion first."
    if any(each.is_change for each in of(Setting.TTL)):
        yield "The TTL attribute cannot change, so deploy with TTL disabled first."
    if resource.is_global_table and len(of(Setting.REPLICA)) > 1:
        yield "An update can add or remove only one replica, so deploy them one at a time."
