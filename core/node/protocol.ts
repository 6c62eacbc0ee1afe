import { mayHoldRefs, type Shape } from '../kernel/shape.ts';
import { assert } from '../kernel/assert.ts';
import { DOWNLOAD_KINDS, MODELS_FOR_MEMBERS } from '../schema/model-kinds.ts';
import { HOST_TO_HOST_KINDS, POD_REQUESTS } from '../schema/pod-kinds.ts';
import { LEVEL, TESTIMONY, TESTIMONY_SUM } from '../schema/standing-kinds.ts';
import {
  TYPES,
  type KindRow,
  FIND,
  FIND_OFFERS,
  AGENTS,
  DIRECTORY,
  MANIFEST,
  MANIFEST_WANTED,
  EVIDENCE,
  ASK,
  RUN,
  CROSS,
  CLAIMS,
  CLAIMS_HELD,
  AGENT,
  AGENT_STOP,
  STEP,
  OFFERED,
  AGENT_STATE,
  AGENTS_FOUND,
  STEP_RESULT,
  ROWS,
  BEAT,
  typeOfKind,
} from '../schema/kinds.ts';
import type { MessageClass } from '../schema/message-classes.ts';
import { REFUSAL_UNKNOWN, REFUSAL_MISPLACED } from '../base/refusals.ts';
import { FEATURE_MESSAGES } from './feature-steps.ts';
import type { Message } from '../base/message.ts';
import type { Step } from './node-state.ts';
import { MEMBERSHIP_MESSAGES } from '../membership/messages.ts';
import { PEERING_MESSAGES } from '../peering/messages.ts';
import { DIRECTORY_MESSAGES } from '../directory/messages.ts';
import { MODEL_MESSAGES } from '../models/messages.ts';
import { POD_MESSAGES } from '../pods/messages.ts';
import { POD_KEY_MESSAGES } from '../pods/key-messages.ts';
import { INFERENCE_MESSAGES } from '../inference/messages.ts';
import { REQUEST_MESSAGES } from '../requests/messages.ts';
import { AGENT_MESSAGES } from '../agents/messages.ts';
import { JOINING_MESSAGES } from '../joining/messages.ts';
import { SHARED_MESSAGES } from './shared-messages.ts';

export interface KindEntry {
  readonly kind: number;
  /** `TYPE/operation`. */
  readonly name: string;
  readonly direction: string;
  readonly body: Shape;
  readonly hasRefs: boolean;
  readonly class: MessageClass;
  /** The CPU time for handling this kind on a node of speed 1; see `bench steps`. */
  readonly costUs: number;
  /** The rule that requires this message, or ''. */
  readonly section: string;
  /** True if only members may send this kind. Exceptions exist for users at gateways and for peered bridges. */
  readonly isForMembers: boolean;
  readonly isOfUsers: boolean;
  readonly isOfBridges: boolean;
}

const MESSAGES: readonly Message<Step>[] = [
  // One table per role.
  ...MEMBERSHIP_MESSAGES,
  ...PEERING_MESSAGES,
  ...DIRECTORY_MESSAGES,
  ...MODEL_MESSAGES,
  ...POD_MESSAGES,
  ...POD_KEY_MESSAGES,
  ...INFERENCE_MESSAGES,
  ...REQUEST_MESSAGES,
  ...AGENT_MESSAGES,
  ...JOINING_MESSAGES,
  ...SHARED_MESSAGES,
  ...FEATURE_MESSAGES,
];
export const DECLARED = new Map(MESSAGES.map((message) => [message.kind, message]));
const saidBy = (who: string): number[] =>
  FEATURE_MESSAGES.filter((message) => message.saidBy === who).map(({ kind }) => kind);

/** The kinds that users may send to a gateway on their own behalf. */
const OF_USERS: readonly number[] = [
  ASK,
  AGENT,
  AGENT_STOP,
  AGENTS,
  STEP,
  ...POD_REQUESTS,
  ...saidBy('users'),
];

/** The member-only kinds that peered bridges may also send to each other. */
const OF_BRIDGES: readonly number[] = [...DOWNLOAD_KINDS, ...saidBy('bridges')];

/**
 * The kinds that are restricted to cluster members (R5.1-2), except as allowed above. The list omits messages that are
 * checked in other ways: self-certifying ones, replies to pending calls, peering traffic and operator commands.
 */
const FOR_MEMBERS: readonly number[] = [
  ...[...OF_USERS, RUN, CROSS, FIND, FIND_OFFERS, OFFERED, MANIFEST, MANIFEST_WANTED, BEAT],
  ...[DIRECTORY, ROWS, EVIDENCE, AGENT_STATE, AGENTS_FOUND, STEP_RESULT, ...HOST_TO_HOST_KINDS],
  ...MODELS_FOR_MEMBERS,
  ...saidBy('members'),
  ...OF_BRIDGES,
  ...[TESTIMONY, TESTIMONY_SUM, LEVEL, CLAIMS, CLAIMS_HELD],
];

const KIND_COUNT = TYPES.length * 32;

/** Returns the unused operation numbers of a message type. */
export function freeOperationsOf(entries: readonly (KindEntry | undefined)[], type: number): number[] {
  return Array.from({ length: 32 }, (_, operation) => operation).filter(
    (operation) => entries[type * 32 + operation] === undefined,
  );
}

/** Registers a kind. Throws if its number is taken, because the two kinds could not be told apart on the wire. */
export function addKind(
  entries: (KindEntry | undefined)[],
  [kind, operation, direction, body, messageClass, costUs, section]: KindRow,
): void {
  const name = `${TYPES[typeOfKind(kind)]}/${operation}`;
  const other = entries[kind];
  assert(
    other === undefined,
    `${other?.name} and ${name} both have number ${kind}; unused ${TYPES[typeOfKind(kind)]} operations: ${freeOperationsOf(entries, typeOfKind(kind)).join(', ')}`,
  );
  entries[kind] = {
    kind,
    name,
    direction,
    body,
    hasRefs: mayHoldRefs(body),
    class: messageClass,
    costUs,
    section,
    isForMembers: FOR_MEMBERS.includes(kind),
    isOfUsers: OF_USERS.includes(kind),
    isOfBridges: OF_BRIDGES.includes(kind),
  };
}

/** The protocol table: every message kind, indexed by number. Unknown operations are undefined. */
export const KINDS: readonly (KindEntry | undefined)[] = (() => {
  const entries: (KindEntry | undefined)[] = new Array<undefined>(KIND_COUNT).fill(undefined);
  const add = (...row: KindRow): void => addKind(entries, row);
  // Each row costs as much to verify as a manifest, and an envelope is half full on average.
  for (const message of MESSAGES) {
    const { kind, operation, direction, body, class: messageClass, costUs, section = '' } = message;
    add(kind, operation, direction, body, messageClass, costUs, section);
    assert(
      (message.saidBy === undefined) === (message.on === undefined),
      `${entries[kind]!.name}: \`saidBy\` and \`on\` must both be set or both be omitted`,
    );
  }
  return entries;
})();

export function nameOfKind(kind: number): string {
  return KINDS[kind]?.name ?? `unknown/${kind}`;
}

/** Returns the refusal reason for an envelope that no role of the node handled. */
export function refusalOfKind(kind: number): number {
  return KINDS[kind] === undefined ? REFUSAL_UNKNOWN : REFUSAL_MISPLACED;
}
