/**
 * Finds the names that a module declares at its top level, without a parser.
 *
 * It may also find names in a string or an inner scope. That is harmless, because they cannot be evaluated. Each
 * declaration is read from its own keyword, so a misread one hides no later one.
 */

const KEYWORD = /(?:^|[;{}]) ?(?:export (?:default )?)?(?:(const|let|var)(?=[\s{[])|(?:class|(?:async )?function) )/gm;
const SPACE = /(?:\s+|\/\/.*|\/\*[\s\S]*?\*\/)*/y;
const TOKEN = /[\p{ID_Continue}$]+|./suy;
const STRING = /"[^"\\\n]*(?:\\.[^"\\\n]*)*"|'[^'\\\n]*(?:\\.[^'\\\n]*)*'/sy;
const REGEXP = /\/(?:\\.|\[(?:\\.|[^\]\\\n])*\]|[^/[\\\n])+\//y;
const BEFORE_REGEXP = /^(?:[=(,:[!&|?{;>]|return)$/;
const TEMPLATE_TEXT = /[^`\\$]*(?:(?:\\.|\$(?!\{))[^`\\$]*)*/sy;
const NAME = /^[\p{ID_Start}_$]/u;
const OPENING = /^[([{]$/;
const CLOSING = /^[)\]}]?$/; // or the end of the source
const END = /^(?:[,;]|const|let|var|export)$/; // semicolons are optional

export interface Declaration {
  /** The source of the value that the name is taken from, if there is one. */
  origin: string;
  isDestructured: boolean;
}

export function declarationsIn(source: string): Map<string, Declaration> {
  const declared = new Map<string, Declaration>();
  for (const match of source.matchAll(KEYWORD)) {
    const reader = new Reader(source, match.index + match[0].length);
    const isVariable = match[1] !== undefined;
    do {
      const isDestructured = reader.isAtPattern();
      const names = reader.binding();
      const origin = isVariable && reader.skip("=") ? reader.expression() : "";
      for (const name of names) if (!declared.has(name)) declared.set(name, { origin, isDestructured });
    } while (isVariable && reader.skip(","));
  }
  return declared;
}

class Reader {
  #token = "";
  #start = 0;

  constructor(
    private readonly source: string,
    private at: number,
  ) {
    this.#take();
  }

  skip(token: string): boolean {
    return this.#token === token && this.#take() !== "";
  }

  isAtPattern(): boolean {
    return this.#token === "{" || this.#token === "[";
  }

  /** Reads a name or a destructuring pattern. */
  binding(): string[] {
    const isPattern = this.isAtPattern();
    const first = this.#take();
    if (!isPattern) return NAME.test(first) ? [first] : [];
    const names: string[] = [];
    while (!CLOSING.test(this.#token)) {
      const inner = this.binding();
      if (!this.skip(":")) names.push(...inner);
      if (this.skip("=")) this.expression();
    }
    this.#take();
    return names;
  }

  expression(): string {
    const start = this.#start;
    for (let depth = 0; this.#token; this.#take()) {
      if (depth === 0 && (END.test(this.#token) || CLOSING.test(this.#token))) break;
      if (OPENING.test(this.#token)) depth++;
      else if (CLOSING.test(this.#token)) depth--;
    }
    return this.source.slice(start, this.#start);
  }

  /** Returns the present token, and moves on to the next one. */
  #take(): string {
    const taken = this.#token;
    if (taken === "`") this.#skipTemplate();
    this.#match(SPACE);
    this.#start = this.at;
    this.#token = (BEFORE_REGEXP.test(taken) && this.#match(REGEXP)) || this.#match(STRING) || this.#match(TOKEN);
    return taken;
  }

  #skipTemplate(): void {
    for (this.#match(TEMPLATE_TEXT); this.source[this.at++] === "$"; this.#match(TEMPLATE_TEXT)) {
      const inner = new Reader(this.source, this.at + 1);
      do inner.expression();
      while (inner.skip(","));
      this.at = inner.at;
    }
  }

  #match(pattern: RegExp): string {
    pattern.lastIndex = this.at;
    const text = pattern.exec(this.source)?.[0] ?? "";
    this.at += text.length;
    return text;
  }
}
