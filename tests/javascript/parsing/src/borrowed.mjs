import fs from "node:fs";
import util from "node:util";

const { promises } = fs, { format } = util;

/** As swc prints it. */ const untouched = () => [format === util.format, util.types.isProxy(promises.readFile)];
export { untouched as default };
