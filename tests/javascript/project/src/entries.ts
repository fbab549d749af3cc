// Each way into the code has the same bug: a retry counts twice.
import { db } from "./notes";

export const increment = (id: string) => ({
  TableName: "notes",
  Key: { id },
  UpdateExpression: "ADD hits :one",
  ExpressionAttributeValues: { ":one": 1 },
});

export async function declared(id: string) {
  await db.update(increment(id)); // twice
}

export const arrow = (id: string) => db.update(increment(id)); // twice

class Base {
  async inherited(id: string) {
    await db.update(increment(id)); // twice
  }
}

export class Counter extends Base {
  #prefix = "counter-";

  field = async (id: string) => {
    await db.update(increment(id)); // twice
  };

  async method(id: string) {
    await db.update(increment(this.#prefix + id)); // twice
  }

  static async shared(id: string) {
    await db.update(increment(id)); // twice
  }
}

export const api = {
  hits: {
    async nested(id: string) {
      await db.update(increment(id)); // twice
    },
  },
};

export async function connect(id: string) {
  return Object.freeze({
    count: async () => {
      await db.update(increment(id)); // twice
    },
  });
}

export const handlerFor = (id: string) => async () => {
  await db.update(increment(id)); // twice
};

export default async function (id: string) {
  await db.update(increment(id)); // twice
}
