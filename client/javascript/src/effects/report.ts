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

export class Report {
  readonly #effects = new Map<string, Noticed>();

  get isEmpty(): boolean {
    return this.#effects.size === 0;
  }

  /** Whether it has an effect that rules out reruns of the whole test. */
  get hasForbidden(): boolean {
    return [...this.#effects.values()].some((each) => !each.allowed);
  }

  /** Keeps the first effect of each call. If it is full, only a first effect that is not allowed gets in. */
  add(effect: Noticed): void {
    const key = [effect.origin, effect.entry?.name, effect.allowed, effect.in_call].join();
    if (this.#effects.has(key)) return;
    if (this.#effects.size >= EFFECTS_MAX) {
      if (effect.allowed || this.hasForbidden) return;
      this.#effects.delete([...this.#effects.keys()].at(-1) as string);
    }
    this.#effects.set(key, effect);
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
