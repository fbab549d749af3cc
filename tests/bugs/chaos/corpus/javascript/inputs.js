import { Refused, db, load, row, successor, under } from "./common.js";

function _puts(owner, names) {
  return [...names].map((name) => ({ Put: row(`${owner} copy`, { sk: name }) }));
}

async function _names(owner, cursor) {
  const page = await db.query(under(owner, cursor));
  const rest = page.LastEvaluatedKey ? await _names(owner, page.LastEvaluatedKey) : [];
  return [...page.Items.map((item) => item.sk), ...rest];
}

export async function putAllAtOnce(owner, names) {
  if (names.length) await db.transactWrite({ TransactItems: _puts(owner, new Set(names)) });
}

export async function putAllWithoutACheckForNone(owner, names) {
  if (names.length > 100) throw new Refused("the order was not stored");
  await db.transactWrite({ TransactItems: _puts(owner, new Set(names)) });
}

export async function putTheFirstHundred(owner, names) {
  if (names.length) await db.transactWrite({ TransactItems: _puts(owner, new Set(names.slice(0, 100))) });
}

export async function putAllInChunks(owner, names) {
  const puts = _puts(owner, new Set(names));
  while (puts.length) await db.transactWrite({ TransactItems: puts.splice(0, 100) });
}

export async function rejectUnfitInput(owner, names) {
  if (!names.length || names.length > 100 || new Set(names).size < names.length) throw new Refused("the order was not stored");
  await db.transactWrite({ TransactItems: _puts(owner, names) });
}

export async function storeAnOptionalKey(owner, email) {
  await db.put(row(owner, email === null ? {} : { email }));
}

export async function leaveOutAnEmptyKey(owner, email) {
  await db.put(row(owner, email ? { email } : {}));
}

export async function copyARangeAtOnce(owner) {
  const names = await _names(owner);
  if (names.length) await db.transactWrite({ TransactItems: _puts(owner, names) });
}

export async function copyARangeInChunks(owner) {
  await putAllInChunks(owner, await _names(owner));
}

export async function copyARangeIntoOneItem(owner) {
  await db.put(row(`${owner} copy`, { notes: await _names(owner) }));
}

export async function copyTheTopOfARange(owner) {
  await db.put(row(`${owner} copy`, { notes: (await _names(owner)).slice(0, 500) }));
}

export async function extendAString(owner, text) {
  const item = await load(owner);
  await db.put(successor(item, { notes: item.notes + text }));
}

export async function extendACappedString(owner, text) {
  const item = await load(owner);
  await db.put(successor(item, { notes: (item.notes + text).slice(-50000) }));
}

export async function extendAListInAMap(owner, text) {
  const item = await load(owner);
  await db.put(successor(item, { notes: { lines: [...item.notes.lines, text] } }));
}

export async function extendAListInJson(owner, text) {
  const item = await load(owner);
  await db.put(successor(item, { notes: JSON.stringify({ lines: [...JSON.parse(item.notes).lines, text] }) }));
}

export async function extendACappedListInJson(owner, text) {
  const item = await load(owner);
  await db.put(successor(item, { notes: JSON.stringify([...JSON.parse(item.notes), text].slice(-500)) }));
}
