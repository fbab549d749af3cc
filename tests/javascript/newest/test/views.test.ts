import assert from "node:assert";
import { like, share, view } from "../src/views";

it("views", async () => assert.equal(await view("a"), 1));
it("likes", async () => await like("b"));
it("shares", async () => await share("c"));
