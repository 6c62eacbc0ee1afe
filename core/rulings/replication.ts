/** Replicates rulings among all members: new ones are pushed at once, and anti-entropy repairs what was missed. */
import type { Node } from '../feature/node.ts';
import { nameSetOf } from '../kernel/name-set.ts';
import type { Peer } from '../kernel/peers.ts';
import { flag, integer, list, record, shared, type Of } from '../kernel/shape.ts';
import { lostTermsOf } from '../trust/authority.ts';
import { kindOf } from '../schema/kinds.ts';
import {
  findRulingError,
  hashRuling,
  isAuthorised,
  isSameSeries,
  outranks,
  rulingShape,
  type Ruling,
} from './ruling.ts';
import {
  MAX_ISSUERS,
  MAX_RULED_NODES,
  NO_RECORD,
  putRuling,
  updateRulings,
  type RulingsStep,
} from './state.ts';
import { because, type Reason } from '../wording/reason.ts';

export const RULINGS_GOSSIP = kindOf('REPLICATE', 12);
export const RULINGS_SYNC = kindOf('REPLICATE', 13);

declare module '../kernel/payload.ts' {
  interface Bodies {
    [RULINGS_GOSSIP]: Gossip;
    [RULINGS_SYNC]: Sync;
  }
}

const MAX_PER_MESSAGE = 32;
export const gossipShape = record({
  rulings: list(shared(rulingShape), MAX_PER_MESSAGE),
  /** True if the receiver should forward the rulings that are new to it. */
  isNews: flag,
});
export type Gossip = Readonly<Of<typeof gossipShape>>;
/** A checksum of the sender's rulings. On a mismatch, the receiver sends all of its own. */
export const syncShape = record({ sum: integer, isReply: flag });
export type Sync = Readonly<Of<typeof syncShape>>;

/** Returns the rulings of current attestors and auditors in a deterministic order. Other nodes would reject the rest. */
export function currentRulings({ config, features }: Pick<Node, 'config' | 'features'>): Ruling[] {
  const all = [...(features.rulings?.rulings.values() ?? [])].flat();
  return all
    .filter((ruling) => isAuthorised(config, ruling))
    .sort((left, right) => (left.signature < right.signature ? -1 : 1));
}

/** Returns the stored ruling of the same issuer on the same node. */
function storedVersionOf({ state }: RulingsStep, ruling: Ruling): Ruling | undefined {
  return state?.rulings.get(ruling.subject)?.find((one) => isSameSeries(one, ruling));
}

/** Returns the reason why a ruling cannot be stored, or null. */
export function findMergeError(step: RulingsStep, ruling: Ruling): Reason | null {
  const { pure, config } = step.node;
  const known = storedVersionOf(step, ruling);
  if (known !== undefined && outranks(known, ruling)) return because('later-ruling');
  const formerIssuers = lostTermsOf(config).flatMap(({ operators }) => operators);
  const error = findRulingError(pure, config, step.now.wallUs, ruling, formerIssuers);
  if (error !== null || known !== undefined || step.state === null) return error;
  const { rulings } = step.state;
  const count = [...rulings.values()].filter((all) => all.some((one) => one.issuer === ruling.issuer)).length;
  const isFull = count >= MAX_RULED_NODES || (rulings.get(ruling.subject)?.length ?? 0) >= MAX_ISSUERS;
  return isFull ? because('ruling-limit', MAX_RULED_NODES) : null;
}

/** Applies a valid ruling at once, and returns the id of its write. */
export function storeRuling(step: RulingsStep, ruling: Ruling): number {
  const { pure } = step.node;
  updateRulings(step, (state) => putRuling(state, ruling));
  const key = pure.idOf(ruling.subject) + pure.idOf(ruling.issuer).slice(0, 32);
  return step.keep(ruling.audit ? `audit/${key}` : key, { ...NO_RECORD, ruling });
}

/** Merges received rulings. Returns true if any was new. */
export function onGossip(step: RulingsStep, { rulings, isNews }: Gossip): boolean {
  const learnt = rulings.filter((ruling) => {
    const isKnown = storedVersionOf(step, ruling)?.signature === ruling.signature;
    if (isKnown || findMergeError(step, ruling) !== null) return false;
    storeRuling(step, ruling);
    return true;
  });
  if (isNews && learnt.length > 0) pushRulings(step, learnt, step.node.config.parameters.gossipNodes);
  return learnt.length > 0;
}

export function pushRulings(step: RulingsStep, rulings: readonly Ruling[], members: number): void {
  for (const to of step.drawMembers(members)) step.send(RULINGS_GOSSIP, to, { rulings, isNews: true });
}

export function startSync(step: RulingsStep): void {
  const rulings = currentRulings(step.node);
  if (rulings.length === 0) return;
  for (const to of step.drawMembers(1))
    step.send(RULINGS_SYNC, to, { sum: sumOf(step, rulings), isReply: false });
}

export function onSync(step: RulingsStep, from: Peer, { sum, isReply }: Sync): void {
  const all = currentRulings(step.node);
  const own = sumOf(step, all);
  if (own === sum) return;
  for (let i = 0; i < all.length; i += MAX_PER_MESSAGE)
    step.send(RULINGS_GOSSIP, from, { rulings: all.slice(i, i + MAX_PER_MESSAGE), isNews: false });
  if (!isReply) step.send(RULINGS_SYNC, from, { sum: own, isReply: true });
}

function sumOf({ node }: RulingsStep, rulings: readonly Ruling[]): number {
  return nameSetOf(rulings.map((ruling) => hashRuling(node.pure, ruling))).sum;
}
