// The console's URLs: #/page/path?parameters. The parameters hold what must survive a reload, such as a query.

// Returns the decoded parts of the path, and the parameters.
export function readLocation() {
  const [, path, query] = location.hash.match(/^#?\/?([^?]*)\??(.*)$/s);
  return { path: path.split("/").map(decode), parameters: new URLSearchParams(query) };
}

function decode(part) {
  try {
    return decodeURIComponent(part);
  } catch {
    return part; // a percent sign that begins no escape
  }
}

// Replaces the parameters with these [name, value] pairs, without drawing the page again. Empty values are left out.
export function writeParameters(pairs) {
  const query = new URLSearchParams(pairs.filter(([, value]) => value)).toString();
  history.replaceState(null, "", location.hash.split("?")[0] + (query && `?${query}`));
}

// Replaces the path below a page, without drawing it again. Does nothing if the user has left that page.
export function writePath(page, name) {
  const { path, parameters } = readLocation();
  if (path[0] === page) history.replaceState(null, "", `#/${page}/${encodeURIComponent(name)}${parameters.size ? `?${parameters}` : ""}`);
}

// The parameters that make a link lead to the account of a place, in its Region or another, also in another tab.
export function namespaceParameters(place, region = place.region) {
  const hasAccount = !place.secret && /^\d{12}$/.test(place.account);
  return [["region", region], ...(hasAccount ? [["account", place.account]] : [])];
}
