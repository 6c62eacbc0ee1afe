import { NO_DOCUMENT } from '../../../core/governance/log/archive.ts';
import { numberOfChange, type Change, type ChangeName } from '../../../core/governance/documents/changes.ts';
import {
  CLUSTER,
  NO,
  YES,
  type Charter,
  type GovernanceDocument,
  type Proposal,
} from '../../../core/governance/documents/documents.ts';
import {
  GOVERNANCE_SUBMIT,
  GOVERNANCE_SUBMITTED,
  type GovernanceSubmitted,
} from '../../../core/governance/governance.ts';
import type { Governance } from '../../../core/governance/state.ts';
import { nameOf } from '../../../core/governance/documents/hashes.ts';
import { CLUSTER_TRACKS, type Track } from '../../../core/governance/documents/tracks.ts';
import { genesisHash } from '../../../core/trust/genesis.ts';
import { envelopeOf, Rig, SECOND_US, type NodeSpec } from '../../support/rig.ts';
import { inEnglish } from '../../support/reasons.ts';

/** Tracks with one-minute ballots, no extensions and no probation. */
export const QUICK: readonly Track[] = CLUSTER_TRACKS.map((track) => ({
  ...track,
  ballotUs: 60 * SECOND_US,
  swingUs: 0,
  probationUs: 0,
}));

/** A cluster with one validator per operator: `n1` for `operator 1 of home`, and so on. */
export class Assembly {
  readonly rig: Rig;
  readonly nodes: readonly string[];
  private readonly tracks: readonly Track[];
  private n = 0;
  private versions = 0;

  /** @param first overrides for the first node */
  constructor(
    operators: number,
    more: readonly NodeSpec[] = [],
    tracks = QUICK,
    first: Partial<NodeSpec> = {},
  ) {
    this.tracks = tracks;
    this.nodes = Array.from({ length: operators }, (_, i) => `n${i + 1}`);
    const specs = this.nodes.map((name, i): NodeSpec => ({
      name,
      cluster: 'home',
      region: 'eu/fr',
      operators,
      types: i === 0 ? ['gateway', 'index'] : ['compute'],
      ...(i === 0 ? first : {}),
    }));
    this.rig = new Rig([...specs, ...more]).start();
  }

  operator(i: number): number {
    return this.rig.peer(`operator ${i} of home`);
  }

  sign(signer: number, hash: string): string {
    return this.rig.cast.sign(signer, hash);
  }

  /** Submits a charter signed by all operators. */
  found(): this {
    const { rig } = this;
    const { genesis } = rig.node('n1').given;
    const validators = this.nodes.map((name, i) => ({
      operator: this.operator(i + 1),
      validator: rig.peer(name),
      boot: rig.station(name).bootCount,
    }));
    const terms = {
      scope: CLUSTER,
      council: null,
      genesis: genesisHash(rig.cast, genesis),
      wallUs: this.wallUs,
      validators,
      tracks: [...this.tracks],
    };
    const name = nameOf(rig.cast, 'charter', terms);
    const signatures = genesis.operators.map((operator) => ({
      operator,
      signature: this.sign(operator, name),
    }));
    const charter: Charter = { ...terms, signatures };
    this.bring({ charter });
    this.advance(1);
    return this;
  }

  get wallUs(): number {
    return this.rig.nowUs + this.rig.wallOffsetUs;
  }

  stateOf(node: string): Governance {
    return this.rig.node(node).features.governance!.scopes.get(CLUSTER)!;
  }

  /** Submits a document to a node. Returns the reason for rejection, or ''. */
  bring(one: Partial<GovernanceDocument>, node = 'n1'): string {
    const { rig } = this;
    const body = { documents: [{ ...NO_DOCUMENT, ...one }] };
    rig.deliver(envelopeOf(GOVERNANCE_SUBMIT, rig.peer('ann'), rig.peer(node), body, { n: ++this.n }));
    rig.pump();
    const answer = rig.mail.findLast(({ kind, n }) => kind === GOVERNANCE_SUBMITTED && n === this.n);
    return inEnglish((answer!.body as GovernanceSubmitted).faults[0]!);
  }

  /** Submits a proposal and returns its hash. */
  propose(by: number, track: string, changes: readonly Change[], more: Partial<Proposal> = {}): string {
    const node = 'n1';
    const terms = {
      chain: this.stateOf(node).archive.chain.id,
      author: this.operator(by),
      track,
      title: 'a change',
      changes: [...changes],
      wallUs: this.wallUs,
      ...more,
    };
    const name = nameOf(this.rig.cast, 'proposal', terms);
    const proposal: Proposal = { ...terms, signature: this.sign(terms.author, name) };
    const error = this.bring({ proposal }, node);
    if (error !== '') throw new Error(error);
    return name;
  }

  vote(by: number, proposal: string, isYes: boolean, node = 'n1'): string {
    const terms = { proposal, operator: this.operator(by), choice: [isYes ? YES : NO] };
    const signature = this.sign(terms.operator, nameOf(this.rig.cast, 'ballot', terms));
    return this.bring({ ballot: { ...terms, signature } }, node);
  }

  /** `by` is a name, or the number of an operator. */
  comment(by: number | string, proposal: string, text: string, wallUs = this.wallUs): string {
    const operator = typeof by === 'string' ? this.rig.peer(by) : this.operator(by);
    const terms = { proposal, operator, wallUs, text };
    const signature = this.sign(operator, nameOf(this.rig.cast, 'comment', terms));
    return this.bring({ comment: { ...terms, signature } });
  }

  appoint(by: number, node: string): string {
    const { rig } = this;
    const { id, appointed } = this.stateOf('n1').archive.chain;
    this.versions = Math.max(this.versions, appointed.get(this.operator(by))?.version ?? 0);
    const terms = {
      chain: id,
      operator: this.operator(by),
      validator: rig.peer(node),
      boot: rig.station(node).bootCount,
      version: ++this.versions,
    };
    const signature = this.sign(terms.operator, nameOf(rig.cast, 'appointment', terms));
    return this.bring({ appointment: { ...terms, signature } });
  }

  advance(seconds: number): void {
    this.rig.advance(seconds * SECOND_US);
  }

  heights(): number[] {
    return this.nodes.map((name) => this.stateOf(name).archive.chain.height);
  }
}

export function change(what: ChangeName, fields: Partial<Change> = {}): Change {
  return { what: numberOfChange(what), name: '', value: null, subject: null, validator: null, ...fields };
}
