export { type Fault, faults, type Operation, type Selection, type ServerError, type Throttling } from "./faults.js";
export { type Usage, usage } from "./usage.js";
