/** The path at which a gateway relays requests to a member. Such a request is signed for the member and the inner path. */
const RELAYED = /^\/v1\/members\/([0-9a-f]{64})(\/.*)$/;
const MEMBER_URL = /\/v1\/members\/([0-9a-f]{64})\/?$/;

export function relayPathOf(id: string): string {
  return `/v1/members/${id}`;
}

/** Splits a request's path and query. Returns null unless the request is to be relayed. */
export function splitRelayed(target: string): { id: string; target: string } | null {
  const [, id, inner] = RELAYED.exec(target) ?? [];
  return id === undefined ? null : { id, target: inner! };
}

/** Returns the member's id if the URL names a member behind a gateway, and otherwise null. */
export function memberIdIn(url: string): string | null {
  return MEMBER_URL.exec(url)?.[1] ?? null;
}
