from app.common import IF_NEW, Canceled, change, db, row


def _addition(owner, record):
    return change(owner, "ADD balance :amount", amount=int(record["dynamodb"]["NewImage"]["price"]["N"]))


def sum_the_records(owner, event):
    for record in event["Records"]:
        db.update_item(**_addition(owner, record))


def sum_in_a_transaction(owner, event):
    for record in event["Records"]:
        db.transact_write_items(TransactItems=[{"Update": _addition(owner, record)}])


def sum_with_markers(owner, event):
    added = 0
    for record in event["Records"]:
        receipt = row(owner, {"sk": record["eventID"]}) | IF_NEW
        try:
            db.transact_write_items(TransactItems=[{"Put": receipt}, {"Update": _addition(owner, record)}])
            added += 1
        except Canceled as error:
            if error.response["CancellationReasons"][0]["Code"] != "ConditionalCheckFailed":
                raise
    return added


class Sums:
    def __init__(self):
        self.seen = set()

    def sum_the_unseen(self, owner, event):
        for record in event["Records"]:
            if record["eventID"] not in self.seen:
                db.transact_write_items(TransactItems=[{"Update": _addition(owner, record)}])
                self.seen.add(record["eventID"])
