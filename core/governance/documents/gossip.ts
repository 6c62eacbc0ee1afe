import { Digest } from '../../kernel/digest.ts';
import { takeNews } from '../../kernel/gossip-queue.ts';
import type { Peer } from '../../kernel/peers.ts';
import { integer, list, record, shared, text, upTo, type Of } from '../../kernel/shape.ts';
import { NEVER_US } from '../../kernel/time.ts';
import { kindOf } from '../../schema/kinds.ts';
import { documentOf, openInOrder } from './archive.ts';
import { documentId, documentShape, type GovernanceDocument } from './documents.ts';
import { findDocument, type Governance, type GovernanceStep } from '../state.ts';
import { isOfCluster } from '../rules/scopes.ts';

/** Members pass on what is new to them, and compare all that they have with one another now and then. */
export const GOVERNANCE_TOLD = kindOf('REPLICATE', 2);
export const GOVERNANCE_HELD = kindOf('REPLICATE', 3);

const PASS_US = 200_000;
const ROUND_US = 5_000_000;
/** So many documents, and such a part of a message, at once. */
export const MAX_TOLD = 32;
const MAX_HELD = 4_096;

export const toldShape = record({ documents: list(shared(documentShape), MAX_TOLD) });
export type Told = Readonly<Of<typeof toldShape>>;

export const heldShape = record({
  chain: documentId,
  /** Entries that it has, the charter included. */
  entries: integer,
  /** A hash of all that; where it is the same nothing else is said. */
  sum: text(128),
  /** Of the last entries, and of all else that it has. */
  names: list(documentId, MAX_HELD),
  /** See below: an exchange has three steps at most, or two nodes that refuse what the other has would never end. */
  step: upTo(2),
});
export type Held = Readonly<Of<typeof heldShape>>;

/** Somebody says a sum; who has another answers with names; and who has heard these, with its own if it lacks something. */
const SUM = 0;
const NAMES = 1;
const NAMES_TOO = 2;

/** What a node says of a chain that it hears of for the first time. */
export function holdNothingOf({ chain }: Held): Held {
  return { chain, entries: 0, sum: '', names: [], step: NAMES };
}

function heldBy({ archive }: Governance, at: number): Held {
  const { chain } = archive;
  const names = openInOrder(archive).map(([name]) => name);
  const sum = new Digest().text(chain.head);
  for (const name of names) sum.text(name);
  return {
    chain: chain.id,
    entries: chain.names.length,
    sum: sum.hex(),
    step: at,
    names: at === SUM ? [] : [...chain.names.slice(-MAX_TOLD), ...names].slice(0, MAX_HELD),
  };
}

export function spread(step: GovernanceStep, state: Governance): void {
  const { now, node } = step;
  const { gossipNodes } = node.config.parameters;
  const isOwn = isOfCluster(state.archive.charter);
  if (now.monoUs >= state.nextPassUs) {
    const { told, left } = takeNews(state.fresh, MAX_TOLD);
    const documents = told.flatMap((name) => findDocument(state, name) ?? []);
    for (const to of [...step.drawMembers(gossipNodes), ...drawAbroad(step, isOwn)])
      tell(step, to, documents);
    state.fresh = left;
    state.nextPassUs = left.length === 0 ? NEVER_US : now.monoUs + PASS_US;
  }
  if (now.monoUs >= state.nextRoundUs) {
    state.nextRoundUs = now.monoUs + ROUND_US;
    for (const to of [...step.drawMembers(1), ...drawAbroad(step, isOwn)])
      step.send(GOVERNANCE_HELD, to, heldBy(state, SUM));
  }
}

/** What a cluster decides for itself does not leave it. */
function drawAbroad(step: GovernanceStep, isOwn: boolean): readonly Peer[] {
  return isOwn ? [] : step.drawPeeredBridges();
}

export function tell(step: GovernanceStep, to: Peer, documents: readonly GovernanceDocument[]): void {
  if (documents.length > 0) step.send(GOVERNANCE_TOLD, to, { documents });
}

/** Another member says what it has: it gets what it lacks. */
export function compare(step: GovernanceStep, state: Governance, from: Peer, held: Held): void {
  const { archive } = state;
  const own = heldBy(state, held.step === SUM ? NAMES : NAMES_TOO);
  if (held.sum === own.sum) return;
  if (held.step === SUM) {
    step.send(GOVERNANCE_HELD, from, own);
    return;
  }
  const theirs = new Set(held.names);
  const lacks = own.names.flatMap((name) => (theirs.has(name) ? [] : (archive.open.get(name) ?? [])));
  const chain = [{ charter: archive.charter }, ...archive.decisions.map((decision) => ({ decision }))];
  // Where tellers have signed twice, two chains may have parted before the end of either (R8.2-5).
  const { names } = archive.chain;
  const common = names.findLastIndex((name, height) => height < held.entries && theirs.has(name));
  const first = common < 0 ? held.entries : common + 1;
  const entries = chain.slice(first, first + MAX_TOLD).map(documentOf);
  tell(step, from, [...entries, ...lacks.sort(byDependence)].slice(0, MAX_TOLD));
  const hasMore =
    held.entries > own.entries || held.names.some((name) => !archive.open.has(name) && !names.includes(name));
  if (held.step === NAMES && hasMore) step.send(GOVERNANCE_HELD, from, own);
}

/** What others are about comes first. */
function byDependence(left: GovernanceDocument, right: GovernanceDocument): number {
  return Number(left.proposal === null) - Number(right.proposal === null);
}
