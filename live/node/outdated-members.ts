import { LEFT } from '../../core/membership/member.ts';
import { membersOf, memberStateOf } from '../../core/membership/members.ts';
import { NODE_TYPES, type NodeType } from '../../core/schema/manifest.ts';
import { isOutdated } from '../net/greeting.ts';
import type { LiveNode } from './live-node.ts';

/** Returns the names of the members with one of these roles that were refused for their release when they last connected. */
export function listOutdatedMembers(
  { driver: { node }, ids, names, transport }: LiveNode,
  roles: readonly NodeType[] = NODE_TYPES,
): string[] {
  return [...new Set(roles.flatMap((type) => membersOf(node, type)))]
    .filter((peer) => memberStateOf(node, peer) !== LEFT)
    .flatMap((peer) => {
      const id = ids.idOf(peer);
      const greeting = transport.greetings.get(id);
      return greeting !== undefined && isOutdated(greeting.release) ? [names.get(id) ?? id.slice(0, 12)] : [];
    });
}
