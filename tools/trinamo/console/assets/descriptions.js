// The descriptions of the tables in a list. They are read again in turn, so a long list costs the server no more than a short one.

import { call } from "./api.js";

const DESCRIBED_MAX = 100; // tables
const RENEWED_MAX = 10; // in one refresh
const AT_ONCE = 5; // requests

export class Descriptions {
  #tables = new Map(); // name -> its description, or undefined if there is none; the one that was read longest ago is first

  constructor(place) {
    this.place = place;
  }

  get(name) {
    return this.#tables.get(name);
  }

  async describe(name) {
    const request = call("DescribeTable", { TableName: name }, { place: this.place, background: true });
    const answer = await request.catch((error) => (error.code === "ResourceNotFoundException" ? {} : Promise.reject(error)));
    this.#set(name, answer.Table);
  }

  // `chosen` is left out, because its page describes it.
  async refresh(names, chosen) {
    const wanted = new Set(names.slice(0, DESCRIBED_MAX).filter((name) => name !== chosen));
    for (const name of this.#tables.keys()) if (name !== chosen && !wanted.has(name)) this.#tables.delete(name);
    const oldest = [...this.#tables.keys()].filter((name) => name !== chosen).slice(0, RENEWED_MAX);
    const due = [...[...wanted].filter((name) => !this.#tables.has(name)), ...oldest];
    // A table that cannot be described gets no figure in the list. Its own page shows the error.
    const describe = (name) => this.describe(name).catch(() => this.#set(name, undefined));
    for (let next = 0; next < due.length; next += AT_ONCE) await Promise.all(due.slice(next, next + AT_ONCE).map(describe));
  }

  #set(name, description) {
    this.#tables.delete(name);
    this.#tables.set(name, description);
  }
}
