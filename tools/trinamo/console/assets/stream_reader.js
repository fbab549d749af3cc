// Reads the stream of a table from its beginning, as any consumer does: all its shards, and new ones when they appear.

import { call } from "./api.js";
import { lastSetBack } from "./source.js";

const PAGES_MAX = 5; // of one shard in one call of read()
const RECORDS_MAX = 1000;
const SKEW_S = 5; // between the clocks of the browser and of the server

export class StreamReader {
  records = []; // the last ones, the newest first; each has its `shard`
  #shards = new Map(); // by id
  #isInOrder = true;

  constructor(place, arn) {
    this.arn = arn;
    this.ask = (operation, parameters) => call(operation, parameters, { place, background: true });
  }

  // How many records were read, including those that `records` no longer has.
  get total() {
    return [...this.#shards.values()].reduce((sum, shard) => sum + shard.count, 0);
  }

  // Adds the new records. A shard moves on only together with its records, so an error loses none.
  async read() {
    await this.#findShards();
    const outcomes = await Promise.allSettled([...this.#shards.values()].map((shard) => this.#readShard(shard)));
    if (!this.#isInOrder) this.records = newestFirst(this.records, this.#shards).slice(0, RECORDS_MAX);
    this.#isInOrder = true;
    const failed = outcomes.find(({ status }) => status === "rejected");
    if (failed) throw failed.reason;
  }

  async #findShards() {
    const listed = new Map();
    let ExclusiveStartShardId;
    do {
      const { StreamDescription: stream } = await this.ask("DescribeStream", { StreamArn: this.arn, ExclusiveStartShardId });
      for (const { ShardId: id, ParentShardId: parent } of stream.Shards)
        listed.set(id, this.#shards.get(id) ?? { id, parent, count: 0 });
      ExclusiveStartShardId = stream.LastEvaluatedShardId;
    } while (ExclusiveStartShardId);
    for (const shard of this.#shards.values()) if (!listed.has(shard.id)) this.#forget(shard);
    this.#shards = listed;
  }

  #forget(shard) {
    Object.assign(shard, { iterator: undefined, last: undefined, count: 0 });
    this.records = this.records.filter((record) => record.shard !== shard.id);
  }

  async #readShard(shard) {
    for (let page = 0; page < PAGES_MAX && !shard.hasEnded; page += 1) {
      try {
        if (!(await this.#readPage(shard))) break;
      } catch (error) {
        if (error.code === "ExpiredIteratorException") shard.iterator = undefined;
        else if (error.code === "TrimmedDataAccessException") this.#forget(shard);
        else throw error;
      }
    }
  }

  // Returns whether there were records.
  async #readPage(shard) {
    const start = { ShardIteratorType: shard.last ? "AFTER_SEQUENCE_NUMBER" : "TRIM_HORIZON", SequenceNumber: shard.last };
    shard.iterator ??= (await this.ask("GetShardIterator", { StreamArn: this.arn, ShardId: shard.id, ...start })).ShardIterator;
    const { Records: records, NextShardIterator: iterator } = await this.ask("GetRecords", { ShardIterator: shard.iterator });
    Object.assign(shard, { iterator, hasEnded: !iterator, count: shard.count + records.length });
    if (!records.length) return false;
    shard.last = records.at(-1).dynamodb.SequenceNumber;
    this.records = [...this.records, ...records.map((record) => ({ ...record, shard: shard.id }))];
    this.#isInOrder = false;
    return true;
  }
}

// Sequence numbers order the records of a shard and of its ancestors. Only times order the others, and the clock may have gone back.
function newestFirst(records, shards) {
  const setBack = lastSetBack();
  const future = setBack ? Date.now() / 1000 + setBack.offset_s + SKEW_S : Infinity;
  // A record from the future was written before the clock was set back. Such times keep their order in the second before that.
  const undisturbed = (time) => (time > future ? Math.floor(setBack.to) - 1 / (time - setBack.to) : time);
  const numbered = records.map((record) => ({ record, number: BigInt(record.dynamodb.SequenceNumber) }));
  numbered.sort((a, b) => Number(b.number - a.number));
  const bounds = new Map(); // shard -> the earliest time of the records that follow
  for (const each of numbered) {
    const { shard, dynamodb } = each.record;
    each.time = Math.min(undisturbed(dynamodb.ApproximateCreationDateTime), bounds.get(shard) ?? Infinity);
    for (let id = shard; id; id = shards.get(id)?.parent) bounds.set(id, Math.min(each.time, bounds.get(id) ?? Infinity));
  }
  return numbered.sort((a, b) => b.time - a.time).map(({ record }) => record);
}
