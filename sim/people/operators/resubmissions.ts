/** Operators and pod owners who keep what they have signed, and resubmit it to a cluster that has lost it (R6.1-14). */
import { isKeyHost } from '../../../core/economy/api-keys/hosts.ts';
import { ledgerDocumentShape, type LedgerDocument } from '../../../core/economy/ledger/documents.ts';
import { inResubmissionStages, isKeptByOperators } from '../../../core/economy/ledger/kept-entries.ts';
import { MAX_PER_MESSAGE } from '../../../core/economy/ledger/state.ts';
import { documentShape, type GovernanceDocument } from '../../../core/governance/documents/documents.ts';
import { GOVERNANCE_SUBMIT } from '../../../core/governance/governance.ts';
import { verifiableDocumentsIn } from '../../../core/governance/log/exported-log.ts';
import { clusterArchiveOf } from '../../../core/governance/state.ts';
import { readDocument, writeDocument } from '../../../core/kernel/document-codec.ts';
import type { Peer } from '../../../core/kernel/peers.ts';
import type { Shape } from '../../../core/kernel/shape.ts';
import { SECOND_US } from '../../../core/kernel/time.ts';
import { READY } from '../../../core/node/node-state.ts';
import { hasEntry } from '../../../core/rollback/entries.ts';
import { isOfLog } from '../../../core/rollback/gate.ts';
import { LEDGER_RESUBMIT, REOPEN, RESUBMITTED, type Statement } from '../../../core/rollback/messages.ts';
import { rollbackStatusOf } from '../../../core/rollback/state.ts';
import type { Ruling } from '../../../core/rulings/ruling.ts';
import { RULE } from '../../../core/rulings/rulings.ts';
import { REFUSED } from '../../../core/schema/kinds.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import type { Actor } from '../population.ts';
import { KeptTrust } from './kept-trust.ts';

const POLL_US = SECOND_US;
/** A resubmission that has had no reply for this long starts again. */
const RETRY_US = 3 * SECOND_US;
/** A node's owner opens a cluster that has been closed for this long, e.g. because its log has forked. */
const PATIENCE_US = 15 * SECOND_US;

/** The key folders of one cluster's operators, in the world's peer numbers.  */
interface Folders {
  readonly entries: Map<string, LedgerDocument>;
  readonly trust: KeptTrust;
  log: readonly GovernanceDocument[];
  logLength: number;
  /** The date of the latest rollback after which the owners have resubmitted. */
  ownersWallUs: number;
  closedSinceUs: number | null;
}

export class Resubmissions implements Actor {
  private readonly world: World;
  private readonly folders = new Map<number, Folders>();
  /** When each operator last got a reply or began a resubmission. */
  private readonly activeUs = new Map<Peer, number>();
  /** The latest date up to which each kind of access may be void. It is known before a closed cluster opens. */
  readonly voided = { grants: 0, keys: 0 };

  constructor(world: World) {
    this.world = world;
  }

  start(): void {
    const { world } = this;
    const { faults, orders = [] } = world.scenario;
    const mayRollBack = faults.some(({ kind }) => kind === 'restore' || kind === 'wipe');
    if (!mayRollBack && orders.every(({ kind }) => kind !== 'resetMajority')) return;
    for (const cluster of world.scenario.clusters.keys()) if (world.owns({ cluster })) this.watch(cluster);
  }

  /** Starts to keep a cluster's documents, and to watch for its closure. */
  private watch(cluster: number): void {
    if (this.folders.has(cluster)) return;
    this.folders.set(cluster, {
      entries: new Map(),
      trust: new KeptTrust(this.world),
      log: [],
      logLength: 0,
      ownersWallUs: 0,
      closedSinceUs: null,
    });
    this.plan(cluster);
  }

  /** Copies the entries, rulings, peering batches and decisions that a node has confirmed. */
  keep(machine: Machine): void {
    const { node, cluster, adversary } = machine;
    const folders = this.folders.get(cluster);
    this.noteVoided(machine);
    if (folders === undefined || adversary !== null || node.phase !== READY) return;
    for (const [name, document] of node.features.ledger?.documents ?? [])
      if (!folders.entries.has(name))
        folders.entries.set(name, this.inWorld(machine, ledgerDocumentShape, document));
    folders.trust.keep(machine);
    const archive = clusterArchiveOf(node);
    if (archive === null || archive.chain.names.length <= folders.logLength) return;
    folders.logLength = archive.chain.names.length;
    folders.log = verifiableDocumentsIn(archive)
      .filter(isOfLog)
      .map((document) => this.inWorld(machine, documentShape, document));
  }

  /** Returns true if a rollback has lost the end of these peerings, and the operators rely on their key folders for it. */
  bringsEnding(machine: Machine, peerings: readonly string[]): boolean {
    const trust = this.folders.get(machine.cluster)?.trust;
    return rollbackStatusOf(machine.node) !== null && trust?.hasEnding(machine, peerings) === true;
  }

  /** Notes an order to reset a majority, which may void all access at once. */
  onReset(machine: Machine): void {
    const wallUs = this.world.stepper.clockOf(machine).wallUs + POLL_US;
    this.voided.grants = Math.max(this.voided.grants, wallUs);
    this.voided.keys = Math.max(this.voided.keys, wallUs);
    this.watch(machine.cluster);
  }

  private noteVoided({ node }: Machine): void {
    const { grantsWallUs = 0, keysWallUs = 0 } = node.features.rollback?.rollback?.voided ?? {};
    this.voided.grants = Math.max(this.voided.grants, grantsWallUs);
    this.voided.keys = Math.max(this.voided.keys, keysWallUs);
  }

  act(cluster: number): void {
    const { world } = this;
    const folders = this.folders.get(cluster)!;
    const running = world.machines.filter(
      (one) => one.cluster === cluster && one.isUp && one.node.phase === READY,
    );
    for (const machine of running) this.keep(machine);
    const hosts = running.filter((one) => isKeyHost(one.node) && one.adversary === null);
    const closed = hosts.filter(({ node }) => rollbackStatusOf(node)?.state === 'closed');
    folders.closedSinceUs = closed.length === 0 ? null : (folders.closedSinceUs ?? world.nowUs);
    // Operators try another node from time to time, because theirs may be cut off.
    const turn = Math.floor((world.nowUs - (folders.closedSinceUs ?? 0)) / RETRY_US);
    const opened = hosts.filter(({ node }) => rollbackStatusOf(node)?.state === 'open');
    if (closed.length > 0) this.reopen(closed[turn % closed.length], folders);
    else if (opened.length > 0) {
      const machine = opened[turn % opened.length];
      for (const operator of machine.node.config.genesis.operators)
        this.runCommand(operator, machine, folders);
      this.letOwnersResubmit(opened, folders);
    }
    this.plan(cluster);
  }

  /** In a third of the seeds, the last of several operators is away, and resubmits only after the owner's order to open. */
  private reopen(machine: Machine, folders: Folders): void {
    const { world } = this;
    const { wallUs, missing } = rollbackStatusOf(machine.node)!;
    const { operators } = machine.node.config.genesis;
    const away = operators.length > 1 && world.scenario.seed % 3 === 0 ? operators.at(-1) : undefined;
    const present = missing.filter((operator) => operator !== away);
    for (const operator of present) this.runCommand(operator, machine, folders);
    const isDue = missing.length > 0 || world.nowUs >= folders.closedSinceUs! + PATIENCE_US;
    if (present.length === 0 && isDue) world.operators.orderLocally(machine, REOPEN, { wallUs });
  }

  /** Resubmits what a node lacks, as any operator command does. `own` is the operator in that node's peer numbers. */
  private runCommand(own: Peer, machine: Machine, folders: Folders): void {
    const { world } = this;
    const { node } = machine;
    const operator = world.identities.peerOf(node.pure.idOf(own));
    if (world.nowUs < (this.activeUs.get(operator) ?? -Infinity) + RETRY_US) return;
    const { wallUs, missing } = rollbackStatusOf(node)!;
    const isAwaited = missing.includes(own);
    const lacking = [...folders.entries]
      .filter(([name, document]) => isKeptByOperators(document) && !hasEntry(node, own, name))
      .map(([, document]) => document);
    this.resubmit(operator, machine, {
      log: isAwaited ? batchesOf(folders.log) : [],
      rulings: folders.trust.resubmit(machine),
      entries: inResubmissionStages(lacking).flatMap(batchesOf),
      statement: isAwaited ? { wallUs, boot: node.bootCount } : null,
    });
  }

  /** Sends the next message, and continues when its reply arrives. */
  private resubmit(operator: Peer, machine: Machine, remaining: Remaining): void {
    const { operators, nowUs } = this.world;
    this.activeUs.set(operator, nowUs);
    const next = ({ kind }: { readonly kind: number }): void => {
      if (kind !== REFUSED) this.resubmit(operator, machine, remaining);
    };
    if (remaining.log.length > 0)
      operators.orderBy(operator, machine, GOVERNANCE_SUBMIT, { documents: remaining.log.shift()! }, next);
    else if (remaining.rulings.length > 0)
      operators.orderBy(operator, machine, RULE, { ruling: remaining.rulings.shift()! }, next);
    else if (remaining.entries.length > 0)
      operators.orderBy(operator, machine, LEDGER_RESUBMIT, { documents: remaining.entries.shift()! }, next);
    else if (remaining.statement !== null)
      operators.orderBy(operator, machine, RESUBMITTED, remaining.statement, () =>
        this.activeUs.delete(operator),
      );
  }

  private letOwnersResubmit(hosts: readonly Machine[], folders: Folders): void {
    const wallUs = Math.max(0, ...hosts.map(({ node }) => node.features.rollback?.rollback?.wallUs ?? 0));
    if (wallUs <= folders.ownersWallUs) return;
    folders.ownersWallUs = wallUs;
    const { podOwners } = this.world;
    for (const pod of podOwners.pods) {
      if (podOwners.clusterOf(pod.owner) !== hosts[0].cluster || pod.requests.length === 0) continue;
      if (pod.requests.some(({ act }) => act === 'delete')) podOwners.probe(pod, 'delete', 0);
      else if (pod.policies.length > 1 && pod.policies.at(-1)!.inForceUs < Infinity)
        podOwners.resubmitPolicy(pod);
    }
  }

  private inWorld<T>({ node, wire }: Machine, shape: Shape<T>, value: T): T {
    return wire === null
      ? value
      : readDocument(this.world.identities, shape, writeDocument(node.pure, shape, value))!;
  }

  private plan(cluster: number): void {
    const { world } = this;
    const machine = world.machines.find((one) => one.cluster === cluster);
    if (machine !== undefined)
      world.schedulePlan(this, world.nowUs + POLL_US, world.operators.operatorOf(machine), cluster);
  }
}

/** The messages that an operator has yet to send. */
interface Remaining {
  readonly log: GovernanceDocument[][];
  readonly rulings: Ruling[];
  readonly entries: LedgerDocument[][];
  readonly statement: Statement | null;
}

function batchesOf<T>(items: readonly T[]): T[][] {
  const length = Math.ceil(items.length / MAX_PER_MESSAGE);
  return Array.from({ length }, (_, i) => items.slice(i * MAX_PER_MESSAGE, (i + 1) * MAX_PER_MESSAGE));
}
