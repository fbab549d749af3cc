// No name can be resolved, so even a broken adapter reaches only the servers of the test, which have IP addresses.
const dns = require("node:dns");
const { lookup } = dns;
dns.lookup = (host, ...rest) =>
  host === "127.0.0.1" ? lookup(host, ...rest) : rest.at(-1)(new Error(`the tests are offline, but ${host} was looked up`));
