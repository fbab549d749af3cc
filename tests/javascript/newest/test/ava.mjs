import test from "ava";
import { like, share, view } from "../src/views.ts";

test("views", async (t) => t.is(await view("a"), 1));
test("likes", async (t) => t.is(await like("b"), undefined));
test("shares", async (t) => t.is(await share("c"), undefined));
