/** The messages of failure detection and gossip. */
import { ANY_REQUEST, atRole, CHECK_US, type Message } from '../base/message.ts';
import { Envelope } from '../kernel/envelope.ts';
import { record } from '../kernel/shape.ts';
import * as kinds from '../schema/kinds.ts';
import { MEMBERSHIP } from '../schema/message-classes.ts';
import { onGossip } from './gossip-updates.ts';
import {
  findMembersShape,
  gossipUpdatesShape,
  membersShape,
  pingReqShape,
  type GossipUpdates,
} from './member-messages.ts';
import { LEFT } from './member.ts';
import type { Node, Step } from './node.ts';
import { onAck, onNack, onPing, onPingReq } from './probe.ts';
import { onFindMembers, onMembers, sendTable } from './push-pull.ts';
import { dropTesters } from './testers.ts';

const atMember = atRole((node: Node) => node.membership);

export const MEMBERSHIP_MESSAGES: readonly Message<Step>[] = [
  {
    kind: kinds.PING,
    operation: 'ping',
    direction: 'member → member',
    section: 'R5.2-2',
    body: gossipUpdatesShape,
    class: MEMBERSHIP,
    costUs: CHECK_US + 10,
    sentBy: 'anybody',
    allowsStrangers: true,
    on: atMember(onPing),
    tester: { allowsRequest: ({ items }: GossipUpdates) => items.length === 0 },
  },
  {
    kind: kinds.PING_REQ,
    operation: 'ping-req',
    direction: 'member → member',
    section: 'R5.2-2',
    body: pingReqShape,
    class: MEMBERSHIP,
    costUs: CHECK_US + 10,
    sentBy: 'anybody',
    on: atMember(onPingReq),
    tester: ANY_REQUEST,
  },
  {
    kind: kinds.ACK,
    operation: 'ack',
    direction: 'probed → prober',
    section: 'R5.2-2',
    body: gossipUpdatesShape,
    class: MEMBERSHIP,
    costUs: CHECK_US + 10,
    sentBy: 'anybody',
    allowsStrangers: true,
    on: atMember(onAck),
    tester: { on: () => true },
  },
  {
    kind: kinds.NACK,
    operation: 'nack',
    direction: 'relay → prober',
    section: 'R5.2-2',
    body: record({}),
    class: MEMBERSHIP,
    costUs: CHECK_US + 5,
    sentBy: 'anybody',
    on: atMember(({ node }, membership, envelope) => onNack(node, membership, envelope)),
  },
  {
    kind: kinds.GOSSIP,
    operation: 'gossip',
    direction: 'member → member',
    section: 'R5.2-2',
    body: gossipUpdatesShape,
    class: MEMBERSHIP,
    costUs: CHECK_US + 25,
    sentBy: 'anybody',
    allowsStrangers: true,
    on: atMember(onGossip),
    tester: { on: onTesterGossip },
  },
  {
    kind: kinds.FIND_MEMBERS,
    operation: 'members',
    direction: 'member → member',
    section: 'R5.2-2',
    body: findMembersShape,
    class: MEMBERSHIP,
    costUs: CHECK_US + 15,
    sentBy: 'anybody',
    allowsStrangers: true,
    on: atMember(onFindMembers),
    tester: { on: atMember((step, membership, { from }) => sendTable(step, membership, from, false)) },
  },
  {
    kind: kinds.MEMBERS,
    operation: 'members',
    direction: 'member → member',
    section: 'R5.2-2',
    body: membersShape,
    class: MEMBERSHIP,
    costUs: CHECK_US + 100,
    sentBy: 'anybody',
    allowsStrangers: true,
    on: atMember(onMembers),
  },
];

/** A tester may announce only its own departure. */
function onTesterGossip({ node }: Step, { items }: GossipUpdates, { from }: Envelope): void {
  if (items.some(({ peer, state }) => peer === from && state === LEFT))
    dropTesters(node, ({ certificate }) => certificate.subject === from);
}
