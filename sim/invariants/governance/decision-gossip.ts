import type { GovernanceDocument } from '../../../core/governance/documents/documents.ts';
import type { Governance } from '../../../core/governance/state.ts';
import { kindOf } from '../../../core/schema/kinds.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { onceSettled } from '../fault-model/limits.ts';
import { healthyForUs } from '../fault-model/settled.ts';
import { isHonest, acceptsFrom, SECOND_US } from '../support/node-conditions.ts';
import {
  GOVERNANCE_SUBMIT,
  decidingNodes,
  decisionsOf,
  isFollowedBy,
  GOVERNANCE_GOSSIP,
  type Holding,
} from './decision-logs.ts';
import { InternalCheck, type Handled, type Sent } from '../support/invariant.ts';
import { PerBoot } from '../support/per-boot.ts';

/** The anti-entropy message. Nodes exchange a checksum, then document names in both directions. */
const GOVERNANCE_SYNC = kindOf('REPLICATE', 3);
const SUM = 0;
const NAMES = 1;
const MAX_SENT = 32;
/** The deadline for forwarding a new document. */
const PASSED_US = 3 * SECOND_US;

/** A ballot or proposal that the node has received from an operator and must still forward to other nodes. */
interface News {
  readonly signature: string;
  readonly atUs: number;
}

/** The reply due in this step: how many documents it must carry, and whether it must list the node's own document names. */
interface Owed {
  readonly machine: Machine;
  readonly to: number;
  readonly event: number;
  documents: number;
  isNaming: boolean;
}

/** Checks the gossip of governance documents. A ballot that reaches the validators late is not counted (R8.2-2, R8.2-5). */
export class DecisionGossipCheck extends InternalCheck {
  readonly name = 'decision-gossip';
  readonly holds = onceSettled();
  override readonly subject = 'decisions';
  readonly promise =
    'nodes forward governance documents and repair the differences that anti-entropy reveals; across clusters, they compare only regional and council decisions';
  readonly watches = {
    handled: [GOVERNANCE_SYNC, GOVERNANCE_SUBMIT],
    sent: [GOVERNANCE_SYNC, GOVERNANCE_GOSSIP],
    ticks: true,
  } as const;
  /** Maps each checksum to the sender's log head and number of open documents. */
  private readonly sums = new Map<string, string>();
  private readonly news = new PerBoot(() => ({ last: null as News | null }));
  private owed: Owed | null = null;

  override onHandled(world: World, { kind, from, to, body }: Handled<DecisionGossipCheck>): void {
    this.settle(world);
    const other = world.machines[from];
    const machine = world.machines[to];
    if (kind === GOVERNANCE_SUBMIT) {
      // An adversary's invalid document must not replace the document whose forwarding is being checked.
      if ((other?.adversary ?? null) !== null) return;
      const signature = signatureOf(body.documents[0]);
      // A node that knows no other member cannot forward. Anti-entropy spreads the document later.
      if (signature === '' || !knowsOtherMember(machine) || hasSigned(world, machine, signature)) return;
      // A node without a log, e.g. after losing its disk, rejects the document.
      if (world.scopes.every((scope) => decisionsOf(machine, scope) === null)) return;
      const news = this.news.of(machine);
      // A document that was rejected earlier counts as new from now on.
      if ((news.last?.signature ?? signature) === signature) news.last = { signature, atUs: world.nowUs };
      return;
    }
    if (!isHonest(machine) || other?.cluster !== machine.cluster || !acceptsFrom(world, machine, from))
      return;
    const { chain: id, step, sum, entries, names } = body;
    const holding = findHolding(world, machine, id);
    if (holding === null || !isFollowedBy(world, machine, holding.scope)) return;
    const { chain, open } = holding.held.archive;
    const owed = { machine, to: from, event: world.events };
    if (step === SUM) {
      const isOther = (this.sums.get(sum) ?? extentOf(holding.held)) !== extentOf(holding.held);
      if (isOther) this.owed = { ...owed, documents: 0, isNaming: true };
      return;
    }
    const shared = names.filter((name) => open.has(name)).length;
    // During a fork, the other node lists the entries beyond its log that it already has.
    const lacked = chain.names.slice(entries).filter((name) => !names.includes(name));
    const documents = Math.min(MAX_SENT, open.size - shared + lacked.length);
    const lacksSome = names.some((name) => !open.has(name) && !chain.names.includes(name));
    const isNaming = step === NAMES && (lacksSome || entries > chain.names.length);
    this.owed = { ...owed, documents, isNaming };
  }

  override onSent(world: World, { kind, from, to, body }: Sent<DecisionGossipCheck>): void {
    const machine = world.machines[from];
    if (machine === undefined || !isHonest(machine)) return;
    const owed = this.owed?.event === world.events && this.owed.to === to ? this.owed : null;
    if (kind === GOVERNANCE_GOSSIP) {
      const { documents } = body;
      if (owed !== null) owed.documents -= documents.length;
      const news = this.news.of(machine);
      if (news.last !== null && documents.some((one) => signatureOf(one) === news.last!.signature))
        news.last = null;
      return;
    }
    const { chain: id, step, sum } = body;
    if (step !== SUM) {
      if (owed !== null) owed.isNaming = false;
      return;
    }
    const holding = findHolding(world, machine, id);
    if (holding === null) return;
    this.checked++;
    const isAbroad = world.machines[to].cluster !== machine.cluster;
    if (isAbroad && holding.scope.cluster !== null)
      this.violate(world, `${machine.spec.name} sends its own cluster’s decisions to another cluster`);
    const extent = extentOf(holding.held);
    if ((this.sums.get(sum) ?? extent) !== extent)
      this.violate(
        world,
        `${machine.spec.name} has the same checksum for different states of ${holding.scope.name}`,
      );
    this.sums.set(sum, extent);
  }

  private settle(world: World): void {
    if (this.owed === null) return;
    const { machine, to, documents, isNaming } = this.owed;
    this.owed = null;
    this.checked++;
    if (documents > 0 || isNaming)
      this.violate(
        world,
        `${machine.spec.name} does not send ${world.machines[to].spec.name} ${isNaming ? 'its list of governance documents' : 'all missing governance documents'}`,
      );
  }

  override onTick(world: World): void {
    this.settle(world);
    for (const holding of decidingNodes(world)) {
      const { machine, scope } = holding;
      const { nowUs } = world;
      const isAble =
        healthyForUs(world, machine) > 0 && knowsOtherMember(machine) && isFollowedBy(world, machine, scope);
      const news = this.news.of(machine);
      // The node rejected the document, but may accept it later.
      if (news.last !== null && !(isAble && hasSigned(world, machine, news.last.signature))) news.last = null;
      if (news.last !== null && nowUs - news.last.atUs > PASSED_US) {
        this.violate(world, `${machine.spec.name} does not forward a document from an operator`);
        news.last = null;
      }
    }
  }
}

function findHolding(world: World, machine: Machine, chain: string): Holding | null {
  for (const scope of world.scopes) {
    const held = decisionsOf(machine, scope);
    if (held?.archive.chain.id === chain) return { machine, scope, held };
  }
  return null;
}

/** Returns the signature of a ballot or proposal, or '' for other documents. */
function signatureOf(document: GovernanceDocument | undefined): string {
  return (document?.ballot ?? document?.proposal)?.signature ?? '';
}

function hasSigned({ scopes }: World, machine: Machine, signature: string): boolean {
  return scopes.some((scope) =>
    [...(decisionsOf(machine, scope)?.archive.open.values() ?? [])].some(
      (one) => signatureOf(one) === signature,
    ),
  );
}

function extentOf({ archive }: Governance): string {
  return `${archive.chain.head} ${archive.open.size}`;
}

function knowsOtherMember({ node }: Machine): boolean {
  return (node.membership?.table.liveCount ?? 0) > 1;
}
