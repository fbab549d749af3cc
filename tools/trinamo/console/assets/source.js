// A page that reads bit by bit keeps a position: an iterator, a number, a time, or rows. That position holds only in the *source*
// that it came from. So each such page names its source before it reads, and begins again when that is another one.

const writes = new Map(); // `tableAddress` -> how many writes this tab has sent
let status = {};

// Takes an answer of GET /_trinamo/cluster.
export const noteStatus = (fresh) => (status = fresh);

// The source of a table's items, stream and history. A restart, a change of the clock and a reset all may keep the table's id.
export function sourceOf({ TableId, CreationDateTime }) {
  const reverts = status.tables?.find(({ id }) => id === TableId)?.reverts;
  return [TableId, CreationDateTime, status.era, reverts].join();
}

// A write may end long after the page that began it was left.
export const noteWrite = (address) => writes.set(address, writesTo(address) + 1);
export const writesTo = (address) => writes.get(address) ?? 0;

export const lastSetBack = () => status.clock_set_back;

// Returns a function that says whether the source that it gets is another than in its last call. The first one is.
export function sourceWatch() {
  let known;
  return (...parts) => {
    const earlier = known;
    known = JSON.stringify(parts);
    return known !== earlier;
  };
}
