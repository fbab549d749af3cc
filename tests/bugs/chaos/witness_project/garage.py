"""An application for `test_witnesses.py`. Version 0.6 has recorded its findings in `baseline.json`."""

import boto3

db = boto3.resource("dynamodb")
cars = db.Table("cars")


def fetch(plate, table=cars):
    return table.get_item(Key={"id": plate}, ConsistentRead=True).get("Item")


def assign(plate, table=cars, **fields):
    table.update_item(
        Key={"id": plate},
        UpdateExpression="SET " + ", ".join(f"{name} = :{name}" for name in fields),
        ExpressionAttributeValues={f":{name}": value for name, value in fields.items()},
    )


def assign_if_known(plate, miles):
    if fetch(plate) is not None:
        assign(plate, miles=miles)


def save(plate, miles):
    assign_if_known(plate, miles)


def drive():
    miles = fetch("van")["miles"] + 30
    save("van", miles)


def tow_if_known():
    if fetch("van"):
        tow()


def tow():
    miles = fetch("van")["miles"] + 7
    save("van", miles)


def hand_out_key():
    key = fetch("van")["fob"].upper()
    assign("van", fob=None)
    return key


def paint_bus():
    bus = fetch("van", db.Table("buses"))
    assign("van", db.Table("buses"), color="red", miles=bus["miles"], fob=bus["fob"])


def paint_cab():
    cab = fetch("van", db.Table("cabs"))
    assign("van", db.Table("cabs"), color="red", miles=cab["miles"], fob=cab["fob"])


def rekey_cab():
    assign("another", db.Table("cabs"), fob="new")


def add_one(name):
    return {"Key": {"id": name}, "UpdateExpression": "ADD n :n", "ExpressionAttributeValues": {":n": 1}}


def issue_ticket(plate):
    number = cars.update_item(**add_one("tickets"), ReturnValues="ALL_NEW")["Attributes"]["n"]
    if plate:
        cars.put_item(Item={"id": f"ticket-{number:04}", "plate": plate})


def issue_permit(plate):
    number = cars.update_item(**add_one("permits"), ReturnValues="UPDATED_NEW")["Attributes"]["n"]
    if not plate:
        raise ValueError("no plate")
    return number


def reject_pin():
    cars.update_item(**add_one("failures"))
    return {"statusCode": 401}


def add_photo(name, size):
    db.Table("photos").put_item(Item={"id": name, "pixels": "x" * size})


def count_few_photos():
    return db.Table("photos").scan(ConsistentRead=True, Select="COUNT")["Count"]


def count_many_photos():
    return db.Table("photos").scan(ConsistentRead=True, Select="COUNT")["Count"]
