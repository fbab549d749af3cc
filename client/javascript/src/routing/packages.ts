/** Finds each copy of the AWS SDK's packages and of Dynamoose, also one that loads again after `jest.resetModules()`. */

import { createRequire } from "node:module";
import { tryRead } from "../chaos/values.js";
import type { Loading } from "./loading.js";

/** `name` lacks the scope, as in "client-sqs". */
type OnLoad = (name: string, exports: Record<string, unknown>) => void;

const LOADED = "trinamo.sdk";
/** Node.js and the runners also resolve an `import` to this file. */
const MAIN = /@aws-sdk[\\/](client-[a-z\d-]+|lib-dynamodb)[\\/]dist-cjs[\\/]index\.js$/;
/** These modules have the functions that send requests. */
const DYNAMOOSE = /[\\/](dynamoose)[\\/]dist[\\/](Model[\\/]index|Item|ItemRetriever|Populate|Transaction)\.js$/;
const END_OF_WRAPPER = /\n\}{1,2}\);?$/;
const DYNAMODB = ["client-dynamodb", "lib-dynamodb", "client-dynamodb-streams"];

/** Calls `onLoad` for the packages that have loaded, and then for each one that has run with `withAnnouncement`. */
export function watchPackages(testFile: string, onLoad: OnLoad): void {
  Reflect.set(globalThis, Symbol.for(LOADED), onLoad);
  const load = createRequire(testFile);
  // A package may not be installed, and Jest cannot load the build for browsers in jsdom.
  for (const name of DYNAMODB) tryRead(() => onLoad(name, load(`@aws-sdk/${name}`)));
  for (const file of Object.keys(require.cache)) {
    const name = nameOf(file);
    if (name) tryRead(() => onLoad(name, require.cache[file]?.exports));
  }
}

function nameOf(file: string): string | undefined {
  return (MAIN.exec(file) ?? DYNAMOOSE.exec(file))?.[1];
}

/** Returns undefined unless the module is a watched file of such a package. */
export function withAnnouncement({ source, file, format }: Loading): string | undefined {
  const name = nameOf(file);
  if (!name || format === "module") return undefined;
  const footer = `\n;globalThis[Symbol.for("${LOADED}")]?.("${name}", module.exports);`;
  return format === "wrapped" ? source.replace(END_OF_WRAPPER, (end) => footer + end) : source + footer;
}
