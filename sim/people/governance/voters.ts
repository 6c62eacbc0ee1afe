import {
  isRemoval,
  MAJORITY_THRESHOLD,
  numberOfChange,
  type Change,
} from '../../../core/governance/documents/changes.ts';
import { CLUSTER, type Proposal } from '../../../core/governance/documents/documents.ts';
import { nameOf } from '../../../core/governance/documents/hashes.ts';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import type { Peer } from '../../../core/kernel/peers.ts';
import { genesisHash, isRemoved } from '../../../core/trust/genesis.ts';
import { WALL_EPOCH_US } from '../../base/clocks.ts';
import type { ResolvedChange, ResolvedProposal } from '../../scenario/governance/resolved-governance.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { signCharter, signProposal, type SignedDocument } from './signed-governance.ts';
import type { OutgoingMessage } from './messenger.ts';
import { Opinions } from './opinions.ts';
import type { Population } from '../population.ts';
import type { Scope } from './scopes.ts';
import { Voter } from './voter.ts';
import type { VerifiedLogs } from './decision-reader.ts';
import { markRepeatedRemoval } from '../../../core/governance/log/change-validation.ts';
import { ownPeerOf } from '../../invariants/support/node-conditions.ts';
import { logHealthOf, type LogHealth } from '../../../core/governance/log-health.ts';

/** A voter's tasks. Proposal `i` uses `PROPOSE + i`. */
const ACT = 0;
const FOUND = 1;
const SPAM = 2;
const PROPOSE = 3;

const NOTHING_NEW = 'nothing-new';

export interface VotingBody {
  readonly scope: Scope;
  readonly opinions: Opinions;
  /** Null until the operators have signed the charter. */
  charter: SignedDocument | null;
  /** The entries for which operators have signed in forks. */
  readonly chosen: Set<string>;
}

/** All simulated voters: one per operator and voting body. Their documents are signed, so the sender's identity does not matter. */
export class Voters implements Population {
  readonly firstPeer: Peer;
  readonly world: World;
  readonly list: readonly Voter[];
  readonly deciding: readonly VotingBody[];
  readonly verifiedLogs: VerifiedLogs = new Map();
  /** The author of each implementation, by program name. */
  private readonly makers: ReadonlyMap<string, Peer>;

  constructor(world: World) {
    this.world = world;
    this.firstPeer = world.identities.names.length;
    this.deciding = world.scopes.map((scope) => ({
      scope,
      charter: scope.charter,
      chosen: new Set<string>(),
      opinions: new Opinions(world.roots.users, scope, world),
    }));
    this.list = this.deciding.flatMap((deciding) => this.createVoters(deciding));
    const programs = world.scopes
      .flatMap(({ governance }) => governance.proposals)
      .flatMap(({ changes }) => changes)
      .flatMap(({ what, name }) => (what === 'implementation' ? name.split(' ')[1] : []));
    this.makers = new Map(
      [...new Set(programs)].map((program) => [program, world.addPeer(`maker of ${program}`)]),
    );
  }

  /** Creates voters for the founders, candidates and operators to be admitted later. */
  private createVoters(deciding: VotingBody): Voter[] {
    const { world } = this;
    const { scope } = deciding;
    const { clusters } = world.scenario;
    const clusterOf = (name: string): number => clusters.findIndex((one) => one.name === name);
    const where = scope.cluster === null ? `of ${scope.name}` : 'in person';
    const founders = scope.members.map((name) => ({
      peer: world.addPeer(`${name}, ${where}`),
      operator: world.identities.find(name)!,
      cluster: clusterOf(name.replace(/^operator \d+ of /, '')),
    }));
    const newcomers = scope.governance.proposals
      .flatMap(({ changes }) => changes)
      .filter(({ what }) => what === 'admit-operator')
      .sort((left, right) => left.operator! - right.operator!)
      .map(({ operator, teller: validator }) => {
        const peer = world.addPeer(scope.nameOf(operator!));
        return { peer, operator: peer, cluster: clusterOf(validator!.split('/')[0]) };
      });
    return [...founders, ...newcomers].map((who, i) => new Voter(this, deciding, { ...who, number: i + 1 }));
  }

  start(): void {
    for (const voter of this.list) {
      if (!this.world.owns(voter)) continue;
      const { opinions, scope } = voter.deciding;
      const { governance } = scope;
      this.schedule(voter, governance.fromUs, FOUND);
      const { are, everyUs } = opinions.peopleOf(voter.number);
      if (are === 'spamming') this.schedule(voter, governance.fromUs + everyUs!, SPAM);
      governance.proposals.forEach(({ atUs, by }, place) => {
        if (by === voter.number) this.schedule(voter, atUs, PROPOSE + place);
      });
    }
  }

  operatorOf({ scope }: VotingBody, number: number): Peer {
    return this.world.identities.find(scope.nameOf(number))!;
  }

  /** Returns the `Voter` that represents the same operator in another voting body, e.g. `region eu`. */
  elsewhere({ operator }: Voter, scope: string): Voter | undefined {
    return this.list.find((one) => one.operator === operator && one.deciding.scope.name === scope);
  }

  /** Returns what `node status` tells an operator about a node's decision log. */
  readStatus({ node }: Machine): LogHealth | null {
    return logHealthOf(node);
  }

  personOf(voter: Peer): Peer {
    return this.list[voter - this.firstPeer].operator;
  }

  clusterOf(person: Peer): number {
    return this.list[person - this.firstPeer].cluster;
  }

  regionOf(person: Peer): number {
    const { clusters } = this.world.scenario;
    return this.world.regionOf(clusters[this.clusterOf(person)].region);
  }

  plan(voter: Voter, atUs: number): void {
    this.schedule(voter, atUs, ACT);
  }

  private schedule(voter: Voter, atUs: number, task: number): void {
    const slot = task * this.list.length + voter.peer - this.firstPeer;
    this.world.schedulePlan(this, atUs, voter.peer, slot);
  }

  act(slot: number): void {
    const voter = this.list[slot % this.list.length];
    const task = Math.floor(slot / this.list.length);
    if (task === ACT) voter.act();
    else if (task === FOUND) this.found(voter);
    else if (task === SPAM) this.spam(voter);
    else this.propose(voter, voter.deciding.scope.governance.proposals[task - PROPOSE], task);
  }

  receive(envelope: Envelope): void {
    this.list[envelope.to - this.firstPeer].receive(envelope);
  }

  onConnectionRefused({ from }: Envelope): void {
    const voter = this.list[from - this.firstPeer];
    voter.messenger.turnToNext(this.world.nowUs);
    voter.plan();
  }

  /** Sends a message to the operator's validator or, after failover, to a gateway of its cluster. */
  say(voter: Voter, { kind, n, place, body }: OutgoingMessage): void {
    this.world.client.sendTo(this.nodeAt(voter, place), voter.peer, kind, n, body);
  }

  private nodeAt(voter: Voter, place: number): Machine {
    const { client, machines } = this.world;
    const { peer, cluster, deciding } = voter;
    // Operators who recover from lost hosts can use any running node, because the gateways may be lost too.
    if (deciding.scope.governance.recoverUs !== undefined) {
      const own = this.nodeOf(voter);
      const running = [own, ...machines].filter((one) => one.cluster === cluster && one.isUp);
      // A removed node may have missed that decision, but its status says that the others refuse it.
      const usable = running.filter(({ peer: node }) =>
        running.every((other) => !isRemoved(other.node.config.genesis, ownPeerOf(this.world, other, node))),
      );
      return usable[place % usable.length] ?? own;
    }
    const at = place % (client.countGateways(cluster) + 1);
    return at === 0 ? this.nodeOf(voter) : client.gatewayOf(peer, cluster, at - 1);
  }

  /** Returns the operator's validator, according to its copy of the log. */
  private nodeOf({ cluster, number, operator, read, deciding }: Voter): Machine {
    const { machines } = this.world;
    const seat = read.chain?.rules.seats.find((one) => one.operator === operator);
    if (seat !== undefined) return machines[seat.validator];
    const name = deciding.scope.governance.tellers[number - 1];
    return machines.find((one) => one.cluster === cluster && (name === undefined || one.spec.name === name))!;
  }

  /** Each founder submits a copy of the same signed charter. */
  private found(voter: Voter): void {
    const { world } = this;
    const { deciding } = voter;
    deciding.charter ??= this.signCharter(voter.cluster, deciding);
    const { charter } = deciding.charter.document;
    if (charter!.validators.some(({ operator }) => operator === voter.operator))
      voter.messenger.bring(deciding.charter, world.nowUs, Infinity);
    voter.plan();
  }

  private signCharter(cluster: number, deciding: VotingBody): SignedDocument {
    const { machines, identities, operators, nowUs } = this.world;
    const { tellers: names, tracks } = deciding.scope.governance;
    const validators = names.map((name, i) => {
      const { peer, bootCount } = machines.find(({ spec }) => spec.name === name)!;
      return { operator: this.operatorOf(deciding, i + 1), validator: peer, boot: bootCount };
    });
    const genesis = operators.genesisOf(machines.find((machine) => machine.cluster === cluster)!);
    return signCharter(identities, {
      scope: CLUSTER,
      council: null,
      genesis: genesisHash(identities, genesis),
      wallUs: WALL_EPOCH_US + nowUs,
      validators,
      tracks: tracks.map((track) => ({ ...track, decides: [...track.decides] })),
    });
  }

  /** Looks up a proposal in the scenario by title. An unknown proposal gets neutral appeal. */
  meantBy(deciding: VotingBody, { title, track, author }: Proposal): ResolvedProposal {
    const planned = deciding.scope.governance.proposals.find(({ name }) => name === title);
    const isAuthor = (one: Voter): boolean => one.deciding === deciding && one.operator === author;
    const by = this.list.find(isAuthor)?.number ?? 0;
    return (
      planned ?? {
        atUs: 0,
        by,
        name: title,
        track,
        changes: [],
        appeal: 0,
        position: [0, 0] as const,
        wantedBy: title === NOTHING_NEW ? [by] : [],
        unwantedBy: [],
      }
    );
  }

  private propose(voter: Voter, planned: ResolvedProposal, task: number): void {
    const { world } = this;
    const { scope } = voter.deciding;
    const changes = planned.changes.map((change) => this.changeOf(voter, change));
    const isReady = changes.every((change) => change !== null);
    const isFounded = scope.cluster !== null || voter.read.chain !== null;
    // Retry later if a decision that the proposal depends on has not been seen yet.
    if (isReady && isFounded)
      this.bringProposal(
        voter,
        planned,
        changes.map((change) => withTerms(planned, change)),
        Infinity,
      );
    else this.schedule(voter, world.nowUs + scope.governance.lookUs, task);
  }

  /** Returns the proposal's hash. */
  bringProposal(
    voter: Voter,
    { track, name }: Pick<ResolvedProposal, 'track' | 'name'>,
    changes: readonly Change[],
    untilUs: number,
  ): string {
    const { identities, nowUs } = this.world;
    const rules = voter.read.chain?.rules;
    const paper = signProposal(identities, {
      chain: voter.deciding.charter!.name,
      author: voter.operator,
      track,
      title: name,
      changes: changes.map((change) => (rules === undefined ? change : markRepeatedRemoval(change, rules))),
      wallUs: WALL_EPOCH_US + nowUs,
    });
    voter.messenger.bring(paper, nowUs, untilUs);
    voter.plan();
    return paper.name;
  }

  /** Converts a planned change to document form. Returns null if it refers to an entry that does not exist yet. */
  private changeOf(voter: Voter, planned: ResolvedChange): Change | null {
    const { what, name, value, operator, teller: validator, node } = planned;
    const { machines, library, identities } = this.world;
    const change = { what: numberOfChange(what), name, value, subject: null, validator: null };
    if (what === 'confirm') {
      const entry = voter.read.entries.get(name);
      return entry === undefined ? null : { ...change, name: entry };
    }
    if (what === 'tariff')
      return { ...change, name: this.world.treasurers.nameOfTariff(voter.cluster, name) };
    if (what === 'join') {
      const followed = this.deciding.find(({ scope }) => scope.charter?.document.charter!.scope === name)!;
      const subject = operator === undefined ? null : this.operatorOf(voter.deciding, operator);
      return { ...change, name: `${name}@${followed.charter!.name}`, subject };
    }
    if (what === 'model' || what === 'release') {
      // Replace the version number in e.g. `lifeos/summary-v1@2` with the version's hash.
      const [, model, version] = /([^ ]+)@(\d+)$/.exec(name)!;
      const { id } = library!.versionOf(model, Number(version));
      return { ...change, name: name.replace(/\d+$/, `sha256:${id}`) };
    }
    if (what === 'cluster') {
      const isSeat = value === 1 && voter.deciding.charter!.document.charter!.council !== null;
      const subject = isSeat ? identities.find(`operator 1 of ${name}`)! : null;
      return { ...change, subject, validator: identities.find(validator!)! };
    }
    if (what === 'implementation') return this.implement(voter, change);
    if (node !== undefined) return { ...change, subject: identities.find(node)! };
    if (operator === undefined) return change;
    const subject = this.operatorOf(voter.deciding, operator);
    if (what === 'stand') return { ...change, subject, validator: this.nodeFor(voter.deciding, operator) };
    if (validator === undefined) return { ...change, subject };
    const { peer, bootCount } = machines.find(({ spec }) => spec.name === validator)!;
    return { ...change, subject, validator: peer, value: bootCount };
  }

  /** Adds the author's signed claim that the program implements the protocol. */
  private implement({ deciding }: Voter, change: Change): Change {
    const { identities } = this.world;
    const [protocol, program] = change.name.split(' ');
    const maker = this.makers.get(program)!;
    const terms = { chain: deciding.charter!.name, protocol, program, maker };
    const signature = identities.mint(maker, nameOf(identities, 'implementation', terms));
    return { ...change, name: `${change.name} ${signature}`, subject: maker };
  }

  /** Returns a candidate's council validator, which is the same node as in its region. */
  private nodeFor({ scope }: VotingBody, operator: number): Peer {
    return this.world.identities.find(scope.governance.tellers[operator - 1])!;
  }

  /** Proposes a change that has no effect, to cause voter fatigue. */
  private spam(voter: Voter): void {
    const { world } = this;
    const { scope, opinions } = voter.deciding;
    const everyUs = opinions.peopleOf(voter.number).everyUs!;
    const what = numberOfChange('parameter');
    const track = scope.governance.tracks.find(({ decides }) => decides.includes(what));
    const { retries } = world.scenario.parameters;
    const change = { what, name: 'retries', value: retries, subject: null, validator: null };
    if (track !== undefined)
      this.bringProposal(voter, { name: NOTHING_NEW, track: track.name }, [change], world.nowUs + everyUs);
    this.schedule(voter, world.nowUs + everyUs, SPAM);
  }
}

function withTerms({ isPermanent, majoritySigns }: ResolvedProposal, change: Change): Change {
  if (isPermanent === true && isRemoval(change)) return { ...change, isLasting: true };
  const isAdmission = change.what === numberOfChange('admit-operator');
  return majoritySigns === true && isAdmission ? { ...change, threshold: MAJORITY_THRESHOLD } : change;
}
