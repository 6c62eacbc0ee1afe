import type { Member } from '../../core/membership/member.ts';
import type { Payload } from '../../core/kernel/payload.ts';
import { ACK, FIND_MEMBERS, GOSSIP, MEMBERS, PING } from '../../core/schema/kinds.ts';

export function membersCarriedBy({ kind, body }: Payload): readonly Member[] {
  if (kind === MEMBERS) return body.rows;
  if (kind === FIND_MEMBERS) return [body.own];
  return kind === PING || kind === ACK || kind === GOSSIP ? body.items : [];
}
