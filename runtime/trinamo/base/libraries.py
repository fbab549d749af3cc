"""The message for a version of another library that lacks a name which Trinamo uses."""


class UnsupportedLibrary(RuntimeError):
    """A feature cannot run with the installed version of a library."""


def unsupported(library: str, version: str | None, name: str | None, effect: str) -> str:
    """Return the line for a name that a library lacks. `effect` says what does not work without it."""
    release = f"{library} {version}" if version else f"this version of {library}"
    return f"Trinamo does not support {release} (it has no {name}), so {effect}: update Trinamo"
