// Prints the keys of the store.
import { ClassicLevel } from "classic-level";

console.log((await new ClassicLevel("store").keys().all()).join("\n"));
