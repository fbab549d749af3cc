"""The files of a Terraform module: its configuration, the values of its variables, and where its modules are."""

import re
from collections.abc import Iterable
from pathlib import Path
from typing import Final

import attrs

from trinamo.server.init.source import Source
from trinamo.templates.documents import parse, read_source
from trinamo.templates.reading import Reading, members
from trinamo.templates.repeated_keys import check_repeated_keys
from trinamo.templates.terraform.syntax import (
    Block,
    Expression,
    blocks_of_json,
    parse_blocks,
    parse_hcl,
)

_SUFFIXES: Final = (".tf", ".tofu", ".tf.json", ".tofu.json")
_BLOCK: Final = re.compile(
    r'^[ \t]*(?:(?:resource|data|module|variable|provider)(?:[ \t]+"?[\w-]+"?){1,2}|locals|terraform)[ \t]*\{',
    re.MULTILINE,
)
_YAML_MEMBER: Final = re.compile(r"^(?:Resources|resources|service):", re.MULTILINE)


@attrs.define(eq=False)
class Files:
    """The blocks of a module. The keys of `named` are the kind and the labels of each."""

    directory: Path
    named: dict[tuple[str, ...], Block] = attrs.field(factory=dict)
    locals: dict[str, Expression] = attrs.field(factory=dict)
    providers: list[Block] = attrs.field(factory=list)

    def add(self, file: Block) -> None:
        """Add the blocks of a file. They hide earlier ones of the same name, and those of an override file change them."""
        overrides = is_override(Path(file.source.name))
        for block in file.blocks:
            key = (block.kind, *block.labels)
            if block.kind == "locals":
                self.locals |= block.arguments
            elif key in (("provider", "aws"), ("provider", "awscc")):
                self.providers.insert(0, block)
            elif overrides and key in self.named:
                old, kinds = self.named[key], {each.kind for each in block.blocks}
                blocks = [each for each in old.blocks if each.kind not in kinds] + block.blocks
                self.named[key] = attrs.evolve(old, arguments=old.arguments | block.arguments, blocks=blocks)
            else:
                if key in self.named:  # Terraform refuses this; here no table is lost by it
                    self.named[(*key, str(len(self.named)))] = self.named[key]
                self.named[key] = block


def is_configuration(path: Path) -> bool:
    """Return whether Terraform reads a file of this name as part of a module."""
    return path.name.lower().endswith(_SUFFIXES) and not path.name.startswith(".")


def is_override(path: Path) -> bool:
    """Return whether the blocks of a file change those of the same name in others."""
    return path.name.partition(".")[0].rpartition("_")[2] == "override"


def is_hcl(source: Source) -> bool:
    """Return whether a file is in Terraform's own syntax."""
    if source.text.lstrip().startswith(("{", "[")) or _YAML_MEMBER.search(source.text):
        return False
    return source.name.lower().endswith((".tf", ".tofu")) or bool(_BLOCK.search(source.text))


def configuration_paths(directory: Path) -> list[Path]:
    """Return the files of a module, with those that override others last."""
    paths = {path for path in directory.iterdir() if is_configuration(path) and path.is_file()}
    hidden = {path for path in paths if for_opentofu(path) != path and for_opentofu(path) in paths}
    return sorted(paths - hidden, key=lambda path: (is_override(path), path))


def for_opentofu(path: Path) -> Path:
    """Return the file that OpenTofu reads instead if it exists: `x.tofu` for `x.tf`."""
    return path.with_name(re.sub(r"\.tf(?=(\.json)?$)", ".tofu", path.name))


def read_configuration(reading: Reading, path: Path) -> Block:
    """Return the content of one file. Raises `ValueError`."""
    source = read_source(path)
    reading.spend_file(source)
    if path.suffix.lower() == ".json":
        tree = dict(members(parse(source), source))
        if not reading.is_survey:
            check_repeated_keys(source)
        return blocks_of_json(source, tree)
    return parse_blocks(reading, source)


def read_module(reading: Reading, directory: Path, paths: Iterable[Path] | None = None) -> Files:
    """Return the blocks of a directory, or of some files in it. A file with an error is skipped."""
    files = Files(directory)
    if not directory.is_dir():
        raise ValueError(f"{directory}: there is no module here")
    for path in configuration_paths(directory) if paths is None else paths:
        reading.opened.add(path.resolve())
        skipped = len(reading.found.skipped)
        with reading.part():
            files.add(read_configuration(reading, path))
        reading.has_skipped_files |= len(reading.found.skipped) > skipped
    return files


def has_values(path: Path) -> bool:
    return path.name.lower().endswith((".tfvars", ".tfvars.json"))


def is_for_module(path: Path, given: Iterable[Path]) -> bool:
    """Whether a file has the values of variables, and is given together with a module."""
    return has_values(path) and any(
        configuration_paths(each) if each.is_dir() else is_configuration(each) for each in given
    )


def read_values(directory: Path, given: Iterable[Path]) -> dict[str, Expression]:
    """Return the values of variables in the files that Terraform reads by itself, and then in the given ones. Raises `ValueError`."""
    paths = (*value_paths(directory), *filter(has_values, given))
    return {name: each for path in paths for name, each in values_in(path).items()}


def value_paths(directory: Path) -> list[Path]:
    """Return the files of values that Terraform reads by itself."""
    patterns = ("terraform.tfvars", "terraform.tfvars.json", "*.auto.tfvars", "*.auto.tfvars.json")
    return [path for pattern in patterns for path in sorted(directory.glob(pattern))]


def values_in(path: Path) -> dict[str, Expression]:
    source = read_source(path)
    if path.suffix.lower() != ".json":
        return parse_hcl(source).arguments
    return {name: Expression(each, source.at(name)) for name, each in members(parse(source), source).items()}


def module_directory(root: Path, caller: Path, names: list[str], written: str) -> Path | None:
    """Return the directory of a module: its source if that is a path, or where `terraform init` has put it."""
    if written.startswith((".", "/")):
        return caller / written
    index = root / ".terraform" / "modules" / "modules.json"
    installed = parse(read_source(index)).get("Modules", []) if index.is_file() else []
    return next((root / each["Dir"] for each in installed if each.get("Key") == ".".join(names)), None)
