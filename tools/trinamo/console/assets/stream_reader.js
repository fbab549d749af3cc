// Reads the stream of a table from its beginning, as any consumer does: all its shards, and new ones when they appear.

import { call } from "./api.js";

const PAGES_MAX = 5; // of one shard in one call of read()
const EXPIRED = ["ExpiredIteratorException", "TrimmedDataAccessException"];

const ask = (operation, parameters) => call(operation, parameters, { background: true });

export class StreamReader {
  constructor(arn) {
    this.arn = arn;
    this.iterators = new Map(); // shard -> where its next page begins, undefined at its end
  }

  // The records since the last call, the newest first.
  async read() {
    await this.#findShards();
    const records = (await Promise.all([...this.iterators.keys()].map((shard) => this.#readShard(shard)))).flat();
    return records.sort((a, b) => compare(b.dynamodb, a.dynamodb));
  }

  async #findShards() {
    let ExclusiveStartShardId;
    do {
      const { StreamDescription: stream } = await ask("DescribeStream", { StreamArn: this.arn, ExclusiveStartShardId });
      for (const { ShardId: shard } of stream.Shards) {
        if (!this.iterators.has(shard)) await this.#begin(shard);
      }
      ExclusiveStartShardId = stream.LastEvaluatedShardId;
    } while (ExclusiveStartShardId);
  }

  async #begin(ShardId) {
    const start = { StreamArn: this.arn, ShardId, ShardIteratorType: "TRIM_HORIZON" };
    this.iterators.set(ShardId, (await ask("GetShardIterator", start)).ShardIterator);
  }

  async #readShard(shard) {
    const records = [];
    for (let page = 0; page < PAGES_MAX && this.iterators.get(shard); page += 1) {
      try {
        const answer = await ask("GetRecords", { ShardIterator: this.iterators.get(shard) });
        this.iterators.set(shard, answer.NextShardIterator);
        records.push(...answer.Records);
        if (!answer.Records.length) break;
      } catch (error) {
        if (!EXPIRED.includes(error.code)) throw error;
        await this.#begin(shard);
      }
    }
    return records;
  }
}

function compare(a, b) {
  const [first, second] = [BigInt(a.SequenceNumber), BigInt(b.SequenceNumber)];
  return a.ApproximateCreationDateTime - b.ApproximateCreationDateTime || (first < second ? -1 : 1);
}
