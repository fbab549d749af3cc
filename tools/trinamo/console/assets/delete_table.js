// The question before a table is deleted.

import { call } from "./api.js";
import { confirm } from "./dialogs.js";
import { placeText } from "./namespace.js";
import { notice } from "./notices.js";

// `described` has the table's name and id, and `amount` says how much it contains.
export function askToDeleteTable(place, described, amount, done = () => {}) {
  const { TableName: name } = described;
  const text = `${amount} Its items and indexes are deleted too. This cannot be undone.`;
  confirm(`Delete table ${name}?`, text, "Delete table", { place, table: name, requests: ["DeleteTable"] }, async (writer) => {
    await checkSameTable(writer, described);
    await writer.call("DeleteTable", { TableName: name });
    notice(`Table ${name} deleted in ${placeText(place)}.`);
    done();
  });
}

// A program may have made the table again while a question about it was open.
export async function checkSameTable(writer, { TableName, TableId }) {
  const { Table: present } = await call("DescribeTable", { TableName }, { ...writer.reading, background: true });
  if (present.TableId !== TableId) throw new Error(`Nothing was deleted: ${TableName} is now another table than the question described.`);
}
