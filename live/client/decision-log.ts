/** A cluster's or a council's decisions and open proposals, read from a node or a file and verified by the same rules as on a node. */
import { tariffShape, type Tariff } from '../../core/economy/ledger/documents.ts';
import { nameOf as nameOfEntry } from '../../core/economy/ledger/names.ts';
import type { Archive } from '../../core/governance/log/archive.ts';
import { beginChain, extendChain, type Chain } from '../../core/governance/log/chain.ts';
import { CHANGES } from '../../core/governance/documents/changes.ts';
import type { Decision, Proposal } from '../../core/governance/documents/documents.ts';
import { rivalsOf } from '../../core/governance/log/decisions.ts';
import { nameOf } from '../../core/governance/documents/hashes.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import { genesisShape, type Genesis } from '../../core/schema/admission-documents.ts';
import type { LiveIds } from '../base/identity.ts';
import { fieldsOf, fromJson, JsonError } from '../base/json-shape.ts';
import { findNamed } from './name-matching.ts';
import { readDocument, verifyLog, type LogError } from '../../core/governance/log/exported-log.ts';
import type { TariffInForce } from '../../core/economy/ledger/tariffs.ts';
import { placeOfSeat } from '../../core/governance/rules/scopes.ts';

/** A decision, with the state of the log before it. */
export interface DecidedStep {
  readonly height: number;
  readonly decision: Decision;
  readonly before: Chain;
}

/** Minimum length of an abbreviated proposal hash. */
const MIN_PREFIX_LENGTH = 4;

export class DecisionLog {
  readonly ids: LiveIds;
  /** The node that supplied the log, and its wall clock at that time. */
  readonly node: string;
  readonly wallUs: number;
  readonly genesis: Genesis;
  /** True for a council's log. Its operators are the seat holders, who are named after their clusters. */
  readonly isCouncil: boolean;
  /** Null if the cluster has no charter yet. */
  readonly archive: Archive | null;
  /** The current operators and admission threshold: the genesis record as amended by decisions. */
  readonly authority: Genesis;
  readonly steps: readonly DecidedStep[] = [];
  readonly faults: readonly LogError[];
  /** Tariffs by locally computed hash, so altered prices never match a proposal. */
  readonly tariffs = new Map<string, { readonly tariff: Tariff; readonly fromWallUs: number | null }>();
  /** For a council's log, the partners of the supplying node's cluster. Null if the node did not list them. */
  readonly peered: readonly string[] | null;
  /** The names of the nodes whose logs conflict with that of the supplying node. */
  readonly contradictedBy: readonly string[];
  private readonly names: Readonly<Record<string, unknown>>;

  /** Throws JsonError if the JSON is not a decision log. */
  constructor(json: unknown, ids: LiveIds, what: string) {
    const {
      format,
      node,
      wallMs,
      genesis,
      names,
      documents,
      endorsements,
      suspended,
      discarded,
      contradictedBy,
      tariffs,
      scope,
      peered,
    } = fieldsOf(json, what);
    if (format !== 1 || !Array.isArray(documents) || typeof wallMs !== 'number')
      throw new JsonError(`${what}: expected a file from watershed decisions --export`);
    this.ids = ids;
    this.isCouncil = scope === 'council';
    this.peered = Array.isArray(peered) ? peered.map(String) : null;
    this.node = String(node);
    this.wallUs = Math.floor(wallMs) * 1_000;
    this.genesis = fromJson(genesisShape, genesis, ids, `${what}: genesis`);
    this.names = fieldsOf(names, `${what}: names`);
    for (const one of Array.isArray(tariffs) ? tariffs : []) {
      const { tariff: written, fromWallUs } = fieldsOf(one, `${what}: tariffs`);
      const tariff = fromJson(tariffShape, written, ids, `${what}: tariffs`) as Tariff;
      this.tariffs.set(nameOfEntry(ids, 'tariff', tariff), {
        tariff,
        fromWallUs: typeof fromWallUs === 'number' ? fromWallUs : null,
      });
    }
    this.contradictedBy = Array.isArray(contradictedBy) ? contradictedBy.map(String) : [];
    const later = [suspended, discarded]
      .flatMap((some): unknown[] => (Array.isArray(some) ? some : []))
      .flatMap((one, i) => readDocument(one, ids, `${what}: suspended[${i}]`).decision ?? []);
    const read = documents.map((one, i) => readDocument(one, ids, `${what}: documents[${i}]`));
    if (Array.isArray(endorsements))
      read.push(...endorsements.map((one, i) => readDocument(one, ids, `${what}: endorsements[${i}]`)));
    ({
      archive: this.archive,
      faults: this.faults,
      authority: this.authority,
    } = verifyLog(ids, this.genesis, read, this.wallUs, this.isCouncil, later));
    if (this.archive !== null) this.steps = this.stepsOf(this.archive);
  }

  private stepsOf({ charter, decisions }: Archive): DecidedStep[] {
    let chain = beginChain(this.ids, this.genesis, charter);
    return decisions.map((decision, i) => {
      const before = chain;
      chain = extendChain(this.ids, before, decision);
      return { height: i + 1, decision, before };
    });
  }

  /** The name of the cluster or council. */
  get name(): string {
    return this.isCouncil ? (this.archive?.charter.scope ?? 'the council') : this.genesis.cluster;
  }

  /** The tariffs that have started or will start, by start time. */
  get adoptedTariffs(): TariffInForce[] {
    return [...this.tariffs]
      .flatMap(([name, { tariff, fromWallUs }]) =>
        fromWallUs === null ? [] : [{ name, tariff, fromWallUs }],
      )
      .sort((left, right) => left.fromWallUs - right.fromWallUs);
  }

  /** Open proposals with their hashes, oldest first. */
  get proposals(): [name: string, proposal: Proposal][] {
    return [...(this.archive?.open ?? [])]
      .flatMap(([name, { proposal }]): [string, Proposal][] => (proposal === null ? [] : [[name, proposal]]))
      .sort(([, left], [, right]) => left.wallUs - right.wallUs);
  }

  /** Conflicting decisions at the same height, with their hashes. None takes effect until the operators choose one. */
  get rivals(): [name: string, decision: Decision][] {
    if (this.archive === null) return [];
    const rivals = rivalsOf(this.archive);
    return rivals.length < 2 ? [] : rivals.map((one) => [nameOf(this.ids, 'entry', one.entry), one]);
  }

  /** Returns the shortest unique prefix of a proposal's hash. */
  shortNameOf(name: string): string {
    const others = [...this.proposals.map(([one]) => one), ...(this.archive?.chain.outcomes.keys() ?? [])];
    let letters = MIN_PREFIX_LENGTH;
    while (others.some((one) => one !== name && one.startsWith(name.slice(0, letters)))) letters++;
    return name.slice(0, letters);
  }

  get operators(): Peer[] {
    return operatorsOf(this);
  }

  callOperator(operator: Peer): string {
    return operatorLabel(this, operator);
  }

  /** Finds an operator by number or name. If the operator's key was replaced, returns the key in office. */
  findOperator(word: string): Peer | undefined {
    const { operators } = this;
    // Reversed, so that the earliest operator of that name is found.
    const found =
      findNamed(operators.toReversed(), word, (one) => this.callOperator(one)) ??
      operators[Number(word.replace(/^operator /, '')) - 1];
    const current = this.authority.operators;
    if (found === undefined || current.includes(found)) return found;
    return current.find((one) => this.callOperator(one) === this.callOperator(found)) ?? found;
  }

  /** Returns a node's name, as reported by the node that supplied the log. */
  callNode(node: Peer): string {
    const id = this.ids.idOf(node);
    const name = this.names[id];
    return typeof name === 'string' ? name : `${id.slice(0, 8)}…`;
  }
}

/** Replaces the cluster's log in a node's answer with the one in its field `council`. */
export function asCouncilLog(answer: Record<string, unknown>, council: unknown): Record<string, unknown> {
  const { documents, suspended, discarded, names, peered } = fieldsOf(council, 'council');
  return {
    ...answer,
    scope: 'council',
    documents,
    suspended,
    discarded,
    names,
    peered,
    contradictedBy: [],
    endorsements: [],
    tariffs: [],
  };
}

/** Returns all current and former operators, in order of admission. */
function operatorsOf({ genesis, archive }: Pick<DecisionLog, 'genesis' | 'archive'>): Peer[] {
  if (archive?.charter.council) return [...seatHoldersOf(archive).keys()];
  const admitted = (archive?.chain.effects ?? [])
    .filter(({ change }) => CHANGES[change.what] === 'admit-operator')
    .sort((left, right) => left.height - right.height)
    .map(({ change }) => change.subject!);
  return [...new Set([...genesis.operators, ...admitted])];
}

/** Returns the name under which an operator was admitted, or a label such as `operator 2`. */
export function operatorLabel(
  known: Pick<DecisionLog, 'ids' | 'genesis' | 'archive'>,
  operator: Peer,
): string {
  const cluster = known.archive?.charter.council && seatHoldersOf(known.archive).get(operator);
  if (cluster) return cluster;
  const place = operatorsOf(known).indexOf(operator);
  if (place < 0) return `${known.ids.idOf(operator).slice(0, 8)}…`;
  const admission = known.archive?.chain.effects.find(
    ({ change }) => change.subject === operator && CHANGES[change.what] === 'admit-operator',
  );
  return admission?.change.name || `operator ${place + 1}`;
}

/** Returns the cluster of each current and former seat holder of an appointed council. */
function seatHoldersOf({ charter, chain }: Archive): Map<Peer, string> {
  const holders = new Map(
    charter.validators.map(({ operator }, i) => [operator, charter.council!.clusters[i]!]),
  );
  for (const { what, name, subject } of chain.effects.map(({ change }) => change))
    if (subject !== null && ['seat', 'cluster'].includes(CHANGES[what]!))
      holders.set(subject, placeOfSeat(name));
  return holders;
}
