import { LEFT } from '../../core/membership/member.ts';
import { membersOf, memberStateOf } from '../../core/membership/members.ts';
import { NODE_TYPES } from '../../core/schema/manifest.ts';
import { isLegacy } from '../net/downgrade.ts';
import type { LiveNode } from './live-node.ts';

/** Returns the names of the members that ran an old release when they last connected: by default, one before 0.3.0. */
export function listLegacyMembers(
  { driver: { node }, ids, names, transport }: LiveNode,
  isOld = isLegacy,
): string[] {
  return [...new Set(NODE_TYPES.flatMap((type) => membersOf(node, type)))]
    .filter((peer) => memberStateOf(node, peer) !== LEFT)
    .flatMap((peer) => {
      const id = ids.idOf(peer);
      const greeting = transport.greetings.get(id);
      return greeting !== undefined && isOld(greeting) ? [names.get(id) ?? id.slice(0, 12)] : [];
    });
}
