/** The protocol table, which collects the messages that the roles and features declare. */
import type { Declaration } from '../base/message.ts';
import { assert } from '../kernel/assert.ts';
import type { Kind } from '../kernel/payload.ts';
import { mayHoldRefs } from '../kernel/shape.ts';
import { typeOfKind, TYPES } from '../schema/message-types.ts';
import type { Step } from './node-state.ts';
import { AGENT_MESSAGES } from '../agents/messages.ts';
import { DIRECTORY_MESSAGES } from '../directory/messages.ts';
import { INFERENCE_MESSAGES } from '../inference/messages.ts';
import { JOINING_MESSAGES } from '../joining/messages.ts';
import { MEMBERSHIP_MESSAGES } from '../membership/messages.ts';
import { MODEL_MESSAGES } from '../models/messages.ts';
import { PEERING_MESSAGES } from '../peering/messages.ts';
import { POD_CHUNK_MESSAGES } from '../pods/chunk-messages.ts';
import { POD_KEY_MESSAGES } from '../pods/key-messages.ts';
import { POD_MESSAGES } from '../pods/messages.ts';
import { REQUEST_MESSAGES } from '../requests/messages.ts';
import { FEATURE_MESSAGES } from './feature-steps.ts';
import { SHARED_MESSAGES } from './shared-messages.ts';
import { TRANSFER_MESSAGES } from './transfers.ts';
import { MAJORITY_MESSAGES } from './majorities.ts';

const TABLES: readonly (readonly { readonly kind: Kind }[])[] = [
  MEMBERSHIP_MESSAGES,
  PEERING_MESSAGES,
  DIRECTORY_MESSAGES,
  MODEL_MESSAGES,
  POD_MESSAGES,
  POD_CHUNK_MESSAGES,
  POD_KEY_MESSAGES,
  INFERENCE_MESSAGES,
  REQUEST_MESSAGES,
  AGENT_MESSAGES,
  JOINING_MESSAGES,
  MAJORITY_MESSAGES,
  SHARED_MESSAGES,
  TRANSFER_MESSAGES,
  FEATURE_MESSAGES,
];

/** Fills in a declaration's defaults and derived fields. All entries get the same layout, which keeps dispatch fast. */
function entryOf(message: Declaration<Step>) {
  const { kind, operation, direction, section = '', body, costUs, sentBy, tester, on } = message;
  const type = TYPES[typeOfKind(kind)];
  return {
    kind,
    type,
    /** `TYPE/operation`. */
    name: `${type}/${operation}` as string,
    direction,
    section,
    body,
    hasRefs: mayHoldRefs(body),
    class: message.class,
    costUs,
    sentBy,
    denial: message.denial,
    /** True if only members may send this kind, apart from the two exceptions below. */
    isForMembers: ['members', 'indexes', 'bridges', 'users'].includes(sentBy ?? ''),
    isOfUsers: sentBy === 'users',
    isOfBridges: sentBy === 'bridges',
    allowsStrangers: message.allowsStrangers ?? false,
    isPersonal: message.isPersonal ?? false,
    expectsReply: message.expectsReply ?? type === 'REQUEST',
    tester,
    on,
  };
}

export type KindEntry = Readonly<ReturnType<typeof entryOf>>;
type Protocol = readonly (KindEntry | undefined)[];

/** Indexes messages by number. Throws if two have the same number or name, because they could not be told apart. */
export function createProtocol(messages: readonly Declaration<Step>[]): Protocol {
  const length = 1 + Math.max(...messages.map(({ kind }) => kind));
  const entries = Array.from({ length }, (): KindEntry | undefined => undefined);
  const names = new Set<string>();
  for (const entry of messages.map(entryOf)) {
    const { kind, name, sentBy, on } = entry;
    const other = entries[kind];
    assert(other === undefined, `${other?.name} and ${name} both have number ${kind}; renumber the new one`);
    assert(!names.has(name), `two messages are named ${name}; rename one`);
    assert(
      (sentBy === undefined) === (on === undefined),
      `${name}: \`sentBy\` and \`on\` must both be set or both be omitted`,
    );
    entries[kind] = entry;
    names.add(name);
  }
  return entries;
}

/** Every message kind, indexed by number. Unknown operations are undefined. */
export const KINDS: Protocol = createProtocol(TABLES.flat() as Declaration<Step>[]);

/** The messages that cross the network, by ascending number. */
export const NETWORK_KINDS: readonly KindEntry[] = KINDS.filter(
  (entry): entry is KindEntry => entry !== undefined && entry.type !== 'DEVICE',
);

export function nameOfKind(kind: number): string {
  return KINDS[kind]?.name ?? `unknown/${kind}`;
}
