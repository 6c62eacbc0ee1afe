import { LEDGER_SUBMIT } from '../../../core/economy/ledger.ts';
import type { LedgerDocument, EntryTerms, EntryKind } from '../../../core/economy/ledger/documents.ts';
import type { Action } from '../../../core/economy/ledger/measures.ts';
import type { Peer } from '../../../core/kernel/peers.ts';
import { SECOND_US } from '../../../core/kernel/time.ts';
import { genesisHash } from '../../../core/trust/genesis.ts';
import { WALL_EPOCH_US } from '../../base/clocks.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { RESTRICTION_US } from '../economy/closures.ts';
import { signMoney } from '../economy/signed-money.ts';
import type { OwnedPod } from '../pods/owned-pod.ts';
import { nameOfDocument } from '../../../core/economy/ledger/names.ts';

/** The time after which the operators have lifted every measure that they ever lift. */
export const SANCTION_US = 16 * SECOND_US;

/** The times at which the member tries again: during a restriction, and twice after it. */
const RETRIES = new Map<number, 'read' | 'write'>([
  [3 * SECOND_US, 'write'],
  [RESTRICTION_US + 2 * SECOND_US, 'read'],
  [RESTRICTION_US + 4 * SECOND_US, 'write'],
]);

interface Entry {
  readonly name: string;
  readonly document: LedgerDocument;
  /** The period in which the operators submit it, counted from their first act. */
  readonly dueUs: number;
  readonly untilUs: number;
  /** The nodes to which they submit it. */
  readonly nodes: readonly Machine[];
}

/** The hashes and dates of a measure, and of the entry that lifts it. */
export interface Restriction {
  readonly kind: 'lock' | 'block' | 'closure';
  readonly name: string;
  readonly wallUs: number;
  /** '' and Infinity if the restriction is permanent. */
  readonly lifting: string;
  readonly liftedWallUs: number;
}

/** Operators who enter ledger documents about one account. They submit each to the gateways and pod hosts that lack it. */
export abstract class Measures {
  readonly account: Peer;
  /** The pod that a block names. */
  abstract readonly pod: OwnedPod | null;
  readonly restrictions: Restriction[] = [];
  /** The last time at which a gateway or a pod host may have applied one of the restrictions. */
  activeUs: number;
  /** The reason that the entries state. */
  protected abstract readonly reason: string;
  protected readonly world: World;
  protected readonly cluster: number;
  protected readonly startUs: number;
  protected readonly nodes: readonly Machine[];
  private readonly entries: Entry[] = [];
  private turns = 0;

  constructor(world: World, cluster: number, account: Peer) {
    this.world = world;
    this.cluster = cluster;
    this.account = account;
    this.startUs = this.activeUs = world.nowUs;
    this.nodes = world.machines.filter(
      (one) => one.cluster === cluster && (isHost(one) || one.spec.types.includes('gateway')),
    );
  }

  /** Call this once a second. */
  act(): void {
    const { world, nodes, restrictions } = this;
    const elapsedUs = this.turns++ * SECOND_US;
    if (nodes.some((node) => restrictions.some((one) => !this.isLiftedAt(node, one))))
      this.activeUs = world.nowUs;
    const due = this.entries.filter(({ dueUs, untilUs }) => dueUs <= elapsedUs && elapsedUs < untilUs);
    for (const node of nodes) {
      const documents = due
        .filter((one) => one.nodes.includes(node) && !stores(node, one.name))
        .map(({ document }) => document);
      if (node.isUp && documents.length > 0) world.operators.order(node, LEDGER_SUBMIT, { documents }, null);
    }
    this.follow(elapsedUs);
  }

  /** Does whatever else is due at this time after the first act. */
  protected abstract follow(elapsedUs: number): void;

  protected letRetry(person: Peer, elapsedUs: number): void {
    const podAction = RETRIES.get(elapsedUs);
    if (podAction !== undefined) this.world.members.tryEverything(person, podAction);
  }

  /** A reopening takes effect at its date, by each node's clock. */
  private isLiftedAt(node: Machine, { kind, lifting, liftedWallUs }: Restriction): boolean {
    return (
      stores(node, lifting) && (kind !== 'closure' || this.world.stepper.clockOf(node).wallUs >= liftedWallUs)
    );
  }

  protected get genesis(): string {
    return genesisHash(this.world.identities, this.world.operators.genesisOf(this.nodes[0]));
  }

  protected wallUsAfter(afterUs: number): number {
    return WALL_EPOCH_US + this.startUs + afterUs;
  }

  /** Locks the account or blocks a pod for a period. */
  protected impose(
    action: Action & { kind: 'lock' | 'block' },
    fromUs: number,
    untilUs: number,
  ): Restriction {
    const name = this.enter(this.termsOf(action, fromUs), fromUs);
    return this.liftLater({ kind: action.kind, name, wallUs: this.wallUsAfter(fromUs) }, untilUs);
  }

  protected liftLater(imposed: Pick<Restriction, 'kind' | 'name' | 'wallUs'>, untilUs: number): Restriction {
    const lifting = this.reverse(
      imposed.name,
      imposed.kind === 'closure' ? 'subscription' : imposed.kind,
      untilUs,
    );
    const restriction = { ...imposed, lifting, liftedWallUs: this.wallUsAfter(untilUs) };
    this.restrictions.push(restriction);
    return restriction;
  }

  protected reverse(entry: string, entryKind: EntryKind, afterUs: number): string {
    const terms = {
      entry,
      entryKind,
      subscriber: this.account,
      wallUs: this.wallUsAfter(afterUs),
      reason: '',
    };
    return this.add(this.sign({ kind: 'reversal', ...terms }), afterUs, Infinity);
  }

  protected termsOf(action: Action, afterUs: number): EntryTerms {
    return { ...action, subscriber: this.account, wallUs: this.wallUsAfter(afterUs), reason: this.reason };
  }

  protected enter(terms: EntryTerms, dueUs: number, signers?: readonly Peer[]): string {
    return this.add(this.sign(terms, signers), dueUs);
  }

  protected sign(terms: EntryTerms, signers = this.world.operators.everyoneOf(this.cluster)): LedgerDocument {
    return signMoney(this.world.identities, terms.kind, { genesis: this.genesis, ...terms }, signers);
  }

  protected add(document: LedgerDocument, dueUs: number, untilUs = SANCTION_US, nodes = this.nodes): string {
    const name = nameOfDocument(this.world.identities, document);
    this.entries.push({ name, document, dueUs, untilUs, nodes });
    return name;
  }
}

export function isHost({ spec }: Machine): boolean {
  return spec.types.includes('pod-host');
}

export function stores({ disk }: Machine, name: string): boolean {
  return disk.records.has(`ledger/${name}`) && !disk.isRotten(`ledger/${name}`);
}
