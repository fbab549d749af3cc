"""Hides values in the commands that reports show, such as the password in `npm test --password hunter2`.

There are two levels:

* For the terminal, `without_secrets` hides what looks secret: logins, and values whose names say so.
* No list of names is complete, and files such as SARIF get uploaded. So for files, `without_parameters` and
  `without_arguments` also hide every value that is not known to be harmless.

A command should still work when it is pasted. So the patterns have exceptions for what only looks secret, such as
`--partition-key` or the script `test:unit`.
"""

import os
import re
from collections.abc import Iterator, Sequence
from itertools import pairwise
from typing import Final

HIDDEN: Final = "REDACTED"

no_echo_parameters: Final[set[str]] = set()
"""The names of the `NoEcho` parameters in the templates that this process has read."""

_HARMLESS_KEYS: Final = ("partition", "sort", "hash", "range", "primary", "index", "table", "cache")
_KEY: Final = "[a-z0-9]" + "".join(f"(?<!{each})" for each in _HARMLESS_KEYS) + "(?:[_.-]key|(?-i:Key))"
"""The end of a name such as `signing_key` or `signingKey`, but not of `partition_key`."""
_SECRET_NAME: Final = (
    r"(?!--no-)[\w.-]*(?:(?<!by)pass(?:word|wd|phrase)?|pwd|jwt|secret|token|credentials"
    rf"|(?:api|access|private|secret)[_-]?key(?:[_-]?base)?|{_KEY})"
)
_VALUE: Final = r"""(?:"[^"]*"|'[^']*'|[^\s&;'"]+)"""
# In each pattern of `_IN_URL` and `_IN_TEXT`, the first group stays, and the rest of the match is hidden.
_IN_URL: Final = (
    rf"(?i)([?&]{_SECRET_NAME}=)[^\s&]+",
    r"(://[^\s/:]*:)[^\s/]+(?=@)",
    r"(://)[^\s/:?]+(?=(?::[^\s/]*)?@)",  # the user may be a token
)
_IN_TEXT: Final = (
    rf"""(?i)((?:^|[\s='"])(?=--){_SECRET_NAME} +)(?!-){_VALUE}""",
    r"""((?i:authorization: *(?:\w+ +)?)|(?:^|[='"])Bearer +)[^\s'"]+""",
    rf"""(?i)((?:^|[='"])(?=\w+-){_SECRET_NAME}: *)[^\s'"]+""",  # a header
    rf'(?i)("{_SECRET_NAME}" *: *")(?:\\.|[^"])*',
)
# `user:password` looks like `redis:alpine`. So it counts as a login only after a name such as --user, or before @host.
_LOGIN_NAME: Final = r"(?:[\w.-]*(?:auth|user|login|creds?|account|admin)|-u)"
_LOGIN: Final = r"""(?![a-z]:[\\/])[\w.@+-]+:(?!//|:)[^\s'"]*"""
# In these settings, NAME= is a table, a function or a column, such as RefreshToken. A replay token looks like a login.
_NAMES_RESOURCE: Final = (
    r"--(?:init|types|function|trigger|dynamodb-replay)|dynamodb_(?:tables|types)|\w+_REPLAY"
)
# The starts of commands whose next word names a package of a workspace, or a script, target or program.
_BEFORE_PACKAGE: Final = (
    r"(?:yarn workspace|npm(?: run)? (?:-w|--workspace)|(?:pnpm|bun)(?: run)? (?:-F|--filter))"
)
_BEFORE_SCRIPT: Final = rf"(?:{_BEFORE_PACKAGE} \S+|npm|pnpm|yarn|bun)(?: run)?|(?:uv|poetry) run|npx|make|(?:\./)?gradlew?|tox -e"
# Go's flags have one hyphen, so only a list tells them from -pPASSWORD.
_GO_FLAG: Final = (
    r"-(?:args|count|cover|coverprofile|failfast|json|parallel|race|run|short|skip|tags|timeout)"
)
_TAKES_NO_VALUE: Final = r"--|-[qvxsB]+|.*=.*"


def is_secret_name(name: str) -> bool:
    return re.fullmatch(_SECRET_NAME, name, re.IGNORECASE) is not None


def without_secrets(words: Sequence[str]) -> list[str]:
    """Replace each login, and each value whose name says that it is a secret."""
    name = f"(?:{'|'.join([_SECRET_NAME, *map(re.escape, sorted(no_echo_parameters))])})"
    shown = []
    for at, (before, word) in enumerate(pairwise(["", *words])):
        follows_flag = before.startswith("--") and is_secret_name(before)
        text = HIDDEN if follows_flag and not word.startswith("-") else word
        patterns = list(_IN_URL)
        if not any(re.fullmatch(_NAMES_RESOURCE, each) for each in (before, word.partition("=")[0])):
            text = _without_logins("" if _names_script(words, at) else before, text)
            patterns += [*_IN_TEXT, rf"""(?i)((?:^|[\s?&;='"]){name}=){_VALUE}"""]
            if not re.fullmatch(r"-[a-z]*c", before):  # as in sh -c 'TOKEN=a npm test'
                patterns.append(rf"(?im)(^(?:[\w-]+=){{0,2}} *{name} *=).+")  # its value may have spaces
                patterns.append(rf"(?is)(^(?:--parameter=)?{name}=).+")  # or lines
        for pattern in patterns:
            text = re.sub(pattern, rf"\1{HIDDEN}", text)
        shown.append(text)
    return shown


def _names_script(command: Sequence[str], at: int) -> bool:
    """Whether a known runner takes this word as the name of a script or of its package."""
    is_name = re.fullmatch(r"(?:@[\w.-]+/)?[\w:][\w:.-]*", command[at])
    return bool(is_name and re.fullmatch(f"{_BEFORE_PACKAGE}|{_BEFORE_SCRIPT}", " ".join(command[:at])))


def _without_logins(before: str, word: str) -> str:
    """Replace each `user:password` in a word. `before` is the previous word, which may be the flag that names it."""
    start = "^|" if re.fullmatch(_LOGIN_NAME, before, re.IGNORECASE) else ""
    named = rf"""(?i)({start}(?<![\w.-])(?:{_LOGIN_NAME}=|(?=-){_LOGIN_NAME} +)['"]?){_LOGIN}"""
    for pattern in named, rf"(?i)(^|[\s=])(?!npm:){_LOGIN}(?=@)":
        word = re.sub(pattern, rf"\1{HIDDEN}:{HIDDEN}", word)
    return word


def without_parameters(words: Sequence[str]) -> Iterator[str]:
    """In Trinamo's own flags and settings, replace the value of each template parameter, and the query of each URL."""
    for before, word in pairwise(["", *words]):
        flag, _, value = word.partition("=")
        if before == "--parameter":
            yield without_value(word)
        elif value and flag in ("--parameter", "dynamodb_parameters"):
            pairs = [value] if flag == "--parameter" else value.splitlines()
            yield f"{flag}=" + "\n".join(map(without_value, pairs))
        else:
            yield re.sub(r"(://[^\s?]*\?)\S+", rf"\1{HIDDEN}", word)


def without_value(assignment: str) -> str:
    return re.sub(r"(?s)=.*", f"={HIDDEN}", assignment)


def without_arguments(command: Sequence[str]) -> Iterator[str]:
    """Hide the values in a user's command. Keep the program, its script, subcommands and files, and the names of options."""
    has_options = may_be_value = False
    for at, (before, word) in enumerate(pairwise(["", *command])):
        if before.startswith("-"):
            may_be_value = not re.fullmatch(_TAKES_NO_VALUE, before)
        if at == 0 or word == "--" or (word == "-m" and "python" in before) or _names_script(command, at):
            yield word
        elif re.match(r"--?[a-zA-Z]", word):
            has_options = True
            # In any other option, a value may follow the first letter directly, as in -pPASSWORD.
            is_named = len(word) == 2 or re.match(r"--[\w.:-]+(=|\Z)|-D[\w.-]+=[^=]|-[qvxs]+\Z", word)
            is_of_go = command[0] == "go" and re.fullmatch(_GO_FLAG, word.partition("=")[0])
            yield without_value(word) if is_named or is_of_go else word[:2] + HIDDEN
        else:
            # Before the first option, a short lowercase word is taken for a subcommand. An assignment keeps its name.
            is_plain = not has_options and re.fullmatch(r"(?s)[a-z:./]{1,20}|\w+=[^=].*", word)
            is_kept = is_plain or _selects_tests(word, may_be_value=has_options and may_be_value)
            yield without_value(word) if is_kept else HIDDEN


def _selects_tests(word: str, *, may_be_value: bool) -> bool:
    """Whether a word is an existing path, a test's ID, Go's `folder/...` or a goal of Maven."""
    path = re.sub(r"(?<=\.py)::.*|(?<=/)\.\.\.\Z", "", word)
    if may_be_value and not re.search(r"[./\\]|^tests\Z", path):
        return False  # a password such as "postgres" or "test" may also be the name of a folder
    return word in ("test", "verify") or os.path.exists(path)


def without_template_error(notice: str) -> str:
    """Cut the reason why the deployment check left out a part of a template. It may quote a parameter."""
    return re.sub(
        r"^( {4}(?:skipped|to check more, resolve) .*?) \(.*", r"\1 (see the terminal, with -v)", notice
    )
