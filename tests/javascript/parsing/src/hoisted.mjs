import self from "./hoisted.mjs";

const early = await self();

export /* split */
default async function () { return new Error().stack.split("\n")[1].match(/:\d+:\d+/)[0] }
[early].forEach(String);
