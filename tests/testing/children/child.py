"""Deletes an item at the URL in its argument or in DDB_ENDPOINT, or else at that of its profile."""

import os
import sys

import boto3
from botocore.exceptions import ClientError


def delete(url=None, variables=None):
    """Return the error. A pool's worker inherits its environment, so it changes that itself."""
    if variables is not None:
        os.environ.pop("AWS_ENDPOINT_URL_DYNAMODB")
        os.environ.update(variables)
    db = boto3.Session().client("dynamodb", endpoint_url=url or os.environ.get("DDB_ENDPOINT"))
    try:
        db.delete_item(TableName="notes", Key={"id": {"S": "work"}})
    except ClientError as error:
        return str(error)
    return "deleted"


if __name__ == "__main__":
    print(delete(*sys.argv[1:]))
