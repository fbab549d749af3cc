"""Seeded data files whose rows are known, for the property that a reader accounts for every row and every file.

A file is written without the product's writers. A file without `flaws` must be accepted, so rejecting everything does not pass.
"""

import base64
import gzip
import hashlib
import json
import re
from compression import zstd
from decimal import Decimal
from random import Random

import attrs

BOM = "\ufeff"
LINE_ENDS = ("\n", "\r\n", "\r")
ENDINGS = {"csv": ".csv", "ion": ".ion", "lines": ".jsonl"}
COMPRESSIONS = {"NONE": ("", bytes), "GZIP": (".gz", gzip.compress), "ZSTD": (".zst", zstd.compress)}


@attrs.define(eq=False)
class Row:
    """`item` is what the table may contain, and None for an invalid row. A note with `word` may explain the row's absence."""

    item: dict | None
    word: str | None = None


@attrs.define
class File:
    name: str
    content: bytes = b""
    rows: list[Row] = attrs.Factory(list)
    flaws: list[str] = attrs.Factory(list)


def key_of(item):
    [(code, held)] = item["id"].items()
    return Decimal(held) if code == "N" else held


def is_in(item, table):
    """Return whether a table, which maps keys to items, contains this very item."""
    found = None if item is None else table.get(key_of(item))
    return found is not None and found | {"id": None} == item | {"id": None}


def table_of(items):
    return {key_of(item): item for item in items}


class Writer:
    """Writes the files of one case. They are for one table, whose key is `id`."""

    def __init__(self, seed):
        self.random = Random(seed)
        self.code = self.random.choice("SN")
        self.delimiter = self.random.choice(",;\t|")
        self._flaw_rate = self.random.choice((0, 0.15))
        self._count = 0
        self._keys = []
        self._repeats_keys = self.chance()
        self._has_second_header = False

    def request(self, name):
        return {
            "TableName": name,
            "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
            "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": self.code}],
            "BillingMode": "PAY_PER_REQUEST",
        }

    def chance(self, rate=0.3):
        return self.random.random() < rate

    def flaw(self, file, name):
        if has_it := self.chance(self._flaw_rate):
            file.flaws.append(name)
        return has_it

    def number(self):
        self._count += 1
        return self._count

    def new_file(self, ending, folder=""):
        return File(f"{folder}part{self.number():03}{ending}")

    def item(self, file, word=None, *, is_bare=False):
        """Add a valid row, which may have the key of an earlier one."""
        number = self.number()
        key = str(number)
        if word is None and not is_bare:
            if self._keys and self._repeats_keys and self.chance(0.2):
                file.flaws.append("repeated key")
                key = self.random.choice(self._keys) + ".0" * (self.code == "N" and self.chance(0.5))
            else:
                self._keys.append(key)
        item = {"id": {self.code: key}}
        if not is_bare:
            item["v"] = {"S": f"r{number}" + self.random.choice(("", "", "é", '"', ",;|\t", "\nx", "\rx"))}
        file.rows.append(Row(item, word))
        return item

    def items(self, file, word=None):
        """Add some rows. One may lack its key."""
        found = []
        for _ in range(self.random.choice((1, 2, 3, 3, 30))):
            if len(found) < 3 and word is None and self.flaw(file, "no key"):
                file.rows.append(Row(None))
                found.append({"v": {"S": "no key"}})
            else:
                found.append(self.item(file, word))
        return found

    # Formats. Each adds rows to a file, and returns its lines.

    def csv(self, file):
        names = self.random.choice([["id", "v"], ["v", "id"], *[["id"]] * (self.delimiter == ",")])
        if is_repeated := names != ["id"] and self.flaw(file, "repeated column"):
            names = [*names, "v"]
        lines = [self.delimiter.join(names)]
        for _ in range(self.random.randint(1, 4)):
            item = self.item(file, is_bare=names == ["id"])
            cells = [self._cell(*item[name].values()) for name in names]
            if is_repeated:
                cells[-1], file.rows[-1].item = "other", None
            elif self.flaw(file, "short or long row"):
                cells = cells[:-1] if len(cells) > 1 and self.chance(0.5) else [*cells, "more"]
                file.rows[-1].item = None
            lines.append(self.delimiter.join(cells))
        if not (self._has_second_header or is_repeated) and self.flaw(file, "second header"):
            self._has_second_header, mark = (
                True,
                self.random.choice(("", BOM)),
            )  # as `cat a.csv b.csv` leaves it
            item = {name: {"S": mark * (name == names[0]) + name} for name in names}
            file.rows.append(Row(item if self.code == "S" else None, "repeats the header"))
            lines.append(mark + lines[0])
        return lines

    def _cell(self, text):
        is_quoted = not text.replace(".", "").isalnum() or self.chance()
        return '"' + text.replace('"', '""') + '"' if is_quoted else text

    def lines(self, file):
        """The lines of an export in DynamoDB JSON."""
        lines = [json.dumps({"Item": item}) for item in self.items(file)]
        if self.flaw(file, "two items in a record"):
            first, second = json.dumps(self.item(file, "Item")), json.dumps(self.item(file, "Item"))
            lines.append(f'{{"Item": {first}, "Item": {second}}}')
        return ["".join(lines)] if self.chance(0.1) else lines

    def ion(self, file):
        def struct(item):
            texts = {name: each.get("N") or json.dumps(each["S"]) for name, each in item.items()}
            return "{" + ",".join(f"{name}:{text}" for name, text in texts.items()) + "}"

        records = [f"{{Item:{struct(item)}}}" for item in self.items(file)]
        if self.flaw(file, "two items in a record"):
            records.append(
                f"{{Item:{struct(self.item(file, 'Item'))},Item:{struct(self.item(file, 'Item'))}}}"
            )
        if self.chance():
            return ["$ion_1_0 [", *(f"{each}," for each in records), "]"]
        return [f"$ion_1_0 {each}" for each in records]

    def array(self, file):
        return self._indented(self.items(file))

    def plain(self, file):
        def plain(item):
            return {name: json.loads(each["N"]) if "N" in each else each["S"] for name, each in item.items()}

        items = list(map(plain, self.items(file)))
        return self.random.choice((list(map(json.dumps, items)), self._indented({"rows": items})))

    def scan(self, file):
        items = self.items(file)
        return self._indented({"Items": items, "Count": len(items)})

    def batch(self, file, table="books", *, others=True):
        """A BatchWriteItem request, which may name a table twice."""
        members = []
        for name in [table, *[table] * self.chance(0.2), *["maps"] * (others and self.chance())]:
            is_repeated = bool(members) and name == table
            if is_repeated:
                file.flaws.append("repeated table")
                for row in file.rows:
                    row.word = row.word or table
            puts = [
                {"PutRequest": {"Item": item}} for item in self.items(file, None if name == table else name)
            ]
            if name == table and self.flaw(file, "two requests in a write"):
                file.rows.append(Row(None, "DeleteRequest"))
                puts[-1]["DeleteRequest"] = {"Key": {"id": {self.code: "0"}}}
            members.append(f'"{name}": {json.dumps(puts)}')
        lines = ["{", *(f"{each}," for each in members[:-1]), members[-1], "}"]
        return ['{"RequestItems":', *lines, "}"] if self.chance() else lines

    def model(self, file, table="books"):
        """A model of NoSQL Workbench, with items in a facet."""
        key = {"PartitionKey": {"AttributeName": "id", "AttributeType": self.code}}
        own, facet = self.items(file), {"FacetName": "all", "TableData": self.items(file)}
        if self.flaw(file, "an item instead of a list"):
            facet = [facet, {"FacetName": "one", "TableData": self.item(file, "TableData")}]
        modelled = {"TableName": table, "KeyAttributes": key, "TableData": own}
        facets = facet if isinstance(facet, list) else [facet]
        return self._indented({"DataModel": [modelled | {"TableFacets": facets}]})

    def _indented(self, tree):
        return json.dumps(tree, indent=self.random.choice((None, 1))).split("\n")

    # How a file is saved.

    def save(self, file, lines, compression="NONE", *, bom_is_flaw=False):
        """Give a file its content: with any line ends and blank lines, and compressed in several parts."""
        ends = self.random.choice((*((end,) for end in LINE_ENDS), LINE_ENDS))
        if self.flaw(file, "trailing garbage"):
            lines = [*lines, '"}]']
        text = "".join(line + self.random.choice(ends) * self.random.choice((1, 1, 1, 2)) for line in lines)
        text = text.rstrip("\r\n") if self.chance() else text
        has_bom = self.flaw(file, "byte order mark") if bom_is_flaw else self.chance()
        content = (BOM * has_bom + text).encode()
        cuts = sorted(self.random.randrange(len(content)) for _ in range(self.random.choice((0, 0, 1, 2))))
        parts = [content[start:end] for start, end in zip([0, *cuts], [*cuts, None], strict=True)]
        file.content = b"".join(map(COMPRESSIONS[compression][1], parts))
        if compression != "NONE" and self.flaw(file, "damaged end"):
            file.content = self.random.choice((file.content[:-3], file.content + b"garbage"))
        return file

    def file(self, kind, folder="", compression=None, **options):
        compression = compression or self.random.choice(list(COMPRESSIONS))
        file = self.new_file(ENDINGS.get(kind, ".json") + COMPRESSIONS[compression][0], folder)
        return self.save(file, getattr(self, kind)(file), compression, **options)

    def strays(self, *folders):
        """Return files that somebody left beside those that are meant."""
        kinds = ("csv", "lines", "ion", "scan")
        return [self.file(self.random.choice(kinds), folder) for folder in folders if self.chance()]

    # Folders.

    def export(self, prefix):
        """Return the files of an export to S3, with its manifests."""
        folder, kind = f"{prefix}AWSDynamoDB/01700000000000-0a1b2c3d/", self.random.choice(("lines", "ion"))
        files = [self.file(kind, f"{folder}data/", "GZIP") for _ in range(self.random.randint(1, 2))]
        listed = [
            {
                "itemCount": len(file.rows),
                "md5Checksum": base64.b64encode(hashlib.md5(file.content).digest()).decode(),
                "dataFileS3Key": file.name,
            }
            for file in files
        ]
        return [
            *files,
            File(f"{folder}_started"),
            File(f"{folder}manifest-files.json", "\n".join(map(json.dumps, listed)).encode()),
            File(f"{folder}manifest-summary.json", b"{}"),
            *self.strays(f"{folder}data/", folder, f"{prefix}AWSDynamoDB/old{self.number():03}/data/"),
            *self.strays(f"{prefix}more{self.number():03}/"),
        ]

    def dump(self, folder, table="books"):
        """Return the files of a table that dynamodump saved."""
        return [
            File(f"{folder}schema.json", json.dumps({"Table": self.request(table)}).encode()),
            *(self.file("scan", f"{folder}data/", "NONE") for _ in range(self.random.randint(1, 2))),
            *self.strays(folder, f"{folder}data/", f"more{self.number():03}/"),
        ]


def write_all(directory, files):
    for file in files:
        (directory / file.name).parent.mkdir(parents=True, exist_ok=True)
        (directory / file.name).write_bytes(file.content)


def check_rows(files, table, notes, replaced, skips):
    """Check that each row is in the table, named by a note, or counted as replaced by a later row.

    A note explains all rows of a file if it matches the pattern `skips`, in which NAME is the file or its folder.
    """
    lost, kept = [], 0
    for file in files:
        names = [part for part in file.name.split("/") if part.startswith(("part", "more", "old"))]
        own = [note for note in notes if any(name in note for name in names)]
        is_named = any(re.search(skips.replace("NAME", name), note) for note in own for name in names)
        for row in file.rows:
            if row.word == "repeats the header":  # it must not be in the table
                continue
            is_noted = row.word is not None and any(row.word in note for note in own)
            if is_in(row.item, table):
                kept += 1
                assert not is_named, f"{file.name} was read, although a note says otherwise"
            elif not (is_named or is_noted) or (is_noted and row.item and key_of(row.item) in table):
                assert row.item is not None, f"an invalid row of {file.name} was dropped in silence"
                assert key_of(row.item) in table, f"{row.item} of {file.name} was dropped in silence"
                lost.append(is_noted)
    assert kept == len(table), "the table has an item that no file has"
    assert lost.count(False) <= replaced <= len(lost), "the count of replaced items is wrong"
