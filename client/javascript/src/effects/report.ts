/** Collects the side effects of one test, or of the hooks between two tests, for the route `chaos/effects`. */

import type { Frame } from "../callers/frames.js";

export interface Effect {
  call: string;
  in_call: boolean;
  entry: string;
  origin: string;
  effect: string;
  at: string;
  allowed: boolean;
  stopped: boolean;
  may_flush: boolean;
  may_clean_up: boolean;
  /** How many calls of the test had sent requests at its first and its last occurrence. */
  first: number;
  last: number;
}

/** `entry` is the outermost frame of the code under test. */
export interface Noticed extends Omit<Effect, "call" | "entry"> {
  call: string | undefined;
  entry: Frame | undefined;
}

/** Names a function in the form of an offer's `entry`. */
export function nameOf(entry: Frame | undefined): string {
  return entry?.name ? `${entry.path}:${entry.name}` : "";
}

const EFFECTS_MAX = 50; // as on the server
const MERGED = ["stopped", "may_flush", "may_clean_up"] as const;

export class Report {
  readonly #effects = new Map<string, Noticed>();

  get isEmpty(): boolean {
    return this.#effects.size === 0;
  }

  /** Whether it has an effect that rules out reruns of the whole test. */
  get hasForbidden(): boolean {
    return [...this.#effects.values()].some((each) => !each.allowed);
  }

  /** Merges the effects of each call. If it is full, only a first effect that is not allowed gets in. */
  add(effect: Noticed): void {
    const key = [effect.origin, nameOf(effect.entry), effect.allowed, effect.in_call].join();
    const known = this.#effects.get(key);
    if (known) {
      known.last = effect.last;
      for (const flag of MERGED) known[flag] ||= effect[flag];
    } else if (this.#effects.size < EFFECTS_MAX) {
      this.#effects.set(key, effect);
    } else if (!effect.allowed && !this.hasForbidden) {
      this.#effects.delete([...this.#effects.keys()].at(-1) as string);
      this.#effects.set(key, effect);
    } else {
      this.assumeWorst();
    }
  }

  /** Call this if an effect is not recorded. It might be a cleanup that a repeat can feed. */
  assumeWorst(): void {
    for (const each of this.#effects.values()) Object.assign(each, { may_flush: true, may_clean_up: true });
  }

  /** Empties the report. A call may have its effect before its first request, so its ID is known only now. */
  take(callOf: (origin: string, entry: Frame) => string | undefined = () => undefined): Effect[] {
    const effects = [...this.#effects.values()].map(({ call, entry, ...rest }) => ({
      ...rest,
      call: (rest.in_call && (call ?? (entry && callOf(rest.origin, entry)))) || "",
      entry: nameOf(entry),
    }));
    this.#effects.clear();
    return effects;
  }
}
