"""Checks that the dependencies have wheels on every supported platform: `tools/wheels.py [UV]`. `tools/release` runs it.

It resolves them with uv, and installs nothing. A missing wheel is an error, unless `GAPS` and docs/start/install.md list it.
"""

import itertools
import re
import subprocess
import sys
import tomllib
from collections.abc import Iterator, Sequence
from pathlib import Path

PROJECT = Path(__file__).resolve().parent.parent / "pyproject.toml"
PYTHONS = ("3.14", "3.15")
PLATFORMS = (
    "x86_64-manylinux_2_28",
    "aarch64-manylinux_2_28",
    "x86_64-manylinux_2_39",
    "aarch64-manylinux_2_39",
    "x86_64-unknown-linux-musl",
    "aarch64-unknown-linux-musl",
    "x86_64-apple-darwin",
    "aarch64-apple-darwin",
    "x86_64-pc-windows-msvc",
    "aarch64-pc-windows-msvc",
)
GAPS = {
    "cbor2": r".* x86_64-apple-darwin",
    "google-crc32c": r".* (.*-musl|aarch64-pc-windows-msvc)",
    "orjson": r"3\.15 .*-manylinux_2_28",
}
"""Packages that are built from source on the targets, `PYTHON PLATFORM`, that match."""


def main() -> int:
    uv = sys.argv[1] if sys.argv[1:] else "uv"
    requirements = tomllib.loads(PROJECT.read_text(encoding="utf-8"))["project"]["dependencies"]
    problems = list(find_problems(uv, requirements, PYTHONS, PLATFORMS))
    for problem in problems:
        print(f"trinamo: {problem}", file=sys.stderr)
    return 1 if problems else 0


def find_problems(
    uv: str, requirements: Sequence[str], pythons: Sequence[str], platforms: Sequence[str]
) -> Iterator[str]:
    for python, platform in itertools.product(pythons, platforms):
        gaps = {name for name, targets in GAPS.items() if re.fullmatch(targets, f"{python} {platform}")}
        wanted = [each for each in requirements if re.split(r"[^\w.-]", each)[0] not in gaps]
        command = [uv, "pip", "compile", "--quiet", "-", "--python", sys.executable, "--only-binary", ":all:"]
        command += ["--python-version", python, "--python-platform", platform]
        ended = subprocess.run(
            command, input="\n".join(wanted), capture_output=True, encoding="utf-8", check=False
        )
        if ended.returncode:
            yield f"Python {python} on {platform}: {' '.join(ended.stderr.split())}"


if __name__ == "__main__":
    sys.exit(main())
