"""Random texts, and random damage to files and trees."""

CHARACTERS = [
    *"abAZ019 ,;|\t\r\n\"'\\/$%{}[]():*?.-=#é€😀\x00\x1b\x7f\u2028",
    "${",
    "$4",
    "null",
    "'''",
    "//",
]
ODD_VALUES = (
    None,
    True,
    0,
    -1,
    1.5,
    1e308,
    2**63,
    "",
    "²",
    "*",
    "9" * 5000,
    "\x00",
    [],
    {},
    [[]],
    [None],
    {"": {}},
)
_PIECES = [each.encode() for each in CHARACTERS] + [
    b"\xff",
    b"\xef\xbb\xbf",
    b"\\ud800",
    b"1e999",
    b"::",
    b"$0",
]


def text(random, shortest=0):
    return "".join(random.choices(CHARACTERS, k=random.randint(shortest, 5)))


def damaged(random, content):
    """Return bytes with a few parts removed, replaced, moved or repeated."""
    for _ in range(random.randint(1, 3)):
        start = random.randint(0, len(content))
        end = start + random.choice((0, 1, 1, 4, 20))
        other = random.randint(0, len(content))
        repeated = content[start:end] * random.choice((2, 2, 2, 40, 1500))
        choices = (b"", random.randbytes(1), random.choice(_PIECES), content[other : other + 12], repeated)
        content = content[:start] + random.choice(choices) + content[end:]
    return content


def reshaped(random, tree):
    """Return a tree of JSON in which one value is missing, wrapped, or of another type."""
    if not isinstance(tree, dict | list) or not tree or random.random() < 0.15:
        return random.choice((random.choice(ODD_VALUES), text(random), [tree], {text(random): tree}))
    copy = tree.copy()
    key = random.choice(list(tree) if isinstance(tree, dict) else range(len(tree)))
    if random.random() < 0.1:
        del copy[key]
    else:
        copy[key] = reshaped(random, tree[key])
    return copy
