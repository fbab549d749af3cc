"""The bytes on the hold of a test run (`trinamo.server.service.run_holds`). The pytest plugin reads them without the server's imports."""

from typing import Final

HOLD: Final = b"\x01"  # no HTTP message begins with it
RESTORED: Final = b"\x02"
MAY_RESTART: Final = b"\x03"  # until the next `HOLD`
