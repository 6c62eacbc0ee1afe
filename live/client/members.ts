/** Lists a cluster's members through one of its gateways. */
import type { Identity } from '../base/identity.ts';
import { CallFailed, readFrom } from './caller.ts';

export interface Member {
  readonly id: string;
  readonly name: string;
  readonly types: readonly string[];
  /** The URL at which this client reaches the member. It leads through the gateway, except under `watershed live`. */
  readonly url: string;
  readonly isAlive: boolean;
}

/** Returns the members that the first gateway to answer knows, starting with that gateway. Rejects with CallFailed. */
export async function listMembers(gateways: readonly string[], reader: Identity | null): Promise<Member[]> {
  let last = new CallFailed('no gateway was named');
  for (const gateway of gateways) {
    try {
      const { members } = await readFrom(gateway, '/v1/members', reader);
      if (!Array.isArray(members))
        throw new CallFailed(`${gateway} lists no members; check that it is a gateway`);
      return (members as Member[]).map((one, i) => ({
        ...one,
        url: i === 0 ? gateway : resolveUrl(gateway, one.url),
      }));
    } catch (error) {
      if (!(error instanceof CallFailed)) throw error;
      last = error;
    }
  }
  throw last;
}

/** Resolves a member's URL as the node at `gateway` lists it. That node may itself be behind a gateway. */
export function resolveUrl(gateway: string, listed: string): string {
  if (listed === '') return gateway;
  return listed.startsWith('/') ? gateway.replace(/\/v1\/members\/.*|\/+$/, '') + listed : listed;
}
