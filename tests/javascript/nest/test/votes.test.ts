import { Module } from "@nestjs/common";
import { NestFactory } from "@nestjs/core";
import request from "supertest";
import { VotesController } from "../src/controller";
import { Votes } from "../src/votes";

@Module({ controllers: [VotesController], providers: [Votes] })
class VotesModule {}

test("votes add up", async () => {
  expect(Reflect.getMetadata("unit", VotesController, "limit")).toBe("votes");
  const app = await NestFactory.create(VotesModule, { logger: false, abortOnError: false });
  await app.init();
  for (const votes of [2, 4]) await request(app.getHttpServer()).post("/votes/a").send({ count: 2 }).expect(202, { votes });
  await app.close();
});
