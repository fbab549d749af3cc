"""Notes, stored with PynamoDB. The model is the same for AWS and for Trinamo."""

import uuid

from pynamodb.attributes import NumberAttribute, UnicodeAttribute, UnicodeSetAttribute
from pynamodb.exceptions import UpdateError
from pynamodb.indexes import AllProjection, GlobalSecondaryIndex
from pynamodb.models import Model


class ByTag(GlobalSecondaryIndex["Note"]):  # type: ignore[no-untyped-call]  # of a metaclass
    class Meta:
        index_name = "by-tag"
        projection = AllProjection()

    tag = UnicodeAttribute(hash_key=True)
    title = UnicodeAttribute(range_key=True)


class Note(Model):
    class Meta:
        table_name = "notes"
        region = "us-east-1"
        billing_mode = "PAY_PER_REQUEST"

    author = UnicodeAttribute(hash_key=True)
    title = UnicodeAttribute(range_key=True)
    text = UnicodeAttribute()
    tag = UnicodeAttribute(null=True)
    readers = UnicodeSetAttribute(null=True)
    version = NumberAttribute(default=1)
    last_edit = UnicodeAttribute(null=True)

    by_tag = ByTag()


class Conflict(Exception):
    """Another user has edited the note."""


def edit(note: Note, text: str) -> None:
    """Change the text of a note, unless it was changed since it was read."""
    this_edit = str(uuid.uuid4())
    is_retry = Note.last_edit == this_edit  # after a lost response, the version is already the new one
    try:
        note.update(
            actions=[Note.text.set(text), Note.version.set(note.version + 1), Note.last_edit.set(this_edit)],
            condition=(Note.version == note.version) | is_retry,
        )
    except UpdateError as error:
        if error.cause_response_code == "ConditionalCheckFailedException":
            raise Conflict(note.title) from error
        raise
