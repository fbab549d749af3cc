"""Errors that show the right form of a call, for the usual first guesses. Pure."""

import functools
from collections.abc import Callable, Iterable, Mapping


def checked_batch[T](values: Iterable[T]) -> Iterable[T]:
    """Reject a single item or key. A dict whose keys are objects is a valid batch."""
    if isinstance(values, Mapping) and type(next(iter(values), None)) is str:
        raise TypeError('a batch takes a list, such as [{"id": "a"}], not one dict')
    return values


def taking_only_a_name[**P, T](table: Callable[P, T]) -> Callable[P, T]:
    """Explain `db.table(name, User)`. Unlike `*args`, a decorator leaves the public signature as it is."""

    @functools.wraps(table)
    def checked(*arguments: P.args, **keywords: P.kwargs) -> T:
        if len(arguments) > 2:  # the client and the name
            raise TypeError(
                "table() takes only a name and keywords; pass a class to a read, as in table.get(key, into=User),"
                " or to table.entity(User, key=...)"
            )
        return table(*arguments, **keywords)

    return checked
