"""What `trinamo backfill --function` does in every language. A subclass gives the same functions in its own."""

import json
from pathlib import Path

import pytest

from cli.calls import error_of, output_of, run_in_process

LONG = "1234567890123456789012345678901234.5678"
ITEM = {
    "id": {"S": "a"},
    "price": {"N": "281.16"},
    "long": {"N": LONG},
    "huge": {"N": "9" * 38},
    "ratio": {"N": "0.30000000000000004"},
    "lines": {"L": [{"M": {"exact": {"N": LONG}, "blob": {"B": "/w=="}, "none": {"NULL": True}}}]},
    "codes": {"NS": ["1", LONG]},
    "blobs": {"BS": ["/w=="]},
    "tags": {"SS": ["a", "é"]},
    "v": {"N": "1"},
    "__proto__": {"BOOL": True},
}
ALL = ",".join(ITEM)


class FunctionTests:
    """`file` is the name of the file, `source` makes its text of a function's body, and `bodies` has these by name."""

    @pytest.fixture(autouse=True)
    def _table(self, cluster, tmp_path, monkeypatch):
        monkeypatch.chdir(tmp_path)
        output_of("table", "create", "trades", "id")
        output_of("item", "put", "trades", json.dumps(ITEM), "--dynamodb-json")

    def command(self, name, *flags):
        Path(self.file).write_text(self.source(self.bodies[name]), encoding="utf-8")
        return "backfill", "trades", "--function", self.file, *flags

    def changed(self, name, *flags):
        return json.loads(output_of(*self.command(name, *flags))[-1])["changed"]

    def stored(self):
        [line] = output_of("scan", "trades", "--dynamodb-json")
        return json.loads(line)

    def test_a_computed_key_needs_no_filter_and_is_written_once(self):
        assert (self.changed("key", "--dry-run"), self.stored()) == (1, ITEM)
        assert [self.changed("key") for _ in range(2)] == [1, 0]
        assert self.stored() == ITEM | {"gpk": {"S": f"ID#a#{LONG}"}}

    def test_a_returned_item_keeps_every_value_that_is_not_changed(self):
        assert self.changed("in place", "--filter", "attribute_exists(price)") == 1
        line = {"M": ITEM["lines"]["L"][0]["M"] | {"cents": {"N": "28116"}}}
        expected = ITEM | {"lines": {"L": [line]}, "share": ITEM["ratio"], "big": ITEM["huge"]}
        del expected["price"]
        assert self.stored() == expected

    @pytest.mark.parametrize(
        ("flags", "version"), [(["--attributes", f"{ALL}, x"], "1"), (["--version-attribute", "v"], "2")]
    )
    def test_a_copy_keeps_every_value(self, flags, version):
        assert [self.changed("copy", *flags) for _ in range(2)] == [1, 0]
        assert self.stored() == ITEM | {"x": {"N": "1"}, "v": {"N": version}}

    @pytest.mark.parametrize(
        ("name", "flags", "message"),
        [
            ("copy", [], "with --attributes, or name their version attribute with --version-attribute"),
            ("copy", ["--attributes", ALL.replace("tags", "")], "an item also has tags: name all"),
            ("copy", [], "This item has __proto__, blobs, codes,"),
            (
                "shorter copy",
                ["--version-attribute", "v"],
                "a whole item without price: to remove an attribute",
            ),
            ("nested item", ["--filter", "attribute_not_exists(x)"], "lists or copies"),
            ("dropped", [], "changes its argument's price, which is not stored"),
            ("dropped deep", [], "changes its argument's lines, which is not stored"),
            ("repeats", [], "a second run would change"),
            ("new key", [], "id is part of the primary key"),
            ("text", [], "the function must return the item"),
        ],
    )
    def test_a_wrong_function_is_refused(self, name, flags, message):
        error = error_of(*self.command(name, *flags), status=2)
        assert message in error
        assert error.endswith("Nothing was written\n")
        assert self.stored() == ITEM

    def test_a_copy_can_lack_what_was_deleted_from_the_argument(self):
        self.changed("copy after delete", "--version-attribute", "v", "--filter", "attribute_exists(price)")
        assert self.stored().keys() == ITEM.keys() - {"price"} | {"x"}

    def test_each_item_that_would_get_a_wrong_value_fails(self):
        for name, message in self.failures.items():
            ended = run_in_process(*self.command(name, "--filter", "attribute_not_exists(x)"))
            assert (ended.status, message in ended.stderr, self.stored()) == (1, True, ITEM), ended

    @pytest.mark.parametrize(
        ("name", "message"),
        [("syntax", "cannot load backfill from"), ("exit", 'exited with status 3, at the item {"id": "a"}')],
    )
    def test_a_file_that_cannot_run_ends_the_command(self, name, message):
        output_of("item", "put", "trades", '{"id": "b"}')
        ended = run_in_process(*self.command(name, "--segments", "1"))
        assert (ended.status, message in ended.stderr.splitlines()[-1]) == (1, True), ended
        assert not any('"x"' in line for line in output_of("scan", "trades"))

    def test_an_edit_of_the_file_does_not_reach_a_running_backfill(self):
        assert self.changed("edits itself") == 1
        assert self.stored() == ITEM | {"x": {"N": "1"}}

    def test_more_changes_than_one_reply_can_hold(self):
        for number in range(25):
            output_of("item", "put", "trades", json.dumps({"id": str(number)}))
        assert self.changed("large") == 26
