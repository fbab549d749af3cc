"""Reports values that will not be read back as they were written.

Earlier releases stored these values, so an error, or a warning under `-W error`, would break programs that work.
"""

import functools


@functools.lru_cache(1_024)
def report(message: str) -> None:
    """Log a message once."""
    import logging

    logging.getLogger("trinamo.client").warning(message)
