// What the user has chosen in this tab: the keys, the account, the Region and the sandbox.

// Kept until the tab is closed, and sent to this server only.
export const session = {
  account: "", // the access key id
  region: "us-east-1",
  secret: "",
  token: "",
  controlToken: "",
  sandbox: null, // the one that is shown, as GET /_trinamo/sandboxes lists it
  ...JSON.parse(sessionStorage.getItem("trinamo") ?? "{}"),
};

export function remember(changes) {
  Object.assign(session, changes);
  sessionStorage.setItem("trinamo", JSON.stringify(session));
}

// Returns a *place*: a frozen copy of those choices. A page takes one when it opens, and passes it to its rows, dialogs and
// writes. So they stay where they began, whatever the user chooses afterward.
export function presentPlace() {
  const { account, region, secret, token, controlToken, sandbox } = session;
  return Object.freeze({ account, region, secret, token, controlToken, sandbox: sandbox && Object.freeze({ ...sandbox }) });
}

// Goes to a link, unless the user has left its place meanwhile.
export function goTo(place, link) {
  const isShown = place.account === session.account && place.region === session.region && place.sandbox?.id === session.sandbox?.id;
  if (isShown) location.hash = link;
}
