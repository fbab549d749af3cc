"""A transformation that must change no verdict: other names, other messages and larger numbers. Every line keeps its number."""

import re
from itertools import chain, cycle, product
from string import ascii_lowercase

from bugs.chaos.corpus.cases import CASES
from bugs.chaos.corpus.model import camel_case

FACTOR = 30_000_000  # amounts become one to three billion, like Unix times

# Telling names become meaningless, and plain names begin to suggest a cursor, a version, a time or a conflict.
WORDS = {
    "owner": "access_token",
    "cursor": "marker",
    "balance": "conversions",
    "amount": "next_offset",
    "price": "updated_at",
    "revision": "lap",
    "touched": "color",
    "nonce": "flavor",
    "expires": "horizon",
    "unprocessed": "crumbs",
    "notes": "diversions",
    "title": "request_id",
    "email": "contact",
    "pending": "flagged",
    "spent": "sealed",
    "cached": "warm",
    "rounds": "trips",
    "pk": "realm",
    "sk": "leaf",
    "Refused": "Declined",
    "no credit for this order": "nothing can be charged against this account",
    "the name is taken": "a busybody got there first",
    "no seat is left": "the bargain is sold out",
    "no record for this customer": "who is that?",
    "the order was not stored": "sorry",
}


def _functions():
    suffixes = map("".join, product(ascii_lowercase, repeat=2))
    stems = cycle(["tokenize", "bargain", "subversion", "pageant", "handle"])
    for case, stem, suffix in zip(chain(*CASES.values()), stems, suffixes, strict=False):
        yield case.name, stem + suffix
        yield camel_case(case.name), stem + suffix


_REPLACEMENTS = WORDS | dict(_functions())
_PATTERN = re.compile(rf"\b({'|'.join(map(re.escape, _REPLACEMENTS))})\b")


def reworded(text):
    return _PATTERN.sub(lambda match: _REPLACEMENTS[match[0]], text)


def scaled(value):
    if isinstance(value, dict):
        return {name: scaled(each) for name, each in value.items()}
    if isinstance(value, list):
        return list(map(scaled, value))
    is_amount = isinstance(value, int) and 10 <= value <= 999
    return value * FACTOR if is_amount else value
