"""Ranks of many vectors in a search: the nearest vector has the lowest one.

They only choose the candidates. The Score of each candidate is computed separately (`trinamo.model.values.vectors`), so
searches have the same results with NumPy and without it. NumPy is an optional dependency. To rank 100,000 vectors of 256
numbers takes 15 ms with it, and a second without.

NumPy is fast with 32 bits, but many different ranks are equal then. So these only exclude the vectors that certainly have a
higher rank than the nearest ones. The ranks of the others are computed with 64 bits.
"""

import math
from array import array
from operator import mul, truediv
from typing import Any, Final

from trinamo.model.values.vectors import COSINE, EUCLIDEAN, unpacked_vector
from trinamo.world.threads import run_in_thread

ROUNDING: Final = 2.0**-24  # the maximum relative error of an operation with 32 bits
SQUARED_MIN: Final = 1e-15  # the square of a smaller number has few of these bits left

_numpy: Any = None


async def load_numpy() -> None:
    """Import NumPy, if it is installed. That takes 0.2 s, so a worker thread does it."""
    global _numpy
    _numpy = await run_in_thread(_imported_numpy)


def _imported_numpy() -> Any:
    try:
        import numpy
    except ImportError:
        return None
    return numpy


def lengths(vectors: array[float], size: int) -> array[float]:
    """Return the lengths of vectors of `size` numbers each, but 1 for a vector of length 0."""
    if _numpy is not None:
        rows = _numpy.frombuffer(vectors, _numpy.float32).reshape(-1, size).astype(_numpy.float64)
        found = _numpy.sqrt(_numpy.einsum("ij,ij->i", rows, rows))
        return array("d", _numpy.where(found == 0, 1, found).tolist())
    return array("d", [math.hypot(*vectors[at : at + size]) or 1.0 for at in range(0, len(vectors), size)])


def ranked_vector(function: str, packed: bytes) -> array[float]:
    """Return the numbers of a packed vector as `nearer` needs them for the vector that is sought.

    It has the length 1, unless distances are EUCLIDEAN. So products are neither too large nor too small for 32 bits.
    """
    numbers = unpacked_vector(packed)
    length = 1.0 if function == EUCLIDEAN else math.hypot(*numbers) or 1.0
    return array("d", [number / length for number in numbers])


def nearer(
    function: str,
    sought: array[float],
    vectors: array[float],
    lengths: array[float],
    first: int,
    last: int,
    rank_max: float,
) -> list[tuple[float, int]]:
    """Return the ranks below `rank_max` of the vectors from `first` to before `last`, each with its position.

    `vectors` has the numbers of all vectors, one vector after the other.
    """
    if _numpy is not None:
        return _nearer_with_numpy(function, sought, vectors, lengths, first, last, rank_max)
    numbers, size = sought.tolist(), len(sought)
    rows = [vectors[start : start + size] for start in range(first * size, last * size, size)]
    if function == EUCLIDEAN:
        ranks = [math.dist(numbers, row) for row in rows]
    else:
        ranks = [-sum(map(mul, numbers, row)) for row in rows]
        if function == COSINE:
            ranks = list(map(truediv, ranks, lengths[first:last]))
    return [(rank, position) for position, rank in enumerate(ranks, first) if rank < rank_max]


def _nearer_with_numpy(
    function: str,
    sought: array[float],
    vectors: array[float],
    lengths: array[float],
    first: int,
    last: int,
    rank_max: float,
) -> list[tuple[float, int]]:
    """Do the same as `nearer`."""
    query = _numpy.frombuffer(sought, _numpy.float64)
    rows = _numpy.frombuffer(vectors, _numpy.float32).reshape(-1, len(sought))[first:last]
    found_lengths = _numpy.frombuffer(lengths, _numpy.float64)[first:last]
    positions = _numpy.arange(first, last)
    if rank_max < math.inf:
        with _numpy.errstate(all="ignore"):
            ranks = _ranks(function, rows, query.astype(_numpy.float32), found_lengths)
            scale = 1.0 if function == COSINE else ranks if function == EUCLIDEAN else found_lengths
            error = (len(sought) + 8) * ROUNDING * scale + SQUARED_MIN
            near = ~(_numpy.isfinite(ranks) & (ranks - error >= rank_max))
        rows, found_lengths, positions = rows[near], found_lengths[near], positions[near]
    ranks = _ranks(function, rows, query, found_lengths)
    nearest = ranks < rank_max
    return list(zip(ranks[nearest].tolist(), positions[nearest].tolist(), strict=True))


def _ranks(function: str, rows: Any, sought: Any, lengths: Any) -> Any:
    """Return the ranks of the vectors in `rows`, with as many bits as `sought` has."""
    if function == EUCLIDEAN:
        differences = rows - sought
        return _numpy.sqrt(_numpy.einsum("ij,ij->i", differences, differences))
    products = -_numpy.einsum("ij,j->i", rows, sought)
    return products / lengths if function == COSINE else products


def numbers_per_answer() -> int:
    """Return how many numbers of vectors can be compared in about a millisecond."""
    return 1 << 15 if _numpy is None else 1 << 19
