// Converts between DynamoDB JSON and JavaScript's values as the DocumentClient does, but rounds no number.
"use strict";
const { inspect } = require("node:util");

const DIGITS_MAX = 15; // a double is exact to this many digits

/** @typedef {Record<string, any>} Stored */

/** A fraction that a double cannot hold. It can be stored or printed, and any other use throws. */
class ExactNumber {
  constructor(/** @type {string} */ text) {
    this.value = text;
    this.toAttributeValue = () => ({ N: text }); // an own member, so that a copy keeps it or fails
  }

  toString() {
    return this.value;
  }

  [Symbol.toPrimitive](/** @type {string} */ hint) {
    return hint === "string" ? this.value : this.toJSON();
  }

  toJSON() {
    throw new RangeError(`a JavaScript number would round ${this.value}: give String() of it to a decimal library`);
  }
}

function digitsOf(/** @type {string} */ text) {
  return text.replace(/e.*|\D/gi, "").replace(/^0+|0+$/g, "");
}

/** @param {object} object @param {(value: any) => any} convert */
function mapValues(object, convert) {
  return Object.fromEntries(Object.entries(object).map(([name, value]) => [name, convert(value)]));
}

/** The conversions for one item. */
class Values {
  /** @type {Set<number>} The item's own numbers, which are exact however many digits they have. */
  #known = new Set();

  /** @type {(stored: Stored) => unknown} */
  decode = (stored) => {
    const [[code, held]] = /** @type {[[string, any]]} */ (Object.entries(stored));
    if (code === "N") return this.#number(held);
    if (code === "B") return new Uint8Array(Buffer.from(held, "base64"));
    if (code === "NULL") return null;
    if (code === "L") return held.map(this.decode);
    if (code === "M") return mapValues(held, this.decode);
    if (code === "S" || code === "BOOL") return held;
    return new Set(held.map((/** @type {string} */ each) => this.decode({ [code.charAt(0)]: each })));
  };

  /** @type {(value: any) => Stored} */
  encode = (value) => {
    if (typeof value === "string") return { S: value };
    if (typeof value === "boolean") return { BOOL: value };
    if (typeof value === "bigint") return { N: String(value) };
    if (typeof value === "number") return { N: this.#exactText(value) };
    if (value === null) return { NULL: true };
    if (value instanceof Uint8Array) return { B: Buffer.from(value).toString("base64") };
    if (Array.isArray(value)) return { L: Array.from(value, this.encode) };
    if (typeof value?.toAttributeValue === "function") return value.toAttributeValue(); // also the SDK's NumberValue
    if (isPlainObject(value)) {
      const defined = Object.entries(value).filter(([, each]) => each !== undefined);
      return { M: mapValues(Object.fromEntries(defined), this.encode) };
    }
    const elements = value instanceof Set ? Array.from(value, this.encode) : undefined;
    const code = elements && [..."SNB"].find((each) => elements.every((element) => each in element));
    if (code) return { [`${code}S`]: elements.map((element) => element[code]) };
    throw new TypeError(`DynamoDB cannot store ${inspect(value).slice(0, 100)}: convert it, for example to a string`);
  };

  #number(/** @type {string} */ text) {
    const number = Number(text);
    if (Math.abs(number) > Number.MAX_SAFE_INTEGER && /^-?\d+$/.test(text)) return BigInt(text);
    if (digitsOf(text) !== digitsOf(String(number))) return new ExactNumber(text);
    this.#known.add(number);
    return number;
  }

  #exactText(/** @type {number} */ number) {
    const text = String(number);
    if (Number.isSafeInteger(number) || this.#known.has(number)) return text;
    if (!Number.isFinite(number)) throw new RangeError(`DynamoDB cannot store ${text}`);
    if (Number.isInteger(number)) throw new RangeError(`${text} may have been rounded: compute it with BigInt`);
    if (digitsOf(text).length <= DIGITS_MAX) return text;
    throw new RangeError(`${text} may have been rounded: choose its digits with Math.round, or Number(x.toFixed(2))`);
  }
}

function isPlainObject(/** @type {unknown} */ value) {
  return typeof value === "object" && value !== null && [Object.prototype, null].includes(Object.getPrototypeOf(value));
}

module.exports = { Values, isPlainObject, mapValues };
