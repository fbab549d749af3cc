/** Maps positions in compiled code to the source. It never formats a stack, because the project may have replaced the formatter. */

import { readFileSync } from "node:fs";
import Module from "node:module";
import { dirname, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import type { SectionedSourceMapInput, TraceMap } from "@jridgewell/trace-mapping";
import { tryRead } from "../chaos/values.js";

/** Lines and columns begin at 1. */
export interface Position {
  file: string;
  line: number;
  column: number;
}

/** The relative paths in a map start at `folder`. */
export interface Found {
  map: unknown;
  folder: string;
}

const COMMENT = /^\/\/[#@] sourceMappingURL=(\S+)\s*$/gm;
const OTHER_SCHEME = /^(?!file:)[a-z][a-z-]+:/i;

const read = readFileSync; // a test may replace it later

export class SourceMaps {
  /** Returns the map of a file that the runner has compiled. */
  ofRunner: ((file: string) => Found | undefined) | undefined;
  /** The files that the runner has compiled without a map. Their positions do not fit the source. */
  readonly missing = new Set<string>();
  readonly #library: typeof import("@jridgewell/trace-mapping") = require("@jridgewell/trace-mapping");
  readonly #maps = new Map<string, { map: TraceMap; folder: string } | undefined>();

  /** Returns the same position if no map covers it. */
  original(compiled: Position): Position {
    const { file, line, column } = compiled;
    if (!this.#maps.has(file)) this.#maps.set(file, this.#load(file));
    const found = this.#maps.get(file);
    if (!found) return compiled;
    const { originalPositionFor, GREATEST_LOWER_BOUND, LEAST_UPPER_BOUND } = this.#library;
    for (const bias of [GREATEST_LOWER_BOUND, LEAST_UPPER_BOUND] as const) {
      const at = tryRead(() => originalPositionFor(found.map, { line, column: Math.max(0, column - 1), bias }));
      if (!at?.source || OTHER_SCHEME.test(at.source)) continue;
      const source = at.source.startsWith("file:") ? fileURLToPath(at.source) : resolve(found.folder, at.source);
      return { file: source, line: at.line, column: at.column + 1 };
    }
    return compiled;
  }

  #load(file: string) {
    const found = tryRead(() => this.ofRunner?.(file) ?? ofNode(file) ?? mapNamedIn(read(file, "utf8"), file));
    const map = found && tryRead(() => new this.#library.AnyMap(found.map as SectionedSourceMapInput));
    return found && map && { map, folder: found.folder };
  }
}

/** Returns the map in the last `sourceMappingURL` comment of a file's code. */
export function mapNamedIn(code: string, file: string): Found | undefined {
  const url = [...code.matchAll(COMMENT)].at(-1)?.[1];
  if (!url) return undefined;
  const folder = dirname(file);
  if (url.startsWith("data:"))
    return { map: Buffer.from(url.slice(url.indexOf(",") + 1), "base64").toString(), folder };
  const path = resolve(folder, decodeURIComponent(url));
  return mapIn(path, dirname(path));
}

export function mapIn(path: string, folder: string): Found {
  return { map: read(path, "utf8"), folder };
}

/** Node.js keeps the maps of the modules that it has loaded itself, also after a compiler such as tsx. */
function ofNode(file: string): Found | undefined {
  const map = tryRead(() => Module.findSourceMap(file)?.payload);
  return map && { map, folder: dirname(file) };
}
