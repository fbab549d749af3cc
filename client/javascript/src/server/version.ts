/** This package works only with a server of its own version. */

const OWN: string = require("../../package.json").version;

/** Throws unless the server's `response` to `GET version` has the version of this package. */
export async function checkVersion(server: URL, response: Promise<{ version: string }>): Promise<void> {
  const { version } = await response.catch((error: Error) => {
    if (error.message.endsWith("there is no /_trinamo/version")) return { version: "0.18.0 or earlier" };
    throw error;
  });
  if (version === OWN) return;
  throw new Error(
    `trinamo: the server at ${server.origin} has Trinamo ${version}, but the npm package has ${OWN}: ` +
      "install the same version for both",
  );
}
