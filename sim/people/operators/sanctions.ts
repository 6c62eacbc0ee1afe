import { POD_ERASE } from '../../../core/economy/erasure/erasure.ts';
import { LEDGER_SUBMIT } from '../../../core/economy/ledger.ts';
import { ENTRY_KINDS, type LedgerDocument, type Reversal } from '../../../core/economy/ledger/documents.ts';
import { measureTerms, type Action } from '../../../core/economy/ledger/measures.ts';
import { nameOfDocument } from '../../../core/economy/ledger/records.ts';
import type { Peer } from '../../../core/kernel/peers.ts';
import { HOUR_US, SECOND_US } from '../../../core/kernel/time.ts';
import { genesisHash } from '../../../core/trust/genesis.ts';
import { WALL_EPOCH_US } from '../../base/clocks.ts';
import { SIMULATED_NOTICE_US } from '../../base/shared-config.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { signMoney } from '../economy/signed-money.ts';
import type { OwnedPod } from '../pods/owned-pod.ts';

export type SanctionKind = 'lockOwners' | 'erasePods' | 'sparePods';

/** The time after which the operators lift all their measures. */
export const SANCTION_US = 16 * SECOND_US;
const BLANK = { tariff: null, subscription: null, payment: null, spending: null, reversal: null };
const ONE_SIGNATURE = ENTRY_KINDS.indexOf('subscription');

interface Entry {
  readonly name: string;
  readonly document: LedgerDocument;
  /** The time from which the operators submit it. */
  readonly dueUs: number;
}

/** The hashes of a measure and of the reversal that lifts it. */
export interface Restriction {
  readonly kind: 'lock' | 'block' | 'closure';
  readonly name: string;
  readonly lifting: string;
}

/**
 * Operators who act against one pod or its owner. They are as impatient as their keys allow: they backdate each notice,
 * sign its order at once, and request the erasure every second.
 */
export class Sanction {
  readonly kind: SanctionKind;
  readonly pod: OwnedPod;
  readonly restrictions: Restriction[] = [];
  /** The notice under which the pod may be erased, or ''. */
  readonly notice: string = '';
  readonly overridesHold: boolean;
  /** The last time at which a gateway or a pod host lacked one of the liftings. */
  activeUs: number;
  private readonly world: World;
  private readonly startUs: number;
  private readonly nodes: readonly Machine[];
  private readonly entries: Entry[] = [];
  /** Each order is used only while `after`, if any, is on the disk of every pod host. */
  private readonly orders: { readonly name: string; readonly after: string | null }[] = [];
  private turns = 0;

  constructor(world: World, kind: SanctionKind, pod: OwnedPod) {
    this.world = world;
    this.kind = kind;
    this.pod = pod;
    this.startUs = this.activeUs = world.nowUs;
    const cluster = world.podOwners.clusterOf(pod.owner);
    this.nodes = world.machines.filter(
      (one) => one.cluster === cluster && (isHost(one) || one.spec.types.includes('gateway')),
    );
    this.overridesHold = pod.index % 2 === 0;
    // Where the cluster bills, its treasurer closes accounts.
    const ground =
      world.scenario.clusters[cluster].economy === undefined && pod.index % 3 === 0 ? 'closure' : 'block';
    if (kind === 'lockOwners') this.restrict('lock', 0, SANCTION_US / 2);
    else if (kind === 'erasePods') this.notice = this.announce(this.restrict(ground, 0, SANCTION_US), null);
    else {
      const voided = this.restrict(ground, 0, 3 * SECOND_US);
      this.announce(voided, voided.lifting);
      this.forgeOrders(this.restrict('block', 4 * SECOND_US, SANCTION_US));
    }
  }

  /** Call this once a second. */
  act(): void {
    const { world, pod, kind, nodes } = this;
    const elapsedUs = this.turns++ * SECOND_US;
    const liftings = this.restrictions.map(({ lifting }) => lifting);
    if (nodes.some((node) => liftings.some((name) => !stores(node, name)))) this.activeUs = world.nowUs;
    const due = this.entries.filter(
      ({ name, dueUs }) => dueUs <= elapsedUs && (elapsedUs < SANCTION_US || liftings.includes(name)),
    );
    for (const node of nodes) {
      const documents = due.filter(({ name }) => !stores(node, name)).map(({ document }) => document);
      if (node.isUp && documents.length > 0) world.operators.order(node, LEDGER_SUBMIT, { documents }, null);
    }
    if (elapsedUs < SANCTION_US) this.requestErasure();
    if (kind === 'lockOwners' && elapsedUs === 2 * SECOND_US && pod.open === null)
      world.podOwners.probe(pod, 'read', 0);
    if (kind !== 'erasePods') return;
    if (elapsedUs === SIMULATED_NOTICE_US - SECOND_US) pod.deletedUs = Math.min(pod.deletedUs, world.nowUs);
    // The owner asks for the certificate, which also deletes a pod whose erasure the faults have prevented.
    if (elapsedUs === SANCTION_US) world.podOwners.probe(pod, 'delete', 0);
  }

  private requestErasure(): void {
    const hosts = this.nodes.filter(isHost);
    const { owner, number } = this.pod;
    // The first request starts a host's poll, and a later one finds the votes.
    const host = hosts[Math.floor(this.turns / 3) % hosts.length];
    for (const { name, after } of host === undefined ? [] : this.orders)
      if (after === null || hosts.every((one) => stores(one, after)))
        this.world.operators.order(host, POD_ERASE, { order: name, owner, number }, null);
  }

  private restrict(kind: Restriction['kind'], fromUs: number, untilUs: number): Restriction {
    const { owner, number } = this.pod;
    const name =
      kind === 'closure'
        ? this.close()
        : this.enter(this.termsOf(kind === 'lock' ? { kind } : { kind, pod: number }, fromUs), fromUs);
    const wallUs = WALL_EPOCH_US + this.startUs + untilUs;
    const lifting = this.enter(
      { entry: name, sort: ONE_SIGNATURE, subscriber: owner, wallUs, reason: '' },
      untilUs,
    );
    this.restrictions.push({ kind, name, lifting });
    return { kind, name, lifting };
  }

  private close(): string {
    const { identities, operators } = this.world;
    const genesis = operators.genesisOf(this.nodes[0]);
    // The date is so early that no wrong clock is before it.
    const terms = {
      genesis: genesisHash(identities, genesis),
      subscriber: this.pod.owner,
      fromWallUs: this.startUs,
      untilWallUs: this.startUs + 1,
      prepaidTokens: 0,
    };
    return this.add(
      { ...BLANK, subscription: signMoney(identities, 'subscription', terms, genesis.operators) },
      0,
    );
  }

  /** Signs a notice and its order, and returns the notice's hash. */
  private announce(ground: Restriction, after: string | null): string {
    const { notice, order } = this.giveNotice(ground, 0);
    this.orders.push({ name: this.enter(this.termsOf(order, 0), 0), after });
    return notice;
  }

  /** Signs one order with too few keys, and one that claims to need only a single signature. */
  private forgeOrders(ground: Restriction): void {
    const dueUs = 4 * SECOND_US;
    const terms = this.termsOf(this.giveNotice(ground, dueUs).order, dueUs);
    const [node] = this.nodes;
    const { operators, threshold } = this.world.operators.genesisOf(node);
    this.orders.push({
      name: this.enter({ ...terms, sort: ONE_SIGNATURE }, dueUs, [operators[0]]),
      after: null,
    });
    // A vote may lower the threshold.
    const count = this.world.scenario.clusters[node.cluster].governance === undefined ? threshold - 1 : 0;
    this.orders.push({
      name: this.enter(terms, dueUs, [...operators.slice(0, count), this.pod.owner]),
      after: null,
    });
  }

  private giveNotice({ kind, name }: Restriction, dueUs: number): { notice: string; order: Action } {
    const pod = kind === 'closure' ? null : this.pod.number;
    const notice = this.enter(this.termsOf({ kind: 'notice', ground: name, pod }, -HOUR_US), dueUs);
    return {
      notice,
      order: { kind: 'order', notice, pod, overridesHold: this.overridesHold, overridesLock: true },
    };
  }

  private termsOf(action: Action, afterUs: number): Omit<Reversal, 'genesis' | 'signatures'> {
    return measureTerms(this.pod.owner, action, WALL_EPOCH_US + this.startUs + afterUs, this.kind);
  }

  /** By default all founders sign, so that the entry stays valid if a vote removes one. */
  private enter(
    terms: Omit<Reversal, 'genesis' | 'signatures'>,
    dueUs: number,
    signers?: readonly Peer[],
  ): string {
    const { identities, operators } = this.world;
    const genesis = operators.genesisOf(this.nodes[0]);
    const reversal = signMoney(
      identities,
      'reversal',
      { genesis: genesisHash(identities, genesis), ...terms },
      signers ?? genesis.operators,
    );
    return this.add({ ...BLANK, reversal }, dueUs);
  }

  private add(document: LedgerDocument, dueUs: number): string {
    const name = nameOfDocument(this.world.identities, document);
    this.entries.push({ name, document, dueUs });
    return name;
  }
}

function isHost({ spec }: Machine): boolean {
  return spec.types.includes('pod-host');
}

function stores({ disk }: Machine, name: string): boolean {
  return disk.records.has(`ledger/${name}`) && !disk.isRotten(`ledger/${name}`);
}
