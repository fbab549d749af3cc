import { CANCELED, change, db, IF_NEW, row } from "./common.js";

function addition(owner, record) {
  return change(owner, "ADD balance :amount", { amount: Number(record.dynamodb.NewImage.price.N) });
}

export async function sumTheRecords(owner, event) {
  for (const record of event.Records) await db.update(addition(owner, record));
}

export async function sumInATransaction(owner, event) {
  for (const record of event.Records) await db.transactWrite({ TransactItems: [{ Update: addition(owner, record) }] });
}

export async function sumWithMarkers(owner, event) {
  let added = 0;
  for (const record of event.Records) {
    const receipt = { ...row(owner, { sk: record.eventID }), ...IF_NEW };
    try {
      await db.transactWrite({ TransactItems: [{ Put: receipt }, { Update: addition(owner, record) }] });
      added += 1;
    } catch (error) {
      if (error.name !== CANCELED || error.CancellationReasons[0].Code !== "ConditionalCheckFailed") throw error;
    }
  }
  return added;
}

export class Sums {
  seen = new Set();

  async sumTheUnseen(owner, event) {
    for (const record of event.Records) {
      if (this.seen.has(record.eventID)) continue;
      await db.transactWrite({ TransactItems: [{ Update: addition(owner, record) }] });
      this.seen.add(record.eventID);
    }
  }
}
