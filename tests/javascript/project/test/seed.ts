import { db } from "../src/notes";

export async function seed(id: string): Promise<void> {
  await db.put({ TableName: "notes", Item: { id } }); // @seed
}
