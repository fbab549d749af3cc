"""A stream handler that stores each record in S3."""

import json

import boto3

s3 = boto3.client("s3")


def handler(event, context):
    for record in event["Records"]:
        s3.put_object(Bucket="archive", Key=record["eventID"], Body=json.dumps(record))
