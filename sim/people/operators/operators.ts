import type { Approve, Join, Pending } from '../../../core/membership/affiliation-bodies.ts';
import type { BodyFor, Kind } from '../../../core/kernel/payload.ts';
import type { Peer } from '../../../core/kernel/peers.ts';
import { Envelope, createEnvelope } from '../../../core/kernel/envelope.ts';
import { APPROVE, JOIN, JOINED, LEAVE, PENDING } from '../../../core/schema/kinds.ts';
import { DOCUMENTS } from '../../../core/documents/documents.ts';
import type { Certificate, Genesis } from '../../../core/schema/admission-documents.ts';
import { presentSinceWallUs, termAt } from '../../../core/trust/genesis.ts';
import { certify, operatorNames } from '../../base/configure.ts';
import { attestedTrust, VERIFIED } from '../../../core/trust/attestation.ts';
import { isAttestor } from '../../../core/trust/authority.ts';
import { hadNodeFault } from '../../invariants/fault-model/history.ts';
import type { Machine } from '../../world/machine.ts';
import { WALL_EPOCH_US } from '../../base/clocks.ts';
import { NUMBER_OFFSETS } from '../base/request-numbers.ts';
import type { Population } from '../population.ts';
import type { World } from '../../world/world.ts';
import { measureEnvelope } from '../../base/body-sizes.ts';

const YEAR_US = 365 * 24 * 3_600 * 1_000_000;
/** Retry interval for renewing or restoring an admission. */
const RETRY_US = 10_000_000;
const DISK_FAULTS = ['wipe', 'restore', 'fullDisk', 'lostWrite', 'tornWrite', 'bitRot'] as const;

/** Tasks, each with one schedule slot per node. Model rollouts use the slots after these. */
const TO_JOIN = 0;
const TO_LEAVE = 1;
const TO_RENEW = 2;
const TO_APPROVE = 3;
const TO_RESTORE = 4;
const TASKS = 5;

export type Listener = (envelope: Readonly<Envelope>) => void;

/** Simulates the operators who admit nodes and order them to join or leave. */
export class Operators implements Population {
  /** Indexes of the nodes that have never been admitted. Invariants treat this as ground truth. */
  private readonly outside = new Set<number>();
  /** Expiry of each node's latest signed admission, in world time. Absent if it never expires. */
  private readonly admittedUntilUs = new Map<number, number>();
  /** Expiry of the latest admission that each node has confirmed. */
  private readonly heldUntilUs = new Map<number, number>();
  readonly firstPeer: Peer;
  private readonly world: World;
  private readonly clusters = new Map<Peer, number>();
  private readonly listeners = new Map<string, Listener>();
  /** The node index of each pending renewal, by reply key. */
  private readonly renewing = new Map<string, number>();
  private readonly counts = new Map<Peer, number>();
  /** Pending admission tickets, by node index. */
  private readonly tickets = new Map<number, Pending>();
  private readonly signed = new Map<string, Set<Peer>>();
  /** Indexes of the nodes last ordered to leave (`dismissed`), and when nodes were last ordered to rejoin (`called`). */
  private readonly dismissed = new Set<number>();
  private readonly called = new Map<number, number>();

  constructor(world: World) {
    this.world = world;
    this.firstPeer = world.machines.length;
    world.scenario.clusters.forEach((cluster, i) => {
      for (const name of operatorNames(cluster)) this.clusters.set(world.identities.find(name)!, i);
    });
    for (const machine of world.machines) {
      const { index, spec } = machine;
      const isAdmitted = spec.isAdmitted !== false && spec.approvedAfterUs === undefined;
      if (!isAdmitted) this.outside.add(index);
      const termUs = this.termUsOf(machine);
      if (termUs === null || !isAdmitted || spec.joinsUs !== undefined) continue;
      this.admittedUntilUs.set(index, termUs);
      this.heldUntilUs.set(index, termUs);
    }
  }

  hasAdmitted(index: number): boolean {
    return this.outside.size === 0 || !this.outside.has(index);
  }

  /** Returns true if the node's admission is valid or expired less than `graceUs` ago. */
  isAdmitted({ index }: Machine, graceUs = 0): boolean {
    const untilUs = this.admittedUntilUs.get(index) ?? Infinity;
    return this.hasAdmitted(index) && this.world.nowUs < untilUs + graceUs;
  }

  /** Returns true if the node is admitted, was not told to leave, and has really joined (a lost join order is not retried). */
  isMember(machine: Machine): boolean {
    if (!this.isWanted(machine) || this.world.settlements.isRemoved(machine, this.world.nowUs)) return false;
    return this.isFounder(machine) || machine.node.membership !== null;
  }

  /** Returns true if the node is admitted and was not told to leave. */
  isWanted(machine: Machine): boolean {
    return this.isAdmitted(machine) && !this.dismissed.has(machine.index);
  }

  /** Returns true if the node was a member from the start and has never been told to rejoin. */
  isFounder({ spec, index }: Machine): boolean {
    return spec.joinsUs === undefined && !this.called.has(index);
  }

  /** Returns when the node was last told to join, or 0 for a founder. */
  memberSinceUs({ spec, index }: Machine): number {
    return this.called.get(index) ?? spec.joinsUs ?? 0;
  }

  /** Returns true if a member would accept the subject's claim to be verified. */
  isVerifiedAt(member: Machine, subject: Machine): boolean {
    const { config, pure } = member.node;
    const renumber = (peer: number): number => pure.peerOf(subject.node.pure.idOf(peer));
    // `attestedTrust` leaves it to its caller to reject the attestations of former attestors.
    const attestations = subject.node.config.attestations
      .map((one) => ({ ...one, issuer: renumber(one.issuer) }))
      .filter(({ issuer }) => isAttestor(config, issuer));
    const claim = { id: renumber(subject.node.self), claimedTrust: VERIFIED };
    return attestedTrust(config, this.world.stepper.clockOf(member), claim, attestations, -1) === VERIFIED;
  }

  private termUsOf({ cluster }: Machine): number | null {
    return this.world.scenario.clusters[cluster].operators?.termUs ?? null;
  }

  private scheduleRollouts(): void {
    const { world } = this;
    world.rollouts.list.forEach(({ atUs, node }, place) => {
      const machine = world.machines.find(({ spec }) => spec.name === node) ?? world.machines[0];
      const isHere = node === '' || world.owns(machine);
      const slot = TASKS * world.machines.length + place;
      if (isHere) world.schedulePlan(this, atUs, this.operatorOf(machine), slot);
    });
  }

  /** Returns the operator who runs a node, which is the first operator of its cluster. */
  operatorOf({ spec }: Machine): Peer {
    return this.world.identities.find(`operator 1 of ${spec.cluster}`)!;
  }

  /** Lists a cluster's founders and every operator that a proposal would admit. What they all sign is valid in any term. */
  everyoneOf(cluster: number): readonly Peer[] {
    const { identities, scenario } = this.world;
    const everyone: Peer[] = [];
    for (;;) {
      const next = identities.find(`operator ${everyone.length + 1} of ${scenario.clusters[cluster].name}`);
      if (next === undefined) return everyone;
      everyone.push(next);
    }
  }

  holds(peer: Peer): boolean {
    return this.clusters.has(peer);
  }

  /** Returns true if a message belongs to an order from an operator whom a vote has admitted. Its key is also a voter's. */
  isOfSuccessor({ origin, n }: Envelope): boolean {
    return n > NUMBER_OFFSETS.successor && this.counts.has(origin);
  }

  clusterOf(operator: Peer): number {
    return this.clusters.get(operator)!;
  }

  regionOf(operator: Peer): number {
    const { scenario } = this.world;
    return this.world.regionOf(scenario.clusters[this.clusterOf(operator)].region);
  }

  start(): void {
    for (const machine of this.world.own) {
      const { joinsUs, leavesUs } = machine.spec;
      if (joinsUs !== undefined) this.plan(joinsUs, machine, TO_JOIN);
      if (leavesUs !== undefined) this.plan(leavesUs, machine, TO_LEAVE);
      this.planRenewal(machine);
    }
    this.scheduleRollouts();
  }

  private plan(atUs: number, machine: Machine, task: number): void {
    this.world.schedulePlan(this, atUs, this.operatorOf(machine), TASKS * machine.index + task);
  }

  private planRenewal(machine: Machine): void {
    const { operators } = this.world.scenario.clusters[machine.cluster];
    const heldUntilUs = this.heldUntilUs.get(machine.index);
    if (operators?.renewBeforeUs === undefined || machine.spec.isRenewed === false) return;
    if (heldUntilUs === undefined || this.world.boards !== null) return;
    const dueUs = heldUntilUs - operators.renewBeforeUs;
    const { nowUs } = this.world;
    this.plan(dueUs > nowUs ? dueUs : nowUs + RETRY_US, machine, TO_RENEW);
  }

  act(slot: number): void {
    const place = slot - TASKS * this.world.machines.length;
    if (place >= 0) {
      this.world.rollouts.act(place);
      return;
    }
    const machine = this.world.machines[Math.floor(slot / TASKS)];
    const task = slot % TASKS;
    if (task === TO_JOIN) this.join(machine);
    else if (task === TO_LEAVE) this.leave(machine);
    else if (task === TO_RENEW) this.renew(machine);
    else if (task === TO_RESTORE) this.restore(machine);
    else this.approve(this.tickets.get(machine.index)!);
  }

  /** Schedules the approval of an admission ticket after the scenario's delay. */
  private hearPending(pending: Pending): void {
    const machine = this.world.machines[pending.terms.subject];
    const { approvedAfterUs } = machine.spec;
    if (approvedAfterUs === undefined || this.tickets.get(machine.index)?.ticket === pending.ticket) return;
    this.tickets.set(machine.index, pending);
    this.plan(this.world.nowUs + approvedAfterUs, machine, TO_APPROVE);
  }

  /** Sends a node a renewed certificate, retrying until the node confirms it. */
  private renew(machine: Machine): void {
    const { index, cluster } = machine;
    const { nowUs, scenario } = this.world;
    const isDue =
      nowUs >= this.heldUntilUs.get(index)! - scenario.clusters[cluster].operators!.renewBeforeUs!;
    if (isDue && !this.dismissed.has(index)) this.renewing.set(this.join(machine), index);
    this.planRenewal(machine);
  }

  /** A disk fault can cost a node its renewed certificate, so schedule a new join order. */
  onReady(name: string): void {
    const machine = this.world.machines[this.world.identities.find(name) ?? -1];
    if (this.world.boards !== null) return this.world.boards.replicas[machine.index].open();
    const isInForce = machine !== undefined && this.heldUntilUs.has(machine.index);
    if (!hadNodeFault(this.world, name, DISK_FAULTS)) return;
    if (isInForce && machine.spec.isRenewed !== false && machine.node.membership === null)
      this.plan(this.world.nowUs + RETRY_US, machine, TO_RESTORE);
  }

  private restore(machine: Machine): void {
    if (machine.node.membership === null && !this.dismissed.has(machine.index))
      this.renewing.set(this.join(machine), machine.index);
  }

  private hearHeld(index: number, { kind, body }: Readonly<Envelope>): void {
    if (kind !== JOINED) return;
    const untilUs = body.certificate.untilWallUs - WALL_EPOCH_US;
    this.heldUntilUs.set(index, Math.max(untilUs, this.heldUntilUs.get(index) ?? 0));
  }

  /** Orders a node to join, with a certificate if it is admitted, and returns the reply key. With a board, it joins by itself. */
  join(machine: Machine, listener: Listener | null = null): string {
    if (this.dismissed.delete(machine.index)) this.called.set(machine.index, this.world.nowUs);
    if (this.world.boards !== null) {
      this.world.boards.replicas[machine.index].wantedUs ??= this.world.nowUs;
      return '';
    }
    const isAdmitted = this.hasAdmitted(machine.index);
    const certificate = isAdmitted ? this.certificateFor(machine) : null;
    const body: Join = { application: null, certificate, seeds: [] };
    return this.send(this.operatorOf(machine), machine, JOIN, body, listener);
  }

  /** Sends an order to a node from the operator who runs it. */
  order<K extends Kind>(machine: Machine, kind: K, body: BodyFor<K>, listener: Listener | null): void {
    this.send(this.operatorOf(machine), machine, kind, body, listener);
  }

  /** Sends an order from the node's own process, so it has no latency and cannot overtake an earlier one. */
  orderLocally<K extends Kind>(machine: Machine, kind: K, body: BodyFor<K>): void {
    const { world } = this;
    const from = this.operatorOf(machine);
    const header = { from, origin: from, to: machine.peer, n: this.nextNumber(from) };
    const envelope = createEnvelope(header, kind, body);
    envelope.sizeBytes = measureEnvelope(envelope);
    world.noteSent(envelope);
    // A node's process supplies its stored documents without the operator.
    if (kind !== DOCUMENTS) world.client.exchanges?.onSent(envelope, world.nowUs);
    world.transport.accept(envelope, world.nowUs, from, world.nextCount(from));
  }

  orderBy<K extends Kind>(
    operator: Peer,
    machine: Machine,
    kind: K,
    body: BodyFor<K>,
    listener: Listener,
  ): void {
    this.send(operator, machine, kind, body, listener);
  }

  /** Sends an order whose reply goes to the treasurers and creditors. Returns the reply key. */
  say<K extends Kind>(operator: Peer, machine: Machine, kind: K, body: BodyFor<K>): string {
    return this.send(operator, machine, kind, body, null);
  }

  leave(machine: Machine, listener: Listener | null = null): void {
    this.dismissed.add(machine.index);
    if (this.world.boards !== null) this.world.boards.replicas[machine.index].wantedUs = null;
    this.send(this.operatorOf(machine), machine, LEAVE, {}, listener);
  }

  approve({ ticket, sponsor, terms }: Pending): void {
    const { identities, machines } = this.world;
    const subject = machines[terms.subject];
    const { node } = machines[sponsor];
    const term = termAt(node.config.genesis, terms.fromWallUs);
    const entitled = this.inWorld(node, term.operators);
    const signers = this.signed.get(ticket) ?? new Set<Peer>();
    this.signed.set(ticket, signers);
    for (const [operator, cluster] of this.clusters) {
      if (cluster !== subject.cluster) continue;
      if (entitled.includes(operator)) signers.add(operator);
      if (signers.size >= term.threshold) this.admitUntil(subject, terms.untilWallUs);
      const body: Approve = { ticket, signature: identities.mint(operator, ticket) };
      this.send(operator, machines[sponsor], APPROVE, body, null);
    }
  }

  receive(envelope: Envelope): void {
    const key = keyOf(envelope.origin, envelope.n);
    const listener = this.listeners.get(key);
    const renewed = this.renewing.get(key);
    if (renewed !== undefined) this.hearHeld(renewed, envelope);
    if (envelope.kind === PENDING) this.hearPending(envelope.body);
    if (envelope.kind !== PENDING) {
      this.listeners.delete(key);
      this.renewing.delete(key);
    }
    listener?.(envelope);
    this.world.rollouts.hear(envelope);
    this.world.treasurers.hear(key, envelope);
    this.world.creditors.hear(key, envelope);
  }

  /** An order to a stopped node is simply lost. */
  onConnectionRefused(): void {}

  /** Records that enough operators have signed an admission. */
  admitUntil(machine: Machine, untilWallUs: number): void {
    const { index } = machine;
    this.outside.delete(index);
    if (this.termUsOf(machine) === null) return;
    const untilUs = untilWallUs - WALL_EPOCH_US;
    this.admittedUntilUs.set(index, Math.max(untilUs, this.admittedUntilUs.get(index) ?? 0));
    if (this.heldUntilUs.has(index)) return;
    this.heldUntilUs.set(index, untilUs);
    this.planRenewal(machine);
  }

  /** Returns the genesis record of a node's cluster, using the world's peer numbers. */
  genesisOf(machine: Machine): Genesis {
    const {
      given: { genesis },
      pure,
    } = machine.node;
    return machine.wire === null
      ? genesis
      : { ...genesis, operators: this.inWorld({ pure }, genesis.operators) };
  }

  /** Translates operators from a node's peer numbers to the world's. */
  private inWorld({ pure }: Pick<Machine['node'], 'pure'>, operators: readonly Peer[]): Peer[] {
    return operators.map((operator) => this.world.identities.peerOf(pure.idOf(operator)));
  }

  /** Issues a certificate that is valid for one term from now. */
  certificateFor(machine: Machine): Certificate {
    const { identities, nowUs } = this.world;
    const untilWallUs =
      WALL_EPOCH_US + (this.termUsOf(machine) === null ? YEAR_US : nowUs + this.termUsOf(machine)!);
    this.admitUntil(machine, untilWallUs);
    const { node } = this.findBestInformed(machine);
    const { genesis } = node.config;
    // The operators in office sign the certificate, which is valid from the start of their term of office.
    const fromWallUs = presentSinceWallUs(genesis);
    const signers = this.inWorld(node, genesis.operators.slice(0, genesis.threshold));
    const terms = { subject: machine.peer, fromWallUs, untilWallUs };
    const sign = (signer: Peer, hash: string): string => identities.mint(signer, hash);
    return certify(identities, this.genesisOf(machine), terms, sign, signers);
  }

  /** Returns a node of the same cluster that knows the latest change of operators. A joining node may know none. */
  private findBestInformed(machine: Machine): Machine {
    const { machines, nowUs, scenario } = this.world;
    if (scenario.clusters[machine.cluster].governance === undefined) return machine;
    const sinceOf = ({ node }: Machine): number => presentSinceWallUs(node.config.genesis);
    return machines
      .filter((one) => one.cluster === machine.cluster && sinceOf(one) <= WALL_EPOCH_US + nowUs)
      .reduce((best, one) => (sinceOf(one) > sinceOf(best) ? one : best), machine);
  }

  private nextNumber(operator: Peer): number {
    const n = (this.counts.get(operator) ?? (this.holds(operator) ? 0 : NUMBER_OFFSETS.successor)) + 1;
    this.counts.set(operator, n);
    return n;
  }

  /** Returns the reply key. */
  private send<K extends Kind>(
    operator: Peer,
    to: Machine,
    kind: K,
    body: BodyFor<K>,
    listener: Listener | null,
  ): string {
    const n = this.nextNumber(operator);
    const key = keyOf(operator, n);
    if (listener !== null) this.listeners.set(key, listener);
    this.world.client.sendTo(to, operator, kind, n, body);
    return key;
  }
}

function keyOf(origin: Peer, n: number): string {
  return `${origin}/${n}`;
}
