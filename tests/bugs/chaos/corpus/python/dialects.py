"""PartiQL and the legacy parameters."""

from .common import Failed, Refused, at, db, load, row

WHERE = "WHERE pk = ? AND sk = '-'"


def merge_if_expected(owner, fields):
    item = load(owner)
    put = row(owner, item | fields | {"revision": item["revision"] + 1})
    db.put_item(**put, Expected={"revision": {"Value": item["revision"]}})


def set_in_a_legacy_loop(owner, title):
    while True:
        seen = load(owner)["revision"]
        updates = {"title": {"Value": title}, "revision": {"Value": seen + 1}}
        try:
            db.update_item(**at(owner), AttributeUpdates=updates, Expected={"revision": {"Value": seen}})
            return
        except Failed:
            continue


def spend_by_statement(owner, amount):
    item = load(owner)
    if item["balance"] < amount:
        raise Refused("no credit for this order")
    db.execute_statement(
        Statement=f"UPDATE shop SET balance = balance - ? SET revision = revision + 1 {WHERE} AND revision = ?",
        Parameters=[amount, owner, item["revision"]],
    )


def add_in_a_batch_of_statements(owner, amount):
    seen = load(owner)["balance"]
    text = f"UPDATE shop SET balance = ? {WHERE} AND balance = ?"
    statements = [{"Statement": text, "Parameters": [seen + amount, owner, seen]}]
    if "Error" in db.batch_execute_statement(Statements=statements)["Responses"][0]:
        raise Refused("the order was not stored")


def write_beside_bad_statements(owner):
    statements = [
        {"Statement": f"UPDATE {table} SET balance = balance + 5 {WHERE}", "Parameters": [owner]}
        for table in ("shop", "absent", "not a name")
    ]
    db.batch_execute_statement(Statements=statements)


def draw_by_statement(owner):
    text = f"UPDATE shop SET revision = revision + 1 {WHERE} RETURNING MODIFIED NEW *"
    return db.execute_statement(Statement=text, Parameters=[owner])["Items"][0]["revision"]


def insert_an_entry(owner, price):
    text = "INSERT INTO shop VALUE {'pk': ?, 'sk': 'entry#1', 'price': ?, 'notes': ?}"
    db.execute_statement(Statement=text, Parameters=[owner, price, "n" * 99])


def select_one_page(owner):
    text = "SELECT * FROM shop WHERE pk = ? AND begins_with(sk, 'entry#')"
    return sum(each["price"] for each in db.execute_statement(Statement=text, Parameters=[owner])["Items"])


def select_a_fixed_range(owner):
    text = "SELECT * FROM shop WHERE pk = ? AND begins_with(sk, 'fee#')"
    return sum(each["price"] for each in db.execute_statement(Statement=text, Parameters=[owner])["Items"])


def select_with_a_limit(owner):
    text = "SELECT * FROM shop WHERE pk = ? AND pending = true"
    return bool(db.execute_statement(Statement=text, Parameters=[owner], Limit=1)["Items"])
