import { flag, list, peer, record, word, type Of } from '../kernel/shape.ts';
import { name } from '../schema/manifest.ts';
import { memberShape } from './member.ts';
import type * as kinds from '../schema/kinds.ts';

/** The maximum number of membership updates in one message. */
export const MAX_GOSSIP_UPDATES = 24;
export const gossipUpdatesShape = record({ items: list(memberShape, MAX_GOSSIP_UPDATES) });
export const pingReqShape = record({ target: peer });
/** Opens a table sync with a checksum of the live members. Tables are sent only if the checksums differ. */
export const findMembersShape = record({ cluster: name, own: memberShape, liveHigh: word, liveLow: word });
export const MAX_ROWS = 1_024;
export const membersShape = record({
  rows: list(memberShape, MAX_ROWS),
  isLast: flag,
  /** True if the receiver should send its own table back when the checksums still differ. */
  wantsBack: flag,
  liveHigh: word,
  liveLow: word,
});

export type GossipUpdates = Readonly<Of<typeof gossipUpdatesShape>>;
export type PingReq = Readonly<Of<typeof pingReqShape>>;
export type FindMembers = Readonly<Of<typeof findMembersShape>>;
export type Members = Readonly<Of<typeof membersShape>>;

declare module '../kernel/payload.ts' {
  interface Bodies {
    [kinds.FIND_MEMBERS]: FindMembers;
    [kinds.MEMBERS]: Members;
    [kinds.PING]: GossipUpdates;
    [kinds.PING_REQ]: PingReq;
    [kinds.ACK]: GossipUpdates;
    [kinds.GOSSIP]: GossipUpdates;
  }
}
