# /// script
# dependencies = [
#     "anyio>=4.6,<5",
#     "attrs>=23.2",
#     "cbor2>=6,<7",
#     "click>=8.1.3,<9",
#     "google-crc32c>=1.8,<2",
#     "httptools>=0.7.1,<0.10",
#     "orjson>=3.11.1,<4",
#     "outcome>=1.3,<2",
#     "prometheus-client>=0.21,<1",
#     "psutil>=6; sys_platform != 'linux'",
#     "python-hcl2>=8.3,<9",
#     "pyyaml>=6.0.3,<7",
#     "regex>=2025.7.29",
#     "rich>=13.9",
#     "rocksdict>=0.3.29,<0.4",
#     "sortedcontainers>=2.4,<3",
#     "structlog>=24.1",
#     "trio>=0.30,<0.40",
# ]
# ///
"""Runs the command `trinamo` of this installation on another Python, for which uv installs the packages above (PEP 723).

`trinamo.lsm.remedy` prints the command. It needs no wheel or clone from which Trinamo was installed, which may be
gone. The installation's other packages stay off the path, because they were built for its own Python.
"""

import os
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

if __name__ == "__main__":
    folder = Path(__file__).resolve().parents[1]
    is_clone = not (folder / "lsm").is_dir()  # there, several source folders make up the namespace
    folders = [str(each) for each in (folder.parents[1].glob("*/trinamo") if is_clone else [folder])]
    with TemporaryDirectory() as root:  # a module in a file, so that child processes find it too
        Path(root, "trinamo.py").write_text(f"__path__ = {folders!a}\n", encoding="ascii")
        sys.path.insert(0, root)
        os.environ["PYTHONPATH"] = os.pathsep.join(filter(None, [root, os.environ.get("PYTHONPATH")]))

        from trinamo.cli.main import main

        main()
