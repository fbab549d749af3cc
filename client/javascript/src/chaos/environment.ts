/** Saves `process.env`, so that a repeat has the variables of its call. Tests change them, or replace the whole object. */

export class Environment {
  readonly #object = process.env;
  readonly #variables = { ...process.env };

  restore(): void {
    if (process.env !== this.#object) process.env = this.#object;
    const present = { ...process.env };
    for (const name of Object.keys(present)) {
      if (!Object.hasOwn(this.#variables, name)) delete process.env[name];
    }
    for (const [name, value] of Object.entries(this.#variables)) {
      if (present[name] !== value) process.env[name] = value;
    }
  }
}
