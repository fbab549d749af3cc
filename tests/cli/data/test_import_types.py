"""An import refuses a CSV column whose type differs from that of the stored items."""

import json
import re

import pytest

from cli.calls import error_of, output_of, run_in_process
from cli.data.test_import_formats import stored, write
from trinamo.cli.common.service import Service, ServiceError


@pytest.fixture(autouse=True)
def _folder(cluster, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def store(*items):
    lines = (json.dumps({"sku": f"old{number}", **item}) for number, item in enumerate(items))
    path = write("old.jsonl", "\n".join(lines))
    assert run_in_process("import", "goods", path, "--plain", "--create", "sku").status == 0


@pytest.mark.parametrize("options", [(), ("--replace",)], ids=["no flag", "replace"])
@pytest.mark.parametrize(
    ("remedy", "values"),
    [(0, {"price": {"N": "7"}, "sold": {"BOOL": True}}), (1, {"price": {"S": "7"}, "sold": {"S": "true"}})],
    ids=["convert", "keep"],
)
def test_text_beside_stored_numbers_is_refused_and_both_remedies_work(options, remedy, values):
    store({"price": 4, "sold": False}, {"price": None})
    before, path = stored(), write("new.csv", "sku,price,sold\nnew,7,true\n")
    message = error_of("import", "goods", path, *options, status=1)
    assert "new.csv: the stored items of goods have other types: price is N, not S; sold is BOOL" in message
    assert stored() == before
    types = re.findall(r"--types ([\w=,]*\w)", message)[remedy]
    assert run_in_process("import", "goods", path, *options, "--types", types).stderr == ""
    assert stored()[0] == {"sku": {"S": "new"}, **values}


def test_a_column_that_has_the_stored_type_gets_no_advice():
    store({"zip": "01067"})
    ended = run_in_process("import", "goods", write("new.csv", "sku,zip,left\nnew,89073,4\n"))
    assert re.findall(r"--types (\S+)", ended.stderr) == ["left=N"]


def test_a_number_of_the_console_becomes_text_without_its_apostrophe():
    store({"size": "XL"})
    path = write("new.csv", "sku,size\nnew,'-3\n")
    flags = re.search(r"to convert the cells, add (.+) or,", error_of("import", "goods", path, status=1))[1]
    assert run_in_process("import", "goods", path, *flags.split()).status == 0
    assert stored()[0]["size"] == {"S": "-3"}


def test_a_type_in_the_header_is_compared_too():
    store({"zip": "01067"})
    message = error_of("import", "goods", write("new.csv", "sku (S),zip (N)\nnew,89073\n"), status=1)
    assert "zip is S, not N" in message


def test_the_remedy_works_for_a_directory_in_which_a_file_lacks_the_column():
    store({"price": 4})
    write("parts/a.csv", "sku,name\na,tea\n")
    write("parts/b.csv", "sku,price\nb,7\n")
    assert "--types price=N" in error_of("import", "goods", "parts", status=1)
    assert "has no column 'cost'" in error_of("import", "goods", "parts", "--types", "cost=N", status=1)
    output_of("import", "goods", "parts", "--types", "price=N")
    assert stored()[1]["price"] == {"N": "7"}


@pytest.mark.parametrize(
    ("prices", "name", "text"),
    [
        ([], "new.csv", "sku,price\nnew,7\n"),
        ([None], "new.csv", "sku,price\nnew,7\n"),
        (["free", None], "new.csv", "sku,price\nnew,7\n"),
        ([4, "free"], "new.csv", "sku,price\nnew,7\n"),
        ([4, False], "new.csv", "sku,price\nnew,7\n"),
        ([4], "new.csv", "sku,price\nnew,\n"),
        ([4], "new.csv", "sku (S),price (NULL)\nnew,null\n"),
        ([4], "new.json", '{"sku": {"S": "new"}, "price": {"S": "free"}}'),
    ],
    ids=["empty table", "null", "text", "mixed", "mixed others", "no value", "null column", "json"],
)
def test_an_ordinary_import_is_not_refused(prices, name, text):
    store(*({"price": price} for price in prices))
    assert run_in_process("import", "goods", write(name, text)).status == 0
    assert len(stored()) == len(prices) + 1


@pytest.mark.parametrize("is_denied", [False, True])
def test_the_comparison_is_one_limited_scan_that_may_be_denied(monkeypatch, is_denied):
    store({"name": "tea"})
    call, limits = Service.call, []

    def record(service, operation, request, **options):
        if operation == "Scan":
            limits.append(request["Limit"])
            if is_denied:
                raise ServiceError("AccessDeniedException", "no")
        return call(service, operation, request, **options)

    monkeypatch.setattr(Service, "call", record)
    ended = run_in_process("import", "goods", write("new.csv", "sku,name\nnew,mate\n"))
    assert (ended.status, ended.stderr, limits) == (0, "", [1, 1000])
