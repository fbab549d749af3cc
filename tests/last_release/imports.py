"""Points the imports of old tests at the modules that have their internal names today. Public imports never change."""

import functools
import importlib
import re
from pathlib import Path

import trinamo

PUBLIC = ("trinamo.client", "trinamo.client.errors", "trinamo.testing", "trinamo.testing.containers")
# A pattern also finds the imports in strings, which tests run as subprocesses.
IMPORT = re.compile(r"^( *)from (trinamo[\w.]*) import (\([\w\s,]+\)|\w[\w ,]*$)", re.MULTILINE)
DEFINITION = re.compile(r"^(?:class |def |async def |(?=\w+(?:: .*)? = ))(\w+)", re.MULTILINE)


def with_current_imports(text):
    return IMPORT.sub(_rewritten, text)


def _rewritten(match):
    indent, module, listed = match.groups()
    entries = [each.split() for each in listed.strip("()").split(",") if each.strip()]
    if module in PUBLIC or all(_has(module, words[0]) for words in entries):
        return match[0]
    statements = [_statement(module, words[0], words[-1]) for words in entries]
    return indent + "; ".join(statements) + "\n" * match[0].count("\n")  # the line numbers stay


def _statement(module, name, alias):
    homes = [module] if _has(module, name) else _homes().get(name, [])
    scores = [len(set(home.split(".")) & set(module.split("."))) for home in homes]
    nearest = [home for home, score in zip(homes, scores, strict=True) if score == max(scores)]
    if len(nearest) == 1:
        return f"from {nearest[0]} import {name} as {alias}"
    return f"from last_release.plugin import Gone; {alias} = Gone('{module}.{name}')"


@functools.cache
def _has(module, name):
    try:
        if not hasattr(importlib.import_module(module), name):
            importlib.import_module(f"{module}.{name}")
    except ModuleNotFoundError as error:
        return not error.name.startswith("trinamo")
    return True


@functools.cache
def _homes():
    """Return the modules that define each name, and the packages that have a module of that name."""
    homes = {}
    for folder in {Path(each).resolve() for each in trinamo.__path__}:
        for path in folder.rglob("*.py"):
            module = ".".join(path.relative_to(folder.parent).with_suffix("").parts).removesuffix(".__init__")
            package, _, stem = module.rpartition(".")
            homes.setdefault(stem, []).append(package)
            for name in set(DEFINITION.findall(path.read_text())):
                homes.setdefault(name, []).append(module)
    return homes
