"""Finds the flags that Go, Maven and Gradle take from their variables and their configuration files."""

import re
import sys
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path, PureWindowsPath
from typing import Final

_GO_FLAGS: Final = re.compile(r"^GOFLAGS=(.*)", re.MULTILINE)
_MAVEN_COMMENT: Final = re.compile(r"^[ \t]*#.*", re.MULTILINE)
_GRADLE_PROPERTY: Final = re.compile(
    r"(?:^[ \t]*|(?<![^\s\"'])-D)org\.gradle\.(parallel|configuration-cache|workers\.max)[ \t]*[=: \t][ \t]*(\w+)",
    re.MULTILINE,
)


def with_configured_flags(
    arguments: Sequence[str], environment: Mapping[str, str], project: Path
) -> Sequence[str]:
    """Return a command with the flags that its runner is configured with. A later flag overrides an earlier one."""
    runner, *own = arguments
    match PureWindowsPath(runner).stem:
        case "go":
            return [runner, *_of_go(environment), *own]
        case "mvn" | "mvnw":
            return [runner, *_of_maven(environment, project), *own]
        case "gradle" | "gradlew":
            return [runner, *_of_gradle(own, environment, project), *own]
    return arguments


def _of_go(environment: Mapping[str, str]) -> list[str]:
    """The variable GOFLAGS replaces the flags that `go env -w` has stored."""
    defaults = ["-p=1", "-parallel=1"] if environment.get("GOMAXPROCS") == "1" else []
    stored = _text_of(Path(environment.get("GOENV") or _configuration_folder(environment) / "go/env"))
    return defaults + (environment.get("GOFLAGS") or " ".join(_GO_FLAGS.findall(stored)[-1:])).split()


def _configuration_folder(environment: Mapping[str, str]) -> Path:
    """Return the folder of Go's `os.UserConfigDir`."""
    folders = {"win32": environment.get("APPDATA"), "darwin": Path.home() / "Library/Application Support"}
    return Path(folders.get(sys.platform) or environment.get("XDG_CONFIG_HOME") or Path.home() / ".config")


def _of_maven(environment: Mapping[str, str], project: Path) -> list[str]:
    stored = _MAVEN_COMMENT.sub("", _text_of(_root_of(project, ".mvn") / ".mvn/maven.config"))
    return [*stored.split(), *environment.get("MAVEN_ARGS", "").split()]


def _of_gradle(own: Sequence[str], environment: Mapping[str, str], project: Path) -> Iterator[str]:
    """Yield the flag for each property that says how many tasks run at a time, in the order of Gradle's precedence."""
    root = _root_of(project, "settings.gradle", "settings.gradle.kts")
    home = Path(environment.get("GRADLE_USER_HOME") or Path.home() / ".gradle")
    stored = (_text_of(folder / "gradle.properties") for folder in (root, home))
    for name, value in _GRADLE_PROPERTY.findall(
        "\n".join([*stored, environment.get("GRADLE_OPTS", ""), *own])
    ):
        if name == "workers.max":
            yield f"--max-workers={value}"
        else:
            yield f"--{name}" if value.lower() == "true" else f"--no-{name}"


def _root_of(project: Path, *markers: str) -> Path:
    """Return the root of a build, which may be started in one of its modules."""
    folders = project, *project.parents
    return next((each for each in folders if any((each / name).exists() for name in markers)), project)


def _text_of(file: Path) -> str:
    return file.read_text(encoding="utf-8-sig", errors="replace") if file.is_file() else ""
