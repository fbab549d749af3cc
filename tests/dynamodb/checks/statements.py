"""The order of checks of ExecuteStatement, BatchExecuteStatement and ExecuteTransaction."""

from dynamodb.checks import Check, Order, joined
from dynamodb.checks.common import BAD_CAPACITY, wrong_type
from dynamodb.support.calls import EMPTY_VALUE, NOT_FOUND, RNF, TABLE, E

OVERFLOW = (
    "Number overflow. Attempting to store a number with magnitude larger than supported range under root"
)
OPERAND = "Incorrect operand type for operator or function; operator or function: <, operand type: BOOL"
BY_PATH = " ORDER BY a.b"

SELECT = [
    wrong_type("ConsistentRead", "Boolean"),
    Check(
        "constraints",
        {"Limit": 0},
        f"{E}Value '0' at 'limit' failed to satisfy constraint:"
        " Member must have value greater than or equal to 1",
    ),
    Check("parameters", {"Parameters": [{}]}, EMPTY_VALUE),
    Check(
        "syntax",
        {"Statement.end": " 1"},
        "Statement wasn't well formed, can't be processed: Unexpected token after expression",
    ),
    # The first error in the order of writing.
    Check("literal", {"Statement.first": " AND a = 1E126"}, OVERFLOW),
    Check("operand", {"Statement.second": " AND a < TRUE"}, OPERAND),
    Check("table", {"Statement.table": '"no.such"'}, NOT_FOUND, code=RNF),
    Check("index", {"Statement.index": '."idx"'}, "The table does not have the specified index"),
    Check(
        "key's type",
        {"Statement.where": " WHERE pk = 1"},
        "Key attribute's data type should match its data type in table's schema: Key pk",
    ),
    # Each of these errors has the next one too.
    Check(
        "ORDER BY without WHERE",
        {"Statement.where": "", "Statement.first": "", "Statement.second": "", "Statement.order": BY_PATH},
        "Must have WHERE clause in the statement when using ORDER BY clause.",
    ),
    Check(
        "ORDER BY a path",
        {"Statement.where": " WHERE a = 1", "Statement.order": BY_PATH},
        lambda request: (
            "Argument to ORDER BY must be of type VariableReference."
            f" Type: PATH at 1:{request['Statement'].index('a.b') + 1}:1"
        ),
    ),
    Check(
        "ORDER BY an attribute",
        {"Statement.where": " WHERE a = 1", "Statement.order": " ORDER BY a"},
        "Attribute a in ORDER BY clause must be part of the primary key",
    ),
    Check(
        "ORDER BY without a partition key",
        {"Statement.where": " WHERE a = 1", "Statement.order": " ORDER BY sk"},
        "Must have at least one non-optional hash key condition in WHERE clause when using ORDER BY clause.",
    ),
    Check(
        "ORDER BY the sort key of several partitions",
        {"Statement.where": " WHERE pk IN ['a', 'b']", "Statement.order": " ORDER BY sk"},
        "Must have hash key in ORDER BY clause when more than one hash key condition specified in WHERE clause.",
    ),
]
READS = [{"Statement": f"SELECT * FROM \"{TABLE}\" WHERE pk = 'a' AND sk = {sk}"} for sk in range(3)]
DELETE = f"DELETE FROM \"{TABLE}\" WHERE pk = 'a' AND sk = 3"
BATCH = [
    wrong_type("Statements.0.ConsistentRead", "Boolean"),
    BAD_CAPACITY,
    Check(
        "mixing",
        {"Statements.1.Statement": DELETE},
        "Read and write requests together in the same batch is not supported.",
    ),
]
TRANSACTION = [
    wrong_type("ClientRequestToken"),
    BAD_CAPACITY,
    Check("parameters", {"TransactStatements.0.Parameters": [{}]}, EMPTY_VALUE),
    Check(
        "syntax",
        {"TransactStatements.1.Statement": f"{READS[1]['Statement']} 1"},
        "Validation failed in TransactStatements[1]:"
        " Statement wasn't well formed, can't be processed: Unexpected token after expression",
    ),
    Check(
        "mixing",
        {"TransactStatements.2.Statement": DELETE},
        "ExecuteTransaction API does not support both read and write operations in the same request.",
    ),
]

STATEMENT = {
    "select": "SELECT * FROM ",
    "table": f'"{TABLE}"',
    "index": "",
    "where": " WHERE pk = 'a'",
    "first": "",
    "second": "",
    "order": "",
    "end": "",
}
ORDERS = (
    Order("ExecuteStatement", {"Statement": STATEMENT}, SELECT, ("partiql.142",), finish=joined("Statement")),
    Order("BatchExecuteStatement", {"Statements": READS}, BATCH, ("partiql.95",)),
    Order("ExecuteTransaction", {"TransactStatements": READS}, TRANSACTION, ("partiql.108",)),
)
