"""The layout of exports."""

import base64
import gzip
import hashlib
import json
import shutil
from pathlib import Path
from typing import Any

import pytest

from trinamo.formats.errors import FileError
from trinamo.item_files import s3_export as s3export
from trinamo.item_files.changes import ReadOptions
from trinamo.item_files.csv_files import Dialect
from trinamo.item_files.s3_export import export_files, write_export
from trinamo.item_files.sources import read_path

DESCRIBED = {"TableArn": "arn:aws:dynamodb:us-east-1:0:table/t", "TableId": "i", "TableSizeBytes": 9}
ITEMS = [{"id": {"N": str(number)}} for number in range(7)]


def read(path: Path) -> list[Any]:
    changes = read_path(path, None, Dialect(), ReadOptions(), lambda count: None)
    return [next(iter(change.write.values())) for change in changes]


def refusal(path: Path) -> str:
    with pytest.raises(FileError) as error:
        read(path)
    return error.value.message


@pytest.fixture
def export(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """An export of 7 items in 3 files."""
    monkeypatch.setattr(s3export, "_FILE_BYTES_MAX", 60)
    return write_export(iter(ITEMS), tmp_path, DESCRIBED)


def test_an_export_has_the_files_of_aws(export: Path, tmp_path: Path) -> None:
    assert export.parent == tmp_path / "AWSDynamoDB"
    assert sorted(path.name for path in export.iterdir()) == [
        "_started",
        "data",
        "manifest-files.checksum",
        "manifest-files.json",
        "manifest-summary.checksum",
        "manifest-summary.json",
    ]
    listed = [json.loads(line) for line in (export / "manifest-files.json").read_text().splitlines()]
    assert [each["itemCount"] for each in listed] == [3, 3, 1]
    lines = []
    for each in listed:
        content = (tmp_path / each["dataFileS3Key"]).read_bytes()
        assert each["md5Checksum"] == base64.b64encode(hashlib.md5(content).digest()).decode()
        assert each["etag"] == hashlib.md5(content).hexdigest()
        lines += gzip.decompress(content).splitlines()
    assert [json.loads(line) for line in lines] == [{"Item": item} for item in ITEMS]
    summary = json.loads((export / "manifest-summary.json").read_text())
    assert summary["itemCount"] == 7
    assert summary["tableArn"] == DESCRIBED["TableArn"]
    assert summary["exportArn"] == f"{DESCRIBED['TableArn']}/export/{export.name}"
    assert summary["manifestFilesS3Key"] == f"AWSDynamoDB/{export.name}/manifest-files.json"
    assert summary["outputFormat"] == "DYNAMODB_JSON"
    for name in ("manifest-files", "manifest-summary"):
        digest = hashlib.md5((export / f"{name}.json").read_bytes()).digest()
        assert base64.b64decode((export / f"{name}.checksum").read_text()) == digest


def test_an_export_is_found_from_any_of_its_paths(export: Path, tmp_path: Path) -> None:
    data = [{"Item": item} for item in ITEMS]
    for path in (
        tmp_path,
        export.parent,
        export,
        export / "manifest-files.json",
        export / "manifest-summary.json",
    ):
        assert read(path) == data, path
    assert sorted(map(str, read(export / "data"))) == sorted(map(str, data))
    moved = tmp_path / "elsewhere"
    shutil.copytree(export, moved)
    assert read(moved) == data


def test_s3_keys_may_have_a_prefix(export: Path, tmp_path: Path) -> None:
    manifest = export / "manifest-files.json"
    (export / "manifest-files.checksum").unlink()
    manifest.write_text(
        manifest.read_text().replace('"AWSDynamoDB/', '"some/AWSDynamoDB/prefix/AWSDynamoDB/')
    )
    assert len(read(tmp_path)) == 7


def test_data_of_incremental_exports_is_found(export: Path, tmp_path: Path) -> None:
    manifest = export / "manifest-files.json"
    (export / "manifest-files.checksum").unlink()
    manifest.write_text(manifest.read_text().replace(f"{export.name}/data/", "data/"))
    (export / "data").rename(export.parent / "data")
    assert len(read(tmp_path)) == 7


def test_an_export_may_be_empty(tmp_path: Path) -> None:
    assert read(write_export([], tmp_path, DESCRIBED)) == []


def test_an_unfinished_export_is_not_read(tmp_path: Path) -> None:
    def items() -> Any:
        yield ITEMS[0]
        raise FileError("the cluster is gone")

    with pytest.raises(FileError, match="gone"):
        write_export(items(), tmp_path, DESCRIBED)
    assert "has neither an export nor files" in refusal(tmp_path)


def test_several_exports_in_a_directory_are_an_error(export: Path, tmp_path: Path) -> None:
    other = write_export([], tmp_path, DESCRIBED)
    message = refusal(tmp_path)
    assert "has several exports; choose one" in message
    assert str(export) in message
    assert str(other) in message


def test_damaged_files_are_found_before_anything_is_imported(export: Path, tmp_path: Path) -> None:
    last = sorted(
        (export / "data").iterdir(),
        key=lambda path: (export / "manifest-files.json").read_text().index(path.name),
    )[-1]
    content = last.read_bytes()
    last.write_bytes(gzip.compress(b'{"Item": {"id": {"N": "6"}}}\n'))
    with pytest.raises(FileError, match="is damaged: its MD5 differs from the manifest's"):
        export_files(export)
    last.unlink()
    with pytest.raises(FileError, match="is listed in the manifest, but missing"):
        export_files(export)
    last.write_bytes(content)
    assert len(read(tmp_path)) == 7
    (export / "manifest-summary.json").write_text("{}")
    assert "does not match its checksum" in refusal(tmp_path)


def test_the_item_count_of_the_manifest_is_checked(export: Path, tmp_path: Path) -> None:
    manifest = export / "manifest-files.json"
    (export / "manifest-files.checksum").unlink()
    manifest.write_text(manifest.read_text().replace('"itemCount":1', '"itemCount":2'))
    assert "lists 8 items, but the summary says 7" in refusal(tmp_path)
    (export / "manifest-summary.json").unlink()
    assert "has 1 items, but the manifest says 2" in refusal(tmp_path)


@pytest.mark.parametrize("name", ["manifest-files", "manifest-summary"])
def test_the_md5_files_of_real_exports_are_checked(name: str, export: Path) -> None:
    manifest, md5 = export / f"{name}.json", export / f"{name}.md5"
    (export / f"{name}.checksum").rename(md5)
    assert len(read(export)) == 7
    md5.write_text(hashlib.md5(manifest.read_bytes()).hexdigest() + "\n")
    assert len(read(export)) == 7
    manifest.write_text(manifest.read_text() + " ")
    assert f"does not match its checksum in {name}.md5" in refusal(export)


def test_a_summary_without_the_list_of_files_is_an_error(export: Path) -> None:
    (export / "manifest-files.json").unlink()
    assert "manifest-files.json: No such file" in refusal(export / "manifest-summary.json")


@pytest.mark.parametrize(
    ("manifest", "reason"),
    [
        ("nonsense", "JSONDecodeError"),
        ('{"itemCount": 1}', "KeyError"),
        ('{"itemCount": 1, "dataFileS3Key": "AWSDynamoDB/../x"}', "is not the key of an export's file"),
    ],
)
def test_an_invalid_manifest_is_an_error(manifest: str, reason: str, export: Path) -> None:
    (export / "manifest-files.checksum").unlink()
    (export / "manifest-files.json").write_text(manifest)
    assert reason in refusal(export)


def test_an_unknown_format_is_an_error(export: Path) -> None:
    (export / "manifest-summary.checksum").unlink()
    (export / "manifest-summary.json").write_text('{"outputFormat": "PARQUET"}')
    assert "the format PARQUET is not supported in this version" in refusal(export)


def test_a_directory_of_json_files_is_read_in_order_of_their_names(tmp_path: Path) -> None:
    (tmp_path / "b.json").write_text('{"Item": {"id": {"N": "2"}}}')
    (tmp_path / "a.json.gz").write_bytes(gzip.compress(b'{"Item": {"id": {"N": "1"}}}'))
    (tmp_path / "readme.txt").write_text("nothing")
    assert read(tmp_path) == [{"Item": {"id": {"N": "1"}}}, {"Item": {"id": {"N": "2"}}}]


def test_an_export_is_found_below_a_prefix_unless_the_directory_has_items_itself(tmp_path: Path) -> None:
    write_export(iter(ITEMS), tmp_path / "backups" / "2026", DESCRIBED)
    assert len(read(tmp_path)) == len(ITEMS)
    write_export(iter(ITEMS), tmp_path / "weekly", DESCRIBED)
    assert "has several exports; choose one" in refusal(tmp_path)
    (tmp_path / "own.json").write_text('{"id": {"N": "9"}}')
    assert read(tmp_path) == [{"Item": {"id": {"N": "9"}}}]
