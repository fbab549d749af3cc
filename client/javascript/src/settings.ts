/** Reads the field "trinamo" of package.json. */

import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";

export interface Settings {
  /** The folder of the package.json. Relative paths start there. */
  folder: string;
  init?: string | string[];
  parameters?: Record<string, string>;
  /** The stream functions of the templates that run in every test, each as `--function` takes it. */
  functions?: string[];
  flags?: string[];
  from?: string;
  isolation?: "test" | "file";
  /** The server reads this field itself. */
  nodes?: 1 | 3;
  regions?: boolean;
  triggers?: boolean;
  /** Each is a host, or `host:port`. In the file, it may also be a URL. */
  passThrough?: string[];
  /** KEY:SECRET */
  testKeys?: string;
}

const isString = (value: unknown) => typeof value === "string";
const isStrings = (value: unknown): value is string[] => Array.isArray(value) && value.every(isString);
const isObject = (value: unknown): value is object => typeof value === "object" && !!value && !Array.isArray(value);

const FIELDS = new Map<string, [isValid: (value: unknown) => boolean, expected: string]>([
  ["init", [(value) => isStrings([value].flat()), "the path of a template, or a list of paths"]],
  ["parameters", [(value) => isObject(value) && isStrings(Object.values(value)), "an object with strings"]],
  ["functions", [isStrings, 'a list of names, such as ["Totals"]']],
  ["flags", [isStrings, "a list of strings"]],
  ["from", [isString, "a string"]],
  ["isolation", [(value) => value === "test" || value === "file", '"test" or "file"']],
  ["nodes", [(value) => value === 1 || value === 3, "the number 1 or 3"]],
  ["regions", [(value) => typeof value === "boolean", "true or false"]],
  ["triggers", [(value) => typeof value === "boolean", "true or false"]],
  ["passThrough", [(value) => isStrings(value) && value.every(hostOf), "a list of hosts or URLs"]],
  ["testKeys", [(value) => isString(value) && /^[^\s:/]+:\S+$/.test(value), "KEY:SECRET, without spaces"]],
]);

/** Returns the settings of the nearest package.json above a test file that has any. */
export function readSettings(testFile: string): Settings {
  for (let folder = dirname(testFile); ; folder = dirname(folder)) {
    const path = join(folder, "package.json");
    const field: unknown = existsSync(path) ? JSON.parse(readFileSync(path, "utf8").trim()).trinamo : undefined;
    if (field !== undefined) {
      check(field, path);
      return { ...field, passThrough: field.passThrough?.map(hostOf) ?? [], folder };
    }
    if (dirname(folder) === folder) return { folder: process.cwd() };
  }
}

/** Whether each sandbox gets a copy of the server's triggers. */
export function copiesTriggers({ triggers, functions }: Settings): boolean {
  return !!(triggers || functions?.length);
}

export function passesThrough({ passThrough }: Settings, host: string, port: unknown): boolean {
  return passThrough?.some((each) => each === host || each === `${host}:${port}`) ?? false;
}

/** Returns the host and port of a URL, or "" if it is invalid. Any other address is a host already. */
function hostOf(address: string): string {
  if (!address.includes("://")) return address;
  return URL.canParse(address) ? new URL(address).host : "";
}

function check(field: unknown, path: string): asserts field is Omit<Settings, "folder"> {
  if (!isObject(field)) {
    throw new Error(`trinamo: ${path}: "trinamo" must be an object, such as {"init": "template.yaml"}`);
  }
  for (const [name, value] of Object.entries(field)) {
    const rule = FIELDS.get(name);
    if (!rule) throw new Error(`trinamo: ${path}: "trinamo" takes ${[...FIELDS.keys()].join(", ")}, not "${name}"`);
    if (!rule[0](value)) throw new Error(`trinamo: ${path}: "trinamo.${name}" must be ${rule[1]}`);
  }
}
