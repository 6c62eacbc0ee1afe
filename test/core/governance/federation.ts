import { documentOf } from '../../../core/governance/log/archive.ts';
import type { Change } from '../../../core/governance/documents/changes.ts';
import {
  CLUSTER,
  NO,
  YES,
  type Charter,
  type GovernanceDocument,
} from '../../../core/governance/documents/documents.ts';
import {
  GOVERNANCE_SUBMIT,
  GOVERNANCE_SUBMITTED,
  type GovernanceSubmitted,
} from '../../../core/governance/governance.ts';
import type { Governance } from '../../../core/governance/state.ts';
import { nameOf } from '../../../core/governance/documents/hashes.ts';
import type { Track } from '../../../core/governance/documents/tracks.ts';
import { genesisHash } from '../../../core/trust/genesis.ts';
import { envelopeOf, Rig, SECOND_US, type NodeSpec } from '../../support/rig.ts';
import { change, QUICK } from './assembly.ts';
import { inEnglish } from '../../support/reasons.ts';

export interface ClusterSpec {
  readonly name: string;
  readonly region: string;
  readonly operators: number;
  /** Number of additional nodes that are not validators of the cluster. */
  readonly others?: number;
}

function numbered(cluster: string, count: number): string[] {
  return Array.from({ length: count }, (_, i) => `${cluster}-${i + 1}`);
}

/**
 * Fully peered clusters. A name such as `france-1` denotes both operator 1 of `france` and that operator's
 * node. The first node of each cluster is its bridge. Documents are submitted to the signer's node.
 */
export class Federation {
  readonly rig: Rig;
  readonly clusters: readonly ClusterSpec[];
  private n = 0;

  constructor(clusters: readonly ClusterSpec[]) {
    this.clusters = clusters;
    const bridges = clusters.map(({ name }) => `${name}-1`);
    const specs = clusters.flatMap(({ name, region, operators, others = 0 }) =>
      numbered(name, operators + others).map((node, i): NodeSpec => ({
        name: node,
        cluster: name,
        region,
        operators,
        types: i === 0 ? ['gateway', 'index', 'bridge'] : ['compute'],
        ...(i === 0 ? { exports: ['*'], peered: bridges.filter((other) => other !== node) } : {}),
      })),
    );
    this.rig = new Rig(specs).start();
  }

  operatorsOf(cluster: string): string[] {
    return numbered(cluster, this.clusters.find(({ name }) => name === cluster)!.operators);
  }

  get everybody(): string[] {
    return this.clusters.flatMap(({ name }) => this.operatorsOf(name));
  }

  get wallUs(): number {
    return this.rig.nowUs + this.rig.wallOffsetUs;
  }

  /** Returns the operator of the named node. */
  operator(name: string): number {
    const [cluster, number] = name.split('-');
    return this.rig.peer(`operator ${number} of ${cluster}`);
  }

  /** Gives each cluster its own charter. */
  foundClusters(): this {
    for (const { name } of this.clusters) {
      const [first] = this.operatorsOf(name);
      const genesis = genesisHash(this.rig.cast, this.rig.node(first).given.genesis);
      this.bring({ charter: this.charter(CLUSTER, this.operatorsOf(name), QUICK, genesis) }, first);
    }
    this.advance(1);
    return this;
  }

  charter(
    scope: string,
    operators: readonly string[],
    tracks: readonly Track[],
    genesis = '',
    nodes = operators,
    council: Charter['council'] = null,
  ): Charter {
    const { rig, wallUs } = this;
    const validators = operators.map((name, i) => ({
      operator: this.operator(name),
      validator: rig.peer(nodes[i]!),
      boot: rig.station(nodes[i]!).bootCount,
    }));
    const terms = { scope, genesis, wallUs, validators, tracks: [...tracks], council };
    const name = nameOf(rig.cast, 'charter', terms);
    const signatures = validators.map(({ operator }) => ({
      operator,
      signature: rig.cast.sign(operator, name),
    }));
    return { ...terms, signatures };
  }

  nameOf(charter: Charter): string {
    return nameOf(this.rig.cast, 'charter', charter);
  }

  /** Has the clusters vote to follow a chain, then submits its charter to one node. */
  join(charter: Charter, clusters = this.clusters.map(({ name }) => name)): string {
    const chain = this.nameOf(charter);
    const joining = change('join', { name: `${charter.scope}@${chain}`, value: 1 });
    for (const cluster of clusters) this.decide(CLUSTER, this.operatorsOf(cluster), 'policy', [joining]);
    this.advance(80);
    this.bring({ charter }, `${clusters[0]}-1`);
    this.advance(20);
    return chain;
  }

  /** Returns a node's state for a chain. */
  stateOf(node: string, chain = CLUSTER): Governance | undefined {
    return this.rig.node(node).features.governance!.scopes.get(chain);
  }

  /** The first voter proposes, and all vote yes except those in `against`. Returns the proposal's hash. */
  decide(
    chain: string,
    voters: readonly string[],
    track: string,
    changes: readonly Change[],
    against: readonly string[] = [],
  ): string {
    const proposal = this.propose(chain, voters[0]!, track, changes);
    for (const name of voters) this.vote(name, proposal, [against.includes(name) ? NO : YES]);
    return proposal;
  }

  /** Submits a proposal and waits for it to spread. */
  propose(chain: string, author: string, track: string, changes: readonly Change[]): string {
    const terms = {
      chain: this.stateOf(author, chain)!.archive.chain.id,
      author: this.operator(author),
      track,
      title: 'a change',
      changes: [...changes],
      wallUs: this.wallUs,
    };
    const proposal = nameOf(this.rig.cast, 'proposal', terms);
    const signature = this.rig.cast.sign(terms.author, proposal);
    const error = this.bring({ proposal: { ...terms, signature } }, author);
    if (error !== '') throw new Error(error);
    this.advance(chain === CLUSTER ? 2 : 10);
    return proposal;
  }

  vote(by: string, proposal: string, choice: readonly number[]): void {
    const terms = { proposal, operator: this.operator(by), choice: [...choice] };
    const signature = this.rig.cast.sign(terms.operator, nameOf(this.rig.cast, 'ballot', terms));
    const error = this.bring({ ballot: { ...terms, signature } }, by);
    if (error !== '') throw new Error(`${by}: ${error}`);
  }

  /** Submits a document. Returns the reason for rejection, or ''. */
  bring(one: Partial<GovernanceDocument>, node: string): string {
    const { rig } = this;
    const body = { documents: [documentOf(one)] };
    rig.deliver(envelopeOf(GOVERNANCE_SUBMIT, rig.peer('ann'), rig.peer(node), body, { n: ++this.n }));
    rig.pump();
    const answer = rig.mail.findLast(({ kind, n }) => kind === GOVERNANCE_SUBMITTED && n === this.n);
    return inEnglish((answer!.body as GovernanceSubmitted).faults[0]!);
  }

  advance(seconds: number): void {
    this.rig.advance(seconds * SECOND_US);
  }
}
