"""The files of a directory that declare no table themselves."""

from templates.declaring import KEYED, Project

BOOKS = {"TableName": "books", **KEYED}


def test_the_error_for_a_directory_begins_with_the_file_that_has_tables(tmp_path):
    project = Project(tmp_path, {"app/tsconfig.json": {"strict": True}, "app/db/books.json": BOOKS})
    assert project.refusal("app").startswith("app: db/books.json is left out: name such a file")


def test_requests_for_ttl_and_pitr_change_their_table_and_others_are_named(tmp_path):
    files = {
        "1-ttl.json": {
            "TableName": "books",
            "TimeToLiveSpecification": {"Enabled": True, "AttributeName": "due"},
        },
        "2-create.json": BOOKS,
        "3-pitr.json": {
            "TableName": "books",
            "PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True},
        },
        "4-index.json": {"TableName": "books", "AttributeDefinitions": [], "GlobalSecondaryIndexUpdates": []},
    }
    initial = Project(tmp_path, files).read(".")
    [table], [note] = initial.tables, initial.notes
    assert [operation for operation, _ in table.updates] == ["UpdateTimeToLive", "UpdateContinuousBackups"]
    assert note.startswith("4-index.json:1: this request has no KeySchema")


def test_the_files_that_a_module_has_read_get_no_note(tmp_path):
    main = """
    variable "site" {}
    resource "aws_dynamodb_table" "t" {
      name = "${jsondecode(file("names.json")).table}-${var.site}"
      KEYS
    }
    """
    files = {"main.tf": main, "names.json": {"table": "books"}, "a.auto.tfvars.json": {"site": "north"}}
    initial = Project(tmp_path, files).read(".")
    assert ([each.name for each in initial.tables], initial.notes) == (["books-north"], [])
