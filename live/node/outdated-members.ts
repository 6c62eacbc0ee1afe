import { NODE_TYPES, type NodeType } from '../../core/schema/manifest.ts';
import { isOutdated } from '../net/greeting.ts';
import type { LiveNode } from './live-node.ts';
import { rosterOf } from './roster.ts';

/** Returns the names of the members with one of these roles that were refused for their release when they last connected. */
export function listOutdatedMembers(live: LiveNode, roles: readonly NodeType[] = NODE_TYPES): string[] {
  return rosterOf(live).flatMap(({ id, name, types }) => {
    const greeting = live.transport.greetings.get(id);
    const hasRole = types.some((type) => roles.includes(type));
    return hasRole && greeting !== undefined && isOutdated(greeting.release) ? [name] : [];
  });
}
