import type { FindMembers, Members, GossipUpdates } from '../../core/membership/member-messages.ts';
import type { Member } from '../../core/membership/member.ts';
import { ACK, FIND_MEMBERS, GOSSIP, MEMBERS, PING } from '../../core/schema/kinds.ts';

export function membersCarriedBy(kind: number, body: unknown): readonly Member[] {
  if (kind === MEMBERS) return (body as Members).rows;
  if (kind === FIND_MEMBERS) return [(body as FindMembers).own];
  return kind === PING || kind === ACK || kind === GOSSIP ? (body as GossipUpdates).items : [];
}
