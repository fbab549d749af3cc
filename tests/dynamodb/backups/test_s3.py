"""Exports and imports of `trinamo dev --s3`, with boto3, a directory, and moto's S3 server."""

import gzip
import json
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer

import pytest
from botocore.exceptions import WaiterError

from dynamodb.facts import fact
from dynamodb.support import clients
from dynamodb.support.audit import Audit
from dynamodb.support.calls import call
from dynamodb.support.jobs import KEYS, data_folder, export_request, import_request, in_order, items
from dynamodb.support.server import serving
from s3.moto_server import serving_s3

pytestmark = pytest.mark.slow
OFTEN = {"WaiterConfig": {"Delay": 0.2, "MaxAttempts": 300}}


def export(db, **more):
    arn = call(db, "ExportTableToPointInTime", export_request(**more))["ExportDescription"]["ExportArn"]
    db.get_waiter("export_completed").wait(ExportArn=arn, **OFTEN)
    return db.describe_export(ExportArn=arn)["ExportDescription"]


def export_and_import(url, read):
    """`read` returns an object of the bucket."""
    db = clients.connect(url)
    audit = Audit(db, clients.connect(url, service="dynamodbstreams"))
    db.create_table(TableName="tab", **KEYS)
    db.update_continuous_backups(
        TableName="tab", PointInTimeRecoverySpecification={"PointInTimeRecoveryEnabled": True}
    )
    clients.load(db, "tab", items(30))
    done = export(db, S3Prefix="pre/")
    listed = read(json.loads(read(done["ExportManifest"]))["manifestFilesS3Key"]).splitlines()
    content = b"".join(gzip.decompress(read(json.loads(line)["dataFileS3Key"])) for line in listed)
    assert in_order(json.loads(line)["Item"] for line in content.splitlines()) == items(30)
    request = import_request(data_folder(done), InputCompressionType="GZIP")
    arn = call(db, "ImportTable", request)["ImportTableDescription"]["ImportArn"]
    db.get_waiter("import_completed").wait(ImportArn=arn, **OFTEN)
    assert in_order(db.scan(TableName="new")["Items"]) == items(30)
    assert audit.found == []
    return db


@fact("exports.26")
def test_the_folders_of_a_directory_are_buckets_also_for_processes(tmp_path):
    (tmp_path / "bucket").mkdir()
    with serving("--s3", str(tmp_path), "--processes") as server:
        export_and_import(server.url, lambda key: (tmp_path / "bucket" / key).read_bytes())


@fact("exports.10", "exports.23", "exports.26", "exports.35")
def test_an_s3_server_has_the_buckets():
    with serving_s3() as (url, s3), serving("--s3", url, "--nodes", "1") as server:
        db = export_and_import(server.url, lambda key: s3.get_object(Bucket="bucket", Key=key)["Body"].read())
        encrypted = export(db, S3SseAlgorithm="KMS", S3SseKmsKeyId="alias/mine")
        stored = s3.head_object(Bucket="bucket", Key=encrypted["ExportManifest"])
        assert (stored["ServerSideEncryption"], stored["SSEKMSKeyId"]) == ("aws:kms", "alias/mine")
        listing = encrypted["ExportManifest"].replace("summary", "files")
        file = json.loads(s3.get_object(Bucket="bucket", Key=listing)["Body"].read().splitlines()[0])
        stored = s3.head_object(Bucket="bucket", Key=file["dataFileS3Key"])
        assert (stored["ETag"], stored["SSEKMSKeyId"]) == (f'"{file["etag"]}"', "alias/mine")
        s3.create_bucket(Bucket="locked", ObjectLockEnabledForBucket=True)
        rule = {"DefaultRetention": {"Mode": "GOVERNANCE", "Days": 1}}
        lock = {"ObjectLockEnabled": "Enabled", "Rule": rule}
        s3.put_object_lock_configuration(Bucket="locked", ObjectLockConfiguration=lock)
        assert export(db, S3Bucket="locked")["ItemCount"] == 30
        arn = call(db, "ExportTableToPointInTime", export_request(S3Bucket="missing"))["ExportDescription"][
            "ExportArn"
        ]
        failed = db.describe_export(ExportArn=arn)["ExportDescription"]
        assert (failed["ExportStatus"], failed["FailureCode"]) == ("FAILED", "S3NoSuchBucket")
        assert failed["FailureMessage"].startswith(
            "The specified bucket does not exist (Service: Amazon S3; Status Code: 404; Error Code: NoSuchBucket; Request ID: "
        )


class Refusing(BaseHTTPRequestHandler):
    """Refuses a put as S3 does for a wrong owner, and otherwise for an unknown key."""

    def do_PUT(self):
        status, code = (
            (403, "AccessDenied")
            if "x-amz-expected-bucket-owner" in self.headers
            else (400, "KMS.NotFoundException")
        )
        body = f"<Error><Code>{code}</Code><Message>No</Message></Error>".encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


@fact("exports.24")
def test_the_refusals_of_s3_are_failure_codes():
    with HTTPServer(("127.0.0.1", 0), Refusing) as s3:
        threading.Thread(target=s3.serve_forever, daemon=True).start()
        with serving("--s3", f"http://127.0.0.1:{s3.server_port}", "--nodes", "1") as server:
            db = clients.connect(server.url)
            db.create_table(TableName="tab", **KEYS)
            db.update_continuous_backups(
                TableName="tab", PointInTimeRecoverySpecification={"PointInTimeRecoveryEnabled": True}
            )
            for more, code in [({"S3BucketOwner": "1" * 12}, "S3AccessDenied"), ({}, "KmsNotFoundException")]:
                arn = call(db, "ExportTableToPointInTime", export_request(**more))["ExportDescription"][
                    "ExportArn"
                ]
                with pytest.raises(WaiterError, match="terminal failure") as caught:
                    db.get_waiter("export_completed").wait(ExportArn=arn, **OFTEN)
                failed = caught.value.last_response["ExportDescription"]
                assert (failed["FailureCode"], failed["FailureMessage"][:23]) == (
                    code,
                    "No (Service: Amazon S3;",
                )
        s3.shutdown()
