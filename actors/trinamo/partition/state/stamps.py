"""Stamps: when and where an item of a global table was last written (docs/design/regions.md).

    STAMP    key of the item    time 8 | member | 0 | stable time 8 | CBOR {member: time} or nothing

Of two writes to an item, that with the greater stamp wins. Stamps compare as bytes: by their time, then by their member, whose
name begins with its Region. A stamp without an item is a tombstone. The rest of a stamp is a version vector: it says which
writes of other members the item had seen. That decides no conflict, but tells a conflict from a later write.

The time of an expiry directly follows that of the expired version. Its vector has the time of the deletion under "expired".
"""

import struct
from typing import Final

import cbor2

_TIME: Final = struct.Struct(">Q")
_SIZE: Final = _TIME.size
_EXPIRED: Final = "expired"  # no member has this name
_EXPIRED_KEY: Final = cbor2.dumps(_EXPIRED)


def next_stamp(time_us: int, member: bytes, stable_us: int, replaced: bytes | None) -> bytes:
    """Return the stamp of a write in `member`, whose name ends with the zero byte."""
    seen = b""
    if replaced is not None:
        seen = replaced[replaced.index(0, _SIZE) + 1 + _SIZE :]
        if _EXPIRED_KEY in seen:
            seen = cbor2.dumps({name: at for name, at in cbor2.loads(seen).items() if name != _EXPIRED})
        if not replaced.startswith(member, _SIZE):
            vector = cbor2.loads(seen) if seen else {}
            seen = cbor2.dumps(vector | {member_of(replaced): time_of(replaced)})
    return _TIME.pack(time_us) + member + _TIME.pack(stable_us) + seen


def as_expiry(stamp: bytes, deleted_us: int) -> bytes:
    """Return a stamp that is marked as that of a deletion by TTL at `deleted_us`."""
    start = stamp.index(0, _SIZE) + 1 + _SIZE
    return stamp[:start] + cbor2.dumps(_vector_of(stamp) | {_EXPIRED: deleted_us})


def is_expiry(stamp: bytes) -> bool:
    """Whether a write is a deletion by TTL."""
    return _EXPIRED_KEY in stamp and _EXPIRED in _vector_of(stamp)  # the first test saves decoding


def made_at(stamp: bytes) -> int:
    """Return when a write was made, for reports. For an expiry, that is later than `time_of`."""
    return _vector_of(stamp)[_EXPIRED] if is_expiry(stamp) else time_of(stamp)


def _vector_of(stamp: bytes) -> dict[str, int]:
    encoded = stamp[stamp.index(0, _SIZE) + 1 + _SIZE :]
    return cbor2.loads(encoded) if encoded else {}


def journal_stamp(time_us: int, member: bytes, stable_us: int, writer: str) -> bytes:
    """Return the stamp of a write in a journal. No writes are concurrent there, so its vector only names the writing Region."""
    return _TIME.pack(time_us) + member + _TIME.pack(stable_us) + cbor2.dumps({writer: 0})


def earlier_stamp(stamp: bytes, by_us: int) -> bytes:
    """Return a stamp with all its times moved back."""
    end = stamp.index(0, _SIZE) + 1
    time, stable = (_TIME.pack(max(0, time_of(each) - by_us)) for each in (stamp, stamp[end:]))
    seen = stamp[end + _SIZE :]
    seen = seen and cbor2.dumps({name: max(0, at - by_us) for name, at in cbor2.loads(seen).items()})
    return time + stamp[_SIZE:end] + stable + seen


def writer_of(stamp: bytes) -> str:
    """Return the Region whose request a journal has stamped."""
    vector = stamp[stamp.index(0, _SIZE) + 1 + _SIZE :] if stamp else b""
    return next(iter(cbor2.loads(vector)), "") if vector else ""


def time_of(stamp: bytes) -> int:
    """Return the hybrid timestamp of a write."""
    time_us: int = _TIME.unpack_from(stamp)[0]
    return time_us


def member_of(stamp: bytes) -> str:
    """Return the member in which a write was made."""
    return stamp[_SIZE : stamp.index(0, _SIZE)].decode()


def is_from(stamp: bytes, member: bytes) -> bool:
    """Whether a write was made in `member`, whose name ends with the zero byte."""
    return stamp.startswith(member, _SIZE)


def has_seen(stamp: bytes, other: bytes) -> bool:
    """Whether a write was made after that of another member had arrived."""
    rest = stamp[stamp.index(0, _SIZE) + 1 :]
    vector: dict[str, int] = cbor2.loads(rest[_SIZE:]) if rest[_SIZE:] else {}
    return time_of(other) <= max(time_of(rest), vector.get(member_of(other), 0))
