"""Items in Ion files.

A struct is `{Item: {…}}`, the `{Record: {Keys: …, NewImage: …}}` of an incremental export, or an item itself.
"""

from collections.abc import Iterator
from typing import IO

from trinamo.formats.ion import read_structs
from trinamo.item_files.changes import Change, ReadOptions, delete, new_image, put
from trinamo.item_files.files import decoded
from trinamo.item_files.values import Item


def read_ion(file: IO[bytes], name: str, options: ReadOptions) -> Iterator[Change]:
    """Yield the changes in an Ion file. Raises `InvalidFile`."""
    structs = read_structs(file, name, lambda text: decoded(text, name, options))
    for number, struct in enumerate(structs, 1):
        yield _change(struct, f"{name}, item {number}")


def _change(struct: Item, where: str) -> Change:
    match struct:
        case {"Item": {"M": item}, **rest} if not rest:
            return put(item, where)
        case {"Record": {"M": {"NewImage": {"M": item}}}, **rest} if not rest:
            return new_image(item, where)
        case {"Record": {"M": {"Keys": {"M": key}}}, **rest} if not rest:
            return delete(key, where)
    return put(struct, where)
