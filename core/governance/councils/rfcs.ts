import type { Peer, Pure } from '../../kernel/peers.ts';
import { NEVER_US } from '../../kernel/time.ts';
import type { Chain } from '../log/chain.ts';
import { CHANGES, numberOfChange, type Change, type ChangeName } from '../documents/changes.ts';
import { PASSED, REJECTED, type Count, type Proposal } from '../documents/documents.ts';
import { nameOf } from '../documents/hashes.ts';
import { sortEffects, type Effect, type Rules } from '../rules/rules.ts';
import { isOfCouncil } from '../rules/scopes.ts';
import { because, type Reason } from '../../wording/reason.ts';
import { DEFAULT_IMPLEMENTATIONS } from '../rules/appointed-council.ts';

/**
 * Protocol changes (R8.2-1). A council's sign-off starts a final comment period, which an objection suspends.
 * Implementations and cluster readiness are then declared in the council's log without a vote. The entry that completes
 * the requirements enacts the change, so all nodes enact it at the same entry, however long that takes.
 */

const READY_PPM = 800_000;

interface Implementation {
  readonly maker: Peer;
  readonly program: string;
  /** The operator that declared this implementation. */
  readonly namedBy: Peer;
}

/** A protocol change that the council has signed off. */
export interface Rfc {
  readonly proposal: string;
  /** Hash of the sign-off entry. */
  readonly decision: string;
  readonly height: number;
  /** Length of the final comment period. The period cannot end while an objection stands. */
  readonly commentUs: number;
  readonly commentEndsWallUs: number;
  /** For each objector, whether the objection still stands. */
  readonly objections: ReadonlyMap<Peer, boolean>;
  readonly implementations: readonly Implementation[];
  /** Names of the clusters that are ready. */
  readonly ready: readonly string[];
  readonly isInForce: boolean;
}
export type Rfcs = ReadonlyMap<string, Rfc>;

const DECLARED: readonly ChangeName[] = ['ready', 'implementation', 'objection'];
const OF_COUNCIL: readonly ChangeName[] = ['protocol', 'cluster', 'implementation', 'objection'];

/** Returns true if a proposal is a declaration, which is recorded without a vote. */
export function isDeclaration({ charter }: Pick<Chain, 'charter'>, { changes }: Proposal): boolean {
  return isOfCouncil(charter) && changes.some(({ what }) => DECLARED.includes(CHANGES[what]));
}

export function findRfcError(pure: Pure, chain: Chain, proposal: Proposal): Reason | null {
  if (isDeclaration(chain, proposal)) return findDeclarationError(pure, chain, proposal, chain.wallUs);
  const isForCouncil = proposal.changes.some(({ what }) => OF_COUNCIL.includes(CHANGES[what]));
  return isForCouncil && !isOfCouncil(chain.charter) ? because('council-only') : null;
}

function findDeclarationError(pure: Pure, chain: Chain, proposal: Proposal, wallUs: number): Reason | null {
  const { author, changes } = proposal;
  const [change] = changes;
  const [name, who, signature] = change.name.split(' ');
  const rfc = chain.rfcs.get(name);
  if (changes.length > 1) return because('needs-own-proposal');
  if (rfc === undefined) return because('not-signed-off', name);
  if (CHANGES[change.what] === 'ready') {
    if (who === undefined || clusterOf(chain.rules, author) !== who) return because('readiness-signer');
    return rfc.ready.includes(who) === (change.value === 1) ? because('already-declared') : null;
  }
  // Otherwise a seat could object or declare an implementation twice, through its validator.
  if (chain.rules.council !== null && clusterOf(chain.rules, author) !== undefined)
    return because('not-an-operator');
  if (CHANGES[change.what] === 'objection') {
    const standing = rfc.objections.get(author);
    if (change.value === 0) return standing === true ? null : because('no-objection');
    if (standing !== undefined) return because('already-objected');
    return wallUs < rfc.commentEndsWallUs ? null : because('final-comment-over');
  }
  const maker = change.subject!;
  const isSame = (one: Implementation): boolean =>
    one.maker === maker || one.program === who || one.namedBy === author;
  if (rfc.implementations.some(isSame)) return because('implementation-not-independent');
  const terms = { chain: chain.id, protocol: name, program: who, maker };
  return pure.verify(maker, nameOf(pure, 'implementation', terms), signature)
    ? null
    : because('implementation-unsigned');
}

/** Returns the cluster that a node represents in the council, if any. */
export function clusterOf({ effects, council, seats }: Rules, node: Peer): string | undefined {
  if (council !== null) return seats.find(({ validator }) => validator === node)?.place;
  return [...effects.values()]
    .map(({ change }) => change)
    .find((one) => one.validator === node && isCounted(one))?.name;
}

function isCounted({ what, value }: Change): boolean {
  return CHANGES[what] === 'cluster' && value === 1;
}

/** Returns the clusters that count towards the readiness threshold. */
function clustersOf({ effects, council, seats }: Rules): string[] {
  if (council !== null) return seats.map(({ place }) => place);
  return [...effects.values()].flatMap(({ change }) => (isCounted(change) ? [change.name] : []));
}

/** Returns when a declaration counts. Readiness counts only after the final comment period. */
export function declaredFromWallUs({ rfcs }: Chain, { changes, wallUs }: Proposal): number {
  const [{ what, name }] = changes;
  const rfc = CHANGES[what] === 'ready' ? rfcs.get(name.split(' ')[0]) : undefined;
  return Math.max(wallUs, rfc?.commentEndsWallUs ?? 0);
}

/** Validates a declaration at the time that the validators assigned to it. */
export function countDeclaration(pure: Pure, chain: Chain, proposal: Proposal, wallUs: number): Count {
  const outcome = findDeclarationError(pure, chain, proposal, wallUs) === null ? PASSED : REJECTED;
  return { outcome, yes: 0, no: 0, abstained: 0, electorate: chain.electorate.length };
}

/** Returns the RFCs with one more declaration applied. */
export function declare({ rfcs }: Chain, { author, changes }: Proposal, wallUs: number): Rfcs {
  const [{ what, name: words, value, subject }] = changes;
  const [name, who] = words.split(' ');
  const rfc = rfcs.get(name)!;
  return new Map(rfcs).set(name, { ...rfc, ...declared() });

  function declared(): Partial<Rfc> {
    if (CHANGES[what] === 'implementation')
      return {
        implementations: [...rfc.implementations, { maker: subject!, program: who, namedBy: author }],
      };
    if (CHANGES[what] === 'ready') {
      const others = rfc.ready.filter((cluster) => cluster !== who);
      return { ready: value === 1 ? [...others, who] : others };
    }
    const objections = new Map(rfc.objections).set(author, value === 1);
    // Restart the full comment period, because others may have relied on the withdrawn objection.
    const isOpen = ![...objections.values()].includes(true);
    return { objections, commentEndsWallUs: isOpen ? wallUs + rfc.commentUs : NEVER_US };
  }
}

/** Applies a council vote on protocol changes. It overrules earlier objections, and their authors cannot object again. */
export function signOff(
  { rfcs }: Chain,
  proposal: string,
  changes: readonly Change[],
  { decision, height }: Pick<Effect, 'decision' | 'height'>,
  wallUs: number,
  commentUs: number,
): Rfcs {
  const signed = new Map(rfcs);
  for (const { what, name, value } of changes) {
    if (CHANGES[what] !== 'protocol') continue;
    const before = rfcs.get(name);
    const objections = new Map([...(before?.objections.keys() ?? [])].map((one) => [one, false]));
    if (value === 0) signed.delete(name);
    else
      signed.set(name, {
        proposal,
        decision,
        height,
        commentUs,
        commentEndsWallUs: wallUs + commentUs,
        objections,
        implementations: before?.implementations ?? [],
        ready: [],
        isInForce: false,
      });
  }
  return signed;
}

/** Enacts the protocol changes that the last entry completed. Returns null if there are none. */
export function enact({ rfcs, rules, effects, wallUs }: Chain): Pick<Chain, 'rfcs' | 'effects'> | null {
  const complete = [...rfcs].filter(([, rfc]) => !rfc.isInForce && isComplete(rfc, rules, wallUs));
  if (complete.length === 0) return null;
  const inForce = complete.map(([name, { decision, height }]): Effect => ({
    change: { what: numberOfChange('protocol'), name, value: 1, subject: null, validator: null },
    decision,
    height,
    fromWallUs: wallUs,
    untilWallUs: NEVER_US,
    votesFromWallUs: wallUs,
  }));
  const enacted = complete.map(([name, rfc]) => [name, { ...rfc, isInForce: true }] as const);
  return { rfcs: new Map([...rfcs, ...enacted]), effects: sortEffects([...effects, ...inForce]) };
}

function isComplete(rfc: Rfc, rules: Rules, wallUs: number): boolean {
  const clusters = clustersOf(rules);
  const ready = clusters.filter((name) => rfc.ready.includes(name)).length;
  return (
    wallUs >= rfc.commentEndsWallUs &&
    rfc.implementations.length >= (rules.council?.implementations ?? DEFAULT_IMPLEMENTATIONS) &&
    ready > 0 &&
    ready * 1_000_000 >= clusters.length * READY_PPM
  );
}
