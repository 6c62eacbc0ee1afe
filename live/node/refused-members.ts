import type { NodeType } from '../../core/schema/manifest.ts';
import type { LiveNode } from './live-node.ts';
import { rosterOf } from './roster.ts';

/** Returns the names of the members with one of these roles that had another protocol number when they last connected. */
export function listRefusedMembers(live: LiveNode, roles: readonly NodeType[]): string[] {
  return rosterOf(live).flatMap(({ id, name, types }) => {
    const hasRole = types.some((type) => roles.includes(type));
    return hasRole && live.transport.greetings.get(id)?.fault ? [name] : [];
  });
}
