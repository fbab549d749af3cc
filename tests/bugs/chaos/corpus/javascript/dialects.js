// PartiQL and the legacy parameters.
import { at, db, FAILED, load, Refused, row } from "./common.js";

const WHERE = "WHERE pk = ? AND sk = '-'";

export async function mergeIfExpected(owner, fields) {
  const item = await load(owner);
  const put = row(owner, { ...item, ...fields, revision: item.revision + 1 });
  await db.put({ ...put, Expected: { revision: { Value: item.revision } } });
}

export async function setInALegacyLoop(owner, title) {
  for (;;) {
    const seen = (await load(owner)).revision;
    const updates = { title: { Value: title }, revision: { Value: seen + 1 } };
    try {
      await db.update({ ...at(owner), AttributeUpdates: updates, Expected: { revision: { Value: seen } } });
      return;
    } catch (error) {
      if (error.name !== FAILED) throw error;
    }
  }
}

export async function spendByStatement(owner, amount) {
  const item = await load(owner);
  if (item.balance < amount) throw new Refused("no credit for this order");
  await db.executeStatement({
    Statement: `UPDATE shop SET balance = balance - ? SET revision = revision + 1 ${WHERE} AND revision = ?`,
    Parameters: [amount, owner, item.revision],
  });
}

export async function addInABatchOfStatements(owner, amount) {
  const seen = (await load(owner)).balance;
  const Statement = `UPDATE shop SET balance = ? ${WHERE} AND balance = ?`;
  const batch = await db.batchExecuteStatement({ Statements: [{ Statement, Parameters: [seen + amount, owner, seen] }] });
  if (batch.Responses[0].Error) throw new Refused("the order was not stored");
}

export async function writeBesideBadStatements(owner) {
  const Statements = ["shop", "absent", "not a name"].map((table) => ({
    Statement: `UPDATE ${table} SET balance = balance + 5 ${WHERE}`,
    Parameters: [owner],
  }));
  await db.batchExecuteStatement({ Statements });
}

export async function drawByStatement(owner) {
  const Statement = `UPDATE shop SET revision = revision + 1 ${WHERE} RETURNING MODIFIED NEW *`;
  return (await db.executeStatement({ Statement, Parameters: [owner] })).Items[0].revision;
}

export async function insertAnEntry(owner, price) {
  const Statement = "INSERT INTO shop VALUE {'pk': ?, 'sk': 'entry#1', 'price': ?, 'notes': ?}";
  await db.executeStatement({ Statement, Parameters: [owner, price, "n".repeat(99)] });
}

export async function selectOnePage(owner) {
  const Statement = "SELECT * FROM shop WHERE pk = ? AND begins_with(sk, 'entry#')";
  const page = await db.executeStatement({ Statement, Parameters: [owner] });
  return page.Items.reduce((sum, each) => sum + each.price, 0);
}

export async function selectAFixedRange(owner) {
  const Statement = "SELECT * FROM shop WHERE pk = ? AND begins_with(sk, 'fee#')";
  const page = await db.executeStatement({ Statement, Parameters: [owner] });
  return page.Items.reduce((sum, each) => sum + each.price, 0);
}

export async function selectWithALimit(owner) {
  const Statement = "SELECT * FROM shop WHERE pk = ? AND pending = true";
  return (await db.executeStatement({ Statement, Parameters: [owner], Limit: 1 })).Items.length > 0;
}
