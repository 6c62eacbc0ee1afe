import type { Envelope } from '../../../core/kernel/envelope.ts';
import type { Registry } from '../../../core/models/model-state.ts';
import { MODEL_NEWS, MODEL_ROUND } from '../../../core/schema/kinds.ts';
import type { ModelNews, ModelRound } from '../../../core/schema/model-bodies.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import {
  healthyForUs,
  LATE_US,
  acceptsFrom,
  ownPeerOf,
  parameterRangesOf,
} from '../support/node-conditions.ts';
import { InternalCheck } from '../support/invariant.ts';
import { bordersOf, isExportedBy } from '../federation/session-terms.ts';
import { liveMembersOf, modelsOf } from './expected-versions.ts';
import { PerBoot } from '../support/per-boot.ts';

const KEEPERS = ['compute', 'bridge', 'gateway'];
const ANYBODY = -1;

/** Signatures of the documents that a node must send in the current step. */
interface Owed {
  readonly machine: Machine;
  readonly life: number;
  readonly to: number;
  readonly why: string;
  signatures: readonly string[];
}

/** Checks the gossip of model catalogs, because a withdrawal has no effect on a node that it does not reach (R7.1-1, R7.2-2). */
export class CatalogGossipCheck extends InternalCheck {
  readonly name = 'models-told';
  override readonly subject = 'releases';
  readonly promise =
    'nodes gossip model catalog updates and repair differences by regular anti-entropy, and bridges share exactly the exported models with other clusters';
  readonly watches = {
    handled: [MODEL_ROUND, MODEL_NEWS],
    sent: [MODEL_ROUND, MODEL_NEWS],
    ticks: true,
  } as const;
  /** Maps each checksum to the documents that its sender had. */
  private readonly sums = new Map<string, string>();
  /** When each node last started an anti-entropy round, or had no partner for one. */
  private readonly rounds = new PerBoot(() => ({ atUs: Infinity }));
  private owed: Owed[] = [];
  /** The bridge that has started a round in the current step. */
  private comparing: { readonly machine: Machine; readonly event: number } | null = null;

  override onHandled(world: World, { kind, from, to, body }: Envelope): void {
    this.settle(world);
    const machine = world.machines[to];
    const models = modelsOf(machine);
    if (models === null || (world.machines[from]?.adversary ?? null) !== null) return;
    if (machine.node.membership === null) return;
    const own = signaturesOf(models.registry);
    const owe = (whom: number, why: string, signatures: readonly string[]): void =>
      void this.owed.push({ machine, life: machine.lives, to: whom, why, signatures });
    if (kind === MODEL_ROUND) {
      const isOther = this.sums.get((body as ModelRound).sum) !== own.join();
      if (isOther && acceptsFrom(world, machine, from)) owe(from, 'a node with a different catalog', own);
      return;
    }
    const told = signaturesIn(body as ModelNews);
    const isAsked = (body as ModelNews).asks && acceptsFrom(world, machine, from);
    if (isAsked) owe(from, 'a node that asked for it', without(own, told));
    if (hasFellows(world, machine)) owe(ANYBODY, 'any node after an update', without(told, own));
  }

  override onSent(world: World, { kind, from, to, body }: Envelope): void {
    const machine = world.machines[from];
    const models = modelsOf(machine);
    if (models === null) return;
    if (kind === MODEL_ROUND) {
      this.checkSum(world, machine, models.registry, (body as ModelRound).sum);
      return;
    }
    const news = body as ModelNews;
    const told = signaturesIn(news);
    const isAbroad = world.machines[to] !== undefined && world.machines[to].cluster !== machine.cluster;
    if (isAbroad) this.checkBorder(world, machine, to, news);
    for (const owed of this.owed) {
      if (owed.machine !== machine || (owed.to === ANYBODY ? isAbroad : owed.to !== to)) continue;
      owed.signatures = without(owed.signatures, told);
    }
    if (isAbroad) this.comparing = null;
  }

  private checkSum(world: World, machine: Machine, registry: Registry, sum: string): void {
    this.settle(world);
    this.checked++;
    this.rounds.of(machine).atUs = world.nowUs;
    const known = signaturesOf(registry).join();
    if ((this.sums.get(sum) ?? known) !== known)
      this.violate(world, `${machine.spec.name} has the same checksum for different model catalogs`);
    this.sums.set(sum, known);
    // A bridge picks one reachable peer at random, so a message is required only if the bridge has news for every peer.
    const heard = bordersOf(world, machine).filter(({ isHeard }) => isHeard);
    const names = [...registry.channels.keys()];
    const isDue = heard.every(
      ({ own }) => registry.withdrawals.size > 0 || names.some((one) => isExportedBy(own, one)),
    );
    if (heard.length > 0 && isDue) this.comparing = { machine, event: world.events };
  }

  /** Verdicts and unexported models must stay within the cluster (R5.2-4). */
  private checkBorder(world: World, machine: Machine, to: number, news: ModelNews): void {
    const peer = ownPeerOf(world, machine, to);
    const border = bordersOf(world, machine).find(({ session }) => session.peer === peer);
    if (border === undefined) return;
    this.checked++;
    const isExported = ({ name }: { readonly name: string }): boolean => isExportedBy(border.own, name);
    const { name } = machine.spec;
    if (news.verdicts.length > 0 || !news.entries.every(isExported) || !news.channels.every(isExported))
      this.violate(world, `${name} sends ${border.other.cluster} catalog data that is not exported`);
    if (this.comparing?.event !== world.events) return;
    const { entries, channels, withdrawals } = machine.node.models!.registry;
    const due = [...entries.values(), ...channels.values()].filter(isExported).length + withdrawals.size;
    if (signaturesIn(news).length < due)
      this.violate(world, `${name} does not send ${border.other.cluster} all its exported models`);
  }

  /** Reports messages that earlier steps should have sent. */
  private settle(world: World): void {
    if (this.comparing !== null && this.comparing.event !== world.events) {
      this.violate(
        world,
        `${this.comparing.machine.spec.name} sends its exported models to no other cluster`,
      );
      this.comparing = null;
    }
    if (this.owed.length === 0) return;
    for (const { machine, life, to, why, signatures } of this.owed) {
      // The node's admission, or those of all other members, may have expired in that step.
      if (to === ANYBODY && signatures.length > 0 && !hasFellows(world, machine)) continue;
      const isThere = machine.lives === life && machine.node.membership !== null;
      const models = isThere && signatures.length > 0 ? modelsOf(machine) : null;
      this.checked++;
      // Documents that the node rejected or evicted need not be forwarded.
      if (models !== null && signaturesOf(models.registry).some((one) => signatures.includes(one)))
        this.violate(world, `${machine.spec.name} does not send its model catalog to ${why}`);
    }
    this.owed = [];
  }

  override onTick(world: World): void {
    if (world.library === null) return;
    this.settle(world);
    const mostUs = parameterRangesOf(world)[1].modelRoundUs + LATE_US;
    for (const machine of world.machines) {
      if (modelsOf(machine) === null) continue;
      const round = this.rounds.of(machine);
      const isAble = healthyForUs(world, machine) > 0 && hasFellows(world, machine);
      if (!isAble || round.atUs > world.nowUs) round.atUs = world.nowUs;
      if (world.nowUs - round.atUs > 2 * mostUs)
        this.violate(world, `${machine.spec.name} has stopped anti-entropy for its model catalog`);
    }
  }
}

function hasFellows(world: World, machine: Machine): boolean {
  return KEEPERS.some((type) => liveMembersOf(world, machine, type).length > 0);
}

function without(all: readonly string[], others: readonly string[]): string[] {
  return all.filter((one) => !others.includes(one));
}

function signaturesIn({ entries, channels, withdrawals, verdicts }: ModelNews): string[] {
  return [...entries, ...channels, ...withdrawals, ...verdicts].map(({ signature }) => signature);
}

function signaturesOf({ entries, channels, withdrawals, verdicts }: Registry): string[] {
  return [...entries.values(), ...channels.values(), ...withdrawals.values(), ...verdicts.values()]
    .map(({ signature }) => signature)
    .sort((left, right) => (left < right ? -1 : 1));
}
