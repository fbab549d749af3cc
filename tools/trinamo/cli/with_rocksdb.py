# /// script
# dependencies = [
#     "attrs>=23.2",
#     "cbor2>=6,<7",
#     "click>=8.1.3,<9",
#     "google-crc32c>=1.8,<2",
#     "orjson>=3.11.1,<4",
#     "outcome>=1.3,<2",
#     "rocksdict>=0.3.29,<0.4",
#     "sortedcontainers>=2.4,<3",
#     "structlog>=24.1",
#     "trio>=0.30,<0.40",
# ]
# ///
"""Runs `trinamo convert` of this installation on another Python, for which uv installs the packages above (PEP 723).

`trinamo.lsm.conversion_advice` prints the command. It needs no wheel or clone from which Trinamo was installed, which may be
gone. The installation's other packages stay off the path, because they were built for its own Python.
"""

import sys
from pathlib import Path
from types import ModuleType

if __name__ == "__main__":
    folder = Path(__file__).resolve().parents[1]
    is_clone = not (folder / "lsm").is_dir()  # there, several source folders make up the namespace
    package = sys.modules["trinamo"] = ModuleType("trinamo")
    package.__path__ = [str(each) for each in (folder.parents[1].glob("*/trinamo") if is_clone else [folder])]

    from trinamo.cli.main import main

    main()
