/** What operators of a cluster have decided and have yet to decide: read from a node or a file, and checked as nodes check it. */
import { tariffShape, type Tariff } from '../../core/economy/ledger/documents.ts';
import { nameOf as nameOfEntry } from '../../core/economy/ledger/names.ts';
import { NO_DOCUMENT, openArchive, type Archive } from '../../core/governance/documents/archive.ts';
import { beginChain, extendChain, findCharterFault, type Chain } from '../../core/governance/log/chain.ts';
import { CHANGES } from '../../core/governance/rules/changes.ts';
import {
  documentShape,
  type Decision,
  type GovernanceDocument,
  type Proposal,
} from '../../core/governance/documents/documents.ts';
import { rivalsOf } from '../../core/governance/log/decisions.ts';
import { nameOf } from '../../core/governance/documents/hashes.ts';
import { findInForce } from '../../core/governance/effects.ts';
import { takeDocument } from '../../core/governance/documents/intake.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import { genesisShape, type Genesis } from '../../core/schema/admission-documents.ts';
import { succeedGenesis } from '../../core/trust/genesis.ts';
import type { LiveIds } from '../base/identity.ts';
import { fieldsOf, fromJson, JsonFault } from '../base/json-shape.ts';
import { findNamed } from './name-matching.ts';

/** An entry of the chain, and the chain as it was before. */
export interface DecidedStep {
  readonly height: number;
  readonly decision: Decision;
  readonly before: Chain;
}

/** A document that does not hold, and why. */
export interface LogFault {
  readonly what: string;
  readonly reason: string;
}

/** Letters of a proposal's name that people type: as many as tell it from all others, and no fewer. */
const LEAST_LETTERS = 4;

export class DecisionLog {
  readonly ids: LiveIds;
  /** Who has told it, and when by its clock. */
  readonly node: string;
  readonly wallUs: number;
  readonly genesis: Genesis;
  /** Null: the operators have no charter yet. */
  readonly archive: Archive | null = null;
  readonly steps: readonly DecidedStep[] = [];
  readonly faults: readonly LogFault[];
  /** By their hash, which is computed here, so altered prices never match a proposal. Earlier releases send none. */
  readonly tariffs = new Map<string, { readonly tariff: Tariff; readonly fromWallUs: number | null }>();
  private readonly names: Readonly<Record<string, unknown>>;

  /** Throws JsonFault if that is not what nodes tell and files hold. */
  constructor(json: unknown, ids: LiveIds, what: string) {
    const { format, node, wallMs, genesis, names, documents, tariffs } = fieldsOf(json, what);
    if (format !== 1 || !Array.isArray(documents) || typeof wallMs !== 'number')
      throw new JsonFault(`${what}: decisions are expected, as decisions --export writes them`);
    this.ids = ids;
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
    const read = documents.map((one, i) => readDocument(one, ids, `${what}: documents[${i}]`));
    const charter = read.find((one) => one.charter !== null)?.charter;
    const fault = charter ? findCharterFault(ids, this.genesis, charter) : null;
    if (!charter || fault !== null) {
      this.faults = fault === null ? [] : [{ what: 'the charter', reason: fault }];
      return;
    }
    this.archive = openArchive(ids, this.genesis, charter);
    this.faults = this.takeAll(this.archive, read);
    this.steps = this.stepsOf(this.archive);
  }

  /** By the rules by which a node takes them, which check all signatures and count again. */
  private takeAll(archive: Archive, documents: readonly GovernanceDocument[]): LogFault[] {
    const keeper = {
      ...{ pure: this.ids, archive, keep: () => undefined },
      now: { wallUs: this.wallUs, monoUs: 0 },
    };
    const isFirst = ({ decision, proposal }: GovernanceDocument): boolean =>
      decision !== null || proposal !== null;
    const others = documents.filter(({ charter }) => charter === null);
    // What others are about comes before them.
    return [...others.filter(isFirst), ...others.filter((one) => !isFirst(one))].flatMap((document) => {
      const reason = takeDocument(keeper, document);
      return reason === null ? [] : [{ what: describeSort(document), reason }];
    });
  }

  private stepsOf({ charter, decisions }: Archive): DecidedStep[] {
    let chain = beginChain(this.ids, this.genesis, charter);
    return decisions.map((decision, i) => {
      const before = chain;
      chain = extendChain(this.ids, before, decision);
      return { height: i + 1, decision, before };
    });
  }

  /** Who admits nodes by now, and how many it takes: as the genesis record says, until operators decide otherwise. */
  get authority(): Genesis {
    if (this.archive === null) return this.genesis;
    const { terms, removedNodes } = findInForce(this.archive.chain, this.wallUs);
    return succeedGenesis(this.genesis, terms, removedNodes);
  }

  /** What is to be decided, by name. */
  get proposals(): [name: string, proposal: Proposal][] {
    return [...(this.archive?.open ?? [])]
      .flatMap(([name, { proposal }]): [string, Proposal][] => (proposal === null ? [] : [[name, proposal]]))
      .sort(([, left], [, right]) => left.wallUs - right.wallUs);
  }

  /** Entries after one that contradict each other, by name: neither is in force until operators have chosen. */
  get rivals(): [name: string, decision: Decision][] {
    if (this.archive === null) return [];
    const rivals = rivalsOf(this.archive);
    return rivals.length < 2 ? [] : rivals.map((one) => [nameOf(this.ids, 'entry', one.entry), one]);
  }

  /** As many letters of the name of a proposal as tell it from all others. */
  shortNameOf(name: string): string {
    const others = [...this.proposals.map(([one]) => one), ...(this.archive?.chain.outcomes.keys() ?? [])];
    let letters = LEAST_LETTERS;
    while (others.some((one) => one !== name && one.startsWith(name.slice(0, letters)))) letters++;
    return name.slice(0, letters);
  }

  get operators(): Peer[] {
    return operatorsOf(this);
  }

  callOperator(operator: Peer): string {
    return callOperator(this, operator);
  }

  /** By number or name. */
  findOperator(word: string): Peer | undefined {
    const { operators } = this;
    // Reversed, so that the earliest operator of that name is found.
    return (
      findNamed(operators.toReversed(), word, (one) => this.callOperator(one)) ??
      operators[Number(word.replace(/^operator /, '')) - 1]
    );
  }

  /** As whoever has told this calls it. */
  callNode(node: Peer): string {
    const id = this.ids.idOf(node);
    const name = this.names[id];
    return typeof name === 'string' ? name : `${id.slice(0, 8)}…`;
  }
}

/** All who are or have been operators, in the order in which they came. */
function operatorsOf({ genesis, archive }: Pick<DecisionLog, 'genesis' | 'archive'>): Peer[] {
  const admitted = (archive?.chain.effects ?? [])
    .filter(({ change }) => CHANGES[change.what] === 'admit-operator')
    .sort((left, right) => left.height - right.height)
    .map(({ change }) => change.subject!);
  return [...new Set([...genesis.operators, ...admitted])];
}

/** `operator 2`; or the name under which somebody was admitted. */
export function callOperator(
  known: Pick<DecisionLog, 'ids' | 'genesis' | 'archive'>,
  operator: Peer,
): string {
  const place = operatorsOf(known).indexOf(operator);
  if (place < 0) return `${known.ids.idOf(operator).slice(0, 8)}…`;
  const admission = known.archive?.chain.effects.find(
    ({ change }) => change.subject === operator && CHANGES[change.what] === 'admit-operator',
  );
  return admission?.change.name || `operator ${place + 1}`;
}

export function readDocument(json: unknown, ids: LiveIds, place: string): GovernanceDocument {
  return fromJson(documentShape, { ...NO_DOCUMENT, ...fieldsOf(json, place) }, ids, place);
}

/** What a fault is about. */
function describeSort(document: GovernanceDocument): string {
  const { decision } = document;
  if (decision !== null) return `decision ${decision.entry.height}`;
  const [sort] = Object.entries(document).find(([, value]) => value !== null) ?? ['document'];
  return `a ${sort}`;
}
