// The account and Region whose tables are shown. Control requests cover all of them, so each page selects its own.

import { view } from "./api.js";
import { presentPlace, session } from "./session.js";
import { noteStatus } from "./source.js";

export const DEFAULT_ACCOUNT = "000000000000"; // of requests that name none
export const SANDBOX_PREFIX = "000735"; // of their accounts
export const ACCOUNT = /^\d{12}$/;

let known = {}; // what the server has last said, and for which keys

// Returns the namespace that requests of the API reach from a place. `cluster` is a fresh status, if the caller has one.
export async function readNamespace(cluster, place = presentPlace()) {
  const keys = `${place.account} ${place.secret}`;
  if (cluster || known.keys !== keys) {
    const status = cluster ?? (await view("cluster", "", place));
    noteStatus(status);
    // The token belongs to no account, so only a signed request tells that of the keys.
    const signed = place.controlToken && place.secret && (await view("cluster", "", { ...place, controlToken: "" }).catch(() => null));
    const aliased = (status.tables ?? []).filter((table) => table.alias);
    known = { keys, aliased, upstream: status.upstream, ...(signed || status).namespace };
  }
  const { upstream } = known;
  const account = shownAccount(place);
  const region = known.region ?? place.region;
  return {
    account,
    region,
    has: (each) => Boolean(upstream) || (each.account === account && each.region === region),
    // In a fault, a name would select the tables of all accounts and Regions.
    qualify: (name) => (upstream ? name : `arn:aws:dynamodb:${region}:${account}:table/${name}`),
  };
}

export const hasUpstream = () => Boolean(known.upstream);

// Returns the words for a place, such as "eu-west-1" or "sandbox test_orders, us-east-1".
export function placeText(place) {
  if (known.upstream) return `${known.upstream.region} at ${known.upstream.target}`;
  const account = shownAccount(place);
  if (sandboxOf(place)) return `sandbox ${place.sandbox?.name || account}, ${place.region}`;
  if (known.region) return `${place.region}, whose tables all accounts and Regions share`;
  return account === DEFAULT_ACCOUNT ? place.region : `account ${account}, ${place.region}`;
}

// Returns the table in another Region that a name stands for, if the last status had the name as an alias.
export const tableBehind = (name, place) =>
  known.aliased?.find(({ account, alias }) => account === shownAccount(place) && alias.region === place.region && alias.name === name);

// Returns a text that is the same wherever a name means the same table. Without a name, it stands for all tables of the place.
export function tableAddress(place, name) {
  const isShared = known.upstream || known.region;
  const real = tableBehind(name, place) ?? { region: place.region, name };
  return JSON.stringify(isShared ? [sandboxOf(place), real.name] : [shownAccount(place), real.region, real.name]);
}

export const shownAccount = (place = session) => place.sandbox?.id ?? ownAccount(place);

// Returns the id of a place's sandbox, or undefined.
export const sandboxOf = (place) => (shownAccount(place).startsWith(SANDBOX_PREFIX) ? shownAccount(place) : undefined);

export function ownAccount(place = session) {
  const named = ACCOUNT.test(place.account) ? place.account : DEFAULT_ACCOUNT;
  return named.startsWith(SANDBOX_PREFIX) ? named : (known.account ?? named); // a link names a sandbox as an account
}

// Returns the target of a change to the items of a table, from its description.
export const itemsTarget = (place, { TableName, Replicas = [] }) => ({
  place,
  table: TableName,
  replicas: Replicas.map((replica) => replica.RegionName).filter((region) => region !== place.region),
});
