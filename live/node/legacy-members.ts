import { LEFT } from '../../core/membership/member.ts';
import { membersOf, memberStateOf } from '../../core/membership/members.ts';
import { NODE_TYPES } from '../../core/schema/manifest.ts';
import { isLegacy } from '../net/downgrade.ts';
import type { LiveNode } from './live-node.ts';

/** Returns the names of the members that ran a release before 0.3.0 when they last connected to this node. */
export function listLegacyMembers({ driver: { node }, ids, names, transport }: LiveNode): string[] {
  return [...new Set(NODE_TYPES.flatMap((type) => membersOf(node, type)))]
    .filter((peer) => memberStateOf(node, peer) !== LEFT)
    .flatMap((peer) => {
      const id = ids.idOf(peer);
      const greeting = transport.greetings.get(id);
      return greeting !== undefined && isLegacy(greeting) ? [names.get(id) ?? id.slice(0, 12)] : [];
    });
}
