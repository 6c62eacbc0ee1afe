import { FIND_HOLDERS, HOLDER, MODEL, MODEL_STATE, REFUSED } from '../../../core/schema/kinds.ts';
import type { Holder, ModelOrder, ModelState } from '../../../core/schema/model-bodies.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { onceSettled } from '../fault-model/limits.ts';
import { healthyForUs } from '../fault-model/settled.ts';
import { SECOND_US } from '../support/node-conditions.ts';
import { InternalCheck, isCovered, type Handled, type Sent } from '../support/invariant.ts';
import {
  CHECK,
  liveMembersOf,
  findDue,
  isCompleteAt,
  REVIEW_US,
  mayRun,
  maySeed,
  memoryFor,
  modelsOf,
  PULL,
  REMOVE,
  UPDATE,
} from './expected-versions.ts';
import { PerBoot, ConditionTimers } from '../support/per-boot.ts';
import { hasRoomFor } from './disk-space.ts';
import { countedSinceUs } from '../fault-model/clock-jumps.ts';

/** How long a node waits for others to confirm that they keep a copy. */
const REMOVAL_US = 3 * SECOND_US;
const MOST_WAITING = 16;

/** An order that has not been answered. */
interface OpenOrder extends ModelOrder {
  readonly key: string;
  readonly atUs: number;
  readonly event: number;
  /** The running version and the publisher's pointer sequence when the order arrived. */
  readonly id: string;
  readonly sequence: number;
  /** For a removal: regions that must keep a copy, but where no node has confirmed one. `unasked`: the nodes not yet asked. */
  unsure: readonly string[];
  unasked: readonly number[];
}

class OrderActivity {
  open: OpenOrder[] = [];
  readonly timers = new ConditionTimers();
  /** Until when the node has promised to keep each version. */
  readonly promised = new Map<string, number>();
  /** Whether each model should be present, according to the last completed order. */
  readonly wanted = new Map<string, boolean>();
}

/** Checks that nodes carry out operators' orders to pull, update and remove models (R7.2-1). */
export class ModelOperatorOrdersCheck extends InternalCheck {
  readonly name = 'model-orders-kept';
  readonly holds = onceSettled();
  override readonly subject = 'releases';
  readonly promise =
    'a node carries out and confirms model orders, rejects them only with cause, and removes a copy only once another node in each promised region keeps one';
  readonly watches = {
    handled: [MODEL, HOLDER, FIND_HOLDERS],
    sent: [MODEL_STATE, REFUSED, HOLDER, FIND_HOLDERS],
    ticks: true,
  } as const;
  private readonly ordered = new PerBoot(() => new OrderActivity());
  /** The last event in which a node was asked to keep a copy. */
  private askedIn = -1;

  override onHandled(
    world: World,
    { kind, to, origin, originBoot, n, body }: Handled<ModelOperatorOrdersCheck>,
  ): void {
    const machine = world.machines[to];
    const models = modelsOf(machine);
    if (models === null) return;
    const { open } = this.ordered.of(machine);
    if (kind === FIND_HOLDERS) {
      if (body.isToKeep) this.askedIn = world.events;
    } else if (kind === HOLDER) {
      const { id, keeps, region } = body;
      for (const one of keeps && originBoot === machine.node.bootCount ? open : [])
        if (one.id === id) one.unsure = one.unsure.filter((promised) => !isCovered(region, [promised]));
    } else {
      const { order, model } = body;
      const current = models.currents.get(model);
      // A node that runs no version may still store a version for its region. A removal then applies to the stored
      // version.
      const id = current?.id || (order === REMOVE ? (current?.previous ?? '') : '');
      const sequence = models.registry.channels.get(model)?.sequence ?? 0;
      const keptIn = order === REMOVE ? (world.library!.find(id)?.entry.keptIn ?? []) : [];
      const unsure = keptIn.filter((one) => isCovered(machine.node.config.manifest.region, [one]));
      const unasked =
        unsure.length === 0 ? [] : liveMembersOf(world, machine, 'compute').map(({ peer }) => peer);
      const when = { key: `${origin} ${n}`, atUs: world.nowUs, event: world.events };
      open.push({ order, model, ...when, id, sequence, unsure, unasked });
    }
  }

  override onSent(world: World, { kind, from, to, origin, n, body }: Sent<ModelOperatorOrdersCheck>): void {
    if (world.library === null) return;
    const machine = world.machines[from];
    if (modelsOf(machine) === null) return;
    const ordered = this.ordered.of(machine);
    if (kind === HOLDER) {
      this.checkPromise(world, machine, ordered, body);
      return;
    }
    if (ordered.open.length === 0) return;
    if (kind === FIND_HOLDERS) {
      for (const one of body.isToKeep ? ordered.open : [])
        one.unasked = one.unasked.filter((peer) => peer !== to);
      return;
    }
    // A duplicate order may be rejected while the original is pending.
    const same = ordered.open.filter(({ key }) => key === `${origin} ${n}`);
    const order = same.find(({ event }) => event === world.events) ?? same.at(0);
    if (order === undefined) return;
    ordered.open = ordered.open.filter((one) => one !== order);
    this.checked++;
    const error =
      kind === REFUSED
        ? findWrongRejection(world, machine, ordered, order)
        : findWrongConfirmation(machine, order, body);
    if (error !== null) this.violate(world, `${machine.spec.name} ${error}`);
    if (kind === MODEL_STATE && order.order !== CHECK)
      ordered.wanted.set(order.model, order.order !== REMOVE);
    // A model stays wanted even if its download failed.
    else if (kind === REFUSED && order.event !== world.events) ordered.wanted.delete(order.model);
  }

  /** Two nodes that are both about to remove their copies must not rely on each other. */
  private checkPromise(
    world: World,
    machine: Machine,
    ordered: OrderActivity,
    { id, keeps, isWhole }: Holder,
  ): void {
    if (this.askedIn !== world.events) return;
    this.checked++;
    const isRemoving = ordered.open.some((one) => one.order === REMOVE && one.id === id);
    const { name } = machine.spec;
    if (keeps) ordered.promised.set(id, world.nowUs + machine.node.config.parameters.keepCopyUs * 1.01);
    if (keeps && (isRemoving || !isWhole))
      this.violate(world, `${name} promises to keep a copy that it lacks or is about to remove`);
    if (!keeps && !isRemoving && isCompleteAt(machine, id) && maySeed(world, machine))
      this.violate(world, `${name} has a copy but does not promise to keep it`);
  }

  override onTick(world: World): void {
    if (world.library === null) return;
    for (const machine of world.machines) {
      const models = modelsOf(machine);
      if (models === null) continue;
      const { open, timers, wanted } = this.ordered.of(machine);
      const { name } = machine.spec;
      for (const one of open) {
        const error = healthyForUs(world, machine) > 0 ? findUnanswered(world, machine, one) : '';
        if (timers.lastUs(world, one.key, error) >= REVIEW_US) this.violate(world, `${name} ${error}`);
      }
      for (const [model, isWanted] of wanted) {
        const isChanging = open.some((one) => one.model === model);
        if (isChanging) wanted.delete(model);
        else if ((models.currents.get(model)?.isWanted ?? false) !== isWanted)
          this.violate(world, `${name} has forgotten its order for ${model}`);
      }
    }
  }
}

function findWrongConfirmation(
  machine: Machine,
  order: OpenOrder,
  { installed, latest }: ModelState,
): string | null {
  const { currents, registry, passing, held } = machine.node.models!;
  const { model, unsure, id } = order;
  const current = currents.get(model);
  const pointed = registry.channels.get(model)?.id ?? '';
  if (
    (installed?.id ?? '') !== (current?.id ?? '') ||
    (latest?.id ?? '') !== (registry.entries.has(pointed) ? pointed : '')
  )
    return `misreports the running or latest version of ${model}`;
  if (order.order === UPDATE && current?.isTrial === true)
    return `confirms the update of ${model} during its trial`;
  if (order.order !== REMOVE) return null;
  if (unsure.length > 0)
    return `removes ${model} although no node in ${unsure.join(', ')} has confirmed a copy`;
  return held.has(id) && !passing.has(id) ? `confirms the removal of ${model} but keeps a copy` : null;
}

/** Explains why the order should not have been rejected, or returns null. */
function findWrongRejection(
  world: World,
  machine: Machine,
  ordered: OrderActivity,
  order: OpenOrder,
): string | null {
  const { node } = machine;
  const { model, id, unsure, unasked } = order;
  const isAtOnce = order.event === world.events;
  if (order.order === REMOVE) {
    const isBusy =
      ordered.open.some((one) => one.order === REMOVE) || world.nowUs < (ordered.promised.get(id) ?? 0);
    const hasWaited =
      unsure.length > 0 &&
      unasked.length === 0 &&
      countedSinceUs(world, machine, order.atUs) >= REMOVAL_US * 0.99;
    const isOvertaken = ordered.open.some((one) => one.model === model && one.event === world.events);
    return (isAtOnce ? isBusy : hasWaited || isOvertaken) ? null : `refuses to remove ${model} without cause`;
  }
  const { currents, registry } = node.models!;
  const current = currents.get(model);
  const entry = registry.entries.get(registry.channels.get(model)?.id ?? '');
  const isAble =
    order.order === CHECK ||
    (node.compute !== null &&
      entry !== undefined &&
      isCovered(node.config.manifest.region, entry.regions) &&
      entry.requiredMemoryBytes <= memoryFor(world, machine) &&
      entry.sizeBytes <= node.config.modelDiskBytes &&
      ordered.open.length < MOST_WAITING &&
      (isAtOnce || current?.isWanted === true) &&
      !isHopeless(world, machine, order) &&
      (isAtOnce || hasRoomFor(machine, findDue(world, machine, model, current?.id ?? ''))));
  return isAble ? `rejects an order for ${model} without cause` : null;
}

/** Returns true if no version can satisfy the order. */
function isHopeless(world: World, machine: Machine, { order, model }: OpenOrder): boolean {
  const { currents, registry } = machine.node.models!;
  if (order === UPDATE && !mayRun(world, machine, registry.channels.get(model)?.id ?? '')) return true;
  return findDue(world, machine, model, currents.get(model)?.id ?? '') === '';
}

/** Explains why the order should have been answered by now, or returns ''. */
function findUnanswered(world: World, machine: Machine, open: OpenOrder): string {
  const { order, model, atUs } = open;
  const { currents, registry } = machine.node.models!;
  const {
    id = '',
    isTrial = false,
    isWanted = false,
    isOvertaken = false,
    pollFor = '',
  } = currents.get(model) ?? {};
  const pointed = registry.channels.get(model)?.id;
  const isDone =
    order === REMOVE
      ? world.nowUs - atUs > REMOVAL_US
      : order === CHECK || !isWanted || (id !== '' && (order === PULL || (id === pointed && !isTrial)));
  if (isDone || (order !== REMOVE && isHopeless(world, machine, open)))
    return `does not answer an order about ${model}`;
  const isWaiting =
    isOvertaken && pollFor === pointed && open.sequence === registry.channels.get(model)?.sequence;
  return order === UPDATE && isWaiting && !isTrial
    ? `is told to update ${model} but waits for another node to try it`
    : '';
}
