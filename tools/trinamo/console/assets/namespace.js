// The account and Region whose tables are shown. Control requests cover all of them, so each page selects its own.

import { control, session } from "./api.js";

export const DEFAULT_ACCOUNT = "000000000000"; // of requests that name none
export const SANDBOX_PREFIX = "000735"; // of their accounts
export const ACCOUNT = /^\d{12}$/;

let known = {}; // what the server has last said, and for which keys

// Returns the namespace that requests of the API reach now. `cluster` is a fresh status, if the caller has one.
export async function readNamespace(cluster) {
  const keys = `${session.account} ${session.secret}`;
  if (cluster || known.keys !== keys) {
    const status = cluster ?? (await control("GET", "cluster"));
    // The token belongs to no account, so only a signed request tells that of the keys.
    const signed =
      session.controlToken && session.secret && (await control("GET", "cluster", undefined, "", { token: "" }).catch(() => null));
    const aliased = (status.tables ?? []).filter((table) => table.alias);
    known = { keys, aliased, isUpstream: Boolean(status.upstream), ...(signed || status).namespace };
  }
  const { isUpstream } = known;
  const account = shownAccount();
  const region = known.region ?? session.region;
  return {
    account,
    region,
    has: (each) => isUpstream || (each.account === account && each.region === region),
    // In a fault, a name would select the tables of all accounts and Regions.
    qualify: (name) => (isUpstream ? name : `arn:aws:dynamodb:${region}:${account}:table/${name}`),
  };
}

// Returns the table in another Region that a name stands for, if the last status had the name as an alias.
export const tableBehind = (name) =>
  known.aliased?.find(({ account, alias }) => account === shownAccount() && alias.region === session.region && alias.name === name);

export const shownAccount = () => session.sandbox?.id ?? ownAccount();

export function ownAccount() {
  const named = ACCOUNT.test(session.account) ? session.account : DEFAULT_ACCOUNT;
  return named.startsWith(SANDBOX_PREFIX) ? named : (known.account ?? named); // a link names a sandbox as an account
}
