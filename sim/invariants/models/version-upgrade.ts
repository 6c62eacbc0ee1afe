import type { ActiveVersion } from '../../../core/models/model-state.ts';
import { BEAT, CANARY_WAITING, MODEL_LOADED } from '../../../core/schema/kinds.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { onceSettled } from '../fault-model/limits.ts';
import { healthyForUs } from '../fault-model/settled.ts';
import { parameterRangesOf, SECOND_US } from '../support/node-conditions.ts';
import { InternalCheck, type Handled, type Sent } from '../support/invariant.ts';
import {
  countAhead,
  liveMembersOf,
  findDue,
  isInUseAt,
  isGoodAt,
  isLoadedAt,
  isProvenAt,
  isCompleteAt,
  isWithdrawnAt,
  labelOfVersion,
  REVIEW_US,
  memoryFor,
  modelsOf,
} from './expected-versions.ts';
import { PerBoot, ConditionTimers } from '../support/per-boot.ts';
import { bytesOf, hasRoomFor } from './disk-space.ts';

/** How long a node waits for replies to a canary poll, and when it polls again. */
const POLL_US = 2 * SECOND_US;
const POLL_AGAIN_US = 30 * SECOND_US;
/** Initial backoff after a failed load. It doubles with each failure. */
const REST_US = 2 * SECOND_US;

class UpgradeActivity {
  readonly timers = new ConditionTimers();
  /** Consecutive load failures and the end of the backoff, by version. */
  readonly setbacks = new Map<string, { readonly times: number; readonly untilUs: number }>();
  /** When a canary last reported that it waits for evidence, by version. */
  readonly awaited = new Map<string, number>();
  /** The versions stored at the last tick. `ran` lists those that were running. */
  held: readonly string[] | null = null;
  ran: readonly string[] = [];
  /** The last heartbeat that disagreed with the node's state after its step, by model. */
  readonly outdated = new Map<string, number>();
}

/** Checks upgrades against each node's own catalog, so that the check also holds in a network partition (R7.2-1, R7.2-2). */
export class VersionUpgradeCheck extends InternalCheck {
  readonly name = 'versions-followed';
  readonly holds = onceSettled();
  override readonly subject = 'releases';
  readonly promise =
    'a node fetches, loads, offers and runs the due version as soon as it is its turn and there is room, and drops bad, withdrawn and replaced versions';
  readonly watches = { handled: [CANARY_WAITING, MODEL_LOADED], sent: [BEAT], ticks: true } as const;
  private readonly activity = new PerBoot(() => new UpgradeActivity());

  override onHandled(world: World, { kind, from, to, body }: Handled<VersionUpgradeCheck>): void {
    if (kind === CANARY_WAITING) this.activity.of(world.machines[to]).awaited.set(body.id, world.nowUs);
    if (kind !== MODEL_LOADED || from >= 0) return;
    const { id, error } = body;
    const { setbacks } = this.activity.of(world.machines[to]);
    const times = setbacks.get(id)?.times ?? 0;
    if (error === '') setbacks.delete(id);
    else setbacks.set(id, { times: times + 1, untilUs: world.nowUs + REST_US * 2 ** times + SECOND_US });
  }

  private isResting({ nowUs }: World, machine: Machine, id: string): boolean {
    const untilUs = this.activity.of(machine).setbacks.get(id)?.untilUs ?? 0;
    return nowUs < untilUs;
  }

  override onSent(world: World, { from, n, body }: Sent<VersionUpgradeCheck>): void {
    if (world.library === null) return;
    const machine = world.machines[from];
    const models = modelsOf(machine);
    if (models === null) return;
    const { name, installedModels } = machine.spec;
    const { load } = body;
    for (const [model, { id }] of models.currents) {
      if (installedModels.includes(model)) continue;
      const isOffered = load.installedModels.includes(model);
      const fits =
        id !== '' && world.library.find(id)!.entry.requiredMemoryBytes <= memoryFor(world, machine);
      if (isOffered === fits) continue;
      if (!isOffered && (isWithdrawnAt(world, machine, id) || this.isResting(world, machine, id))) continue;
      // A node may send a heartbeat and then change versions in the same step, so only a second mismatch counts.
      const { outdated } = this.activity.of(machine);
      const isAgain = outdated.get(model) === n - 1;
      outdated.set(model, n);
      if (!isAgain) continue;
      if (isOffered)
        this.violate(
          world,
          `${name} offers ${model} but runs no version of it${id === '' ? '' : ' that fits'}`,
        );
      else this.violate(world, `${name} runs ${labelOfVersion(world, id)} but does not offer it`);
    }
  }

  override onTick(world: World): void {
    if (world.library === null) return;
    for (const machine of world.machines) {
      const models = modelsOf(machine);
      if (models === null || machine.node.compute === null) continue;
      const { name, wantedModels = [] } = machine.spec;
      const activity = this.activity.of(machine);
      this.checkDisk(world, machine, activity);
      const missed = wantedModels.find((model) => !models.currents.has(model));
      if (missed !== undefined)
        this.violate(world, `${name} is configured to have ${missed} but does not track it`);
      const isHealthy = healthyForUs(world, machine) > 0;
      for (const [model, current] of models.currents) {
        this.checked++;
        const error = isHealthy ? this.findError(world, machine, model, current) : '';
        if (activity.timers.lastUs(world, model, error) >= REVIEW_US) this.violate(world, `${name} ${error}`);
        this.checkTurn(world, machine, model, current, isHealthy);
      }
    }
  }

  private checkDisk(world: World, machine: Machine, activity: UpgradeActivity): void {
    const { spec, node } = machine;
    const models = node.models!;
    const held = [...models.held.keys()];
    const before = activity.held ?? held;
    if (held.some((id) => !before.includes(id)) && bytesOf(models, held) > node.config.modelDiskBytes)
      this.violate(world, `${spec.name} fetches a version for which its disk has no room`);
    const runs = [...models.currents.values()].map(({ id }) => id);
    const isKept = (id: string): boolean =>
      isGoodAt(machine, id) === false && isCompleteAt(machine, id) && node.bridge === null;
    const isBeside = (id: string): boolean =>
      [...models.currents.values()].some((one) => one.previous === id);
    const kept = activity.ran.find((id) => !runs.includes(id) && !isBeside(id) && isKept(id));
    if (kept !== undefined)
      this.violate(
        world,
        `${spec.name} has dropped ${labelOfVersion(world, kept)} as bad but keeps it on disk`,
      );
    activity.held = held;
    activity.ran = runs;
  }

  /** Describes a state that must not last more than a few seconds, or returns ''. */
  private findError(world: World, machine: Machine, model: string, current: ActiveVersion): string {
    const { id, previous, isWanted, isTrial } = current;
    const { pull, passing, loads } = machine.node.models!;
    const label = labelOfVersion(world, id);
    if (!isWanted) {
      const isPulled =
        pull !== null && world.library!.find(pull.id)!.model === model && !passing.has(pull.id);
      return id !== '' || isPulled ? `runs or fetches ${model}, which it should have removed` : '';
    }
    if (id === '') return '';
    if (isWithdrawnAt(world, machine, id) || isGoodAt(machine, id) === false)
      return `keeps running ${label}, which is bad or withdrawn`;
    if (!isCompleteAt(machine, id)) return `should run ${label} but does not have it`;
    if (!isTrial && findDue(world, machine, model, id) !== id) return '';
    if (loads.every((load) => load.id !== id))
      return this.isResting(world, machine, id) || !hasMemoryFor(world, machine, current)
        ? ''
        : `does not load ${label}`;
    const isOver = !isTrial && previous !== '' && isLoadedAt(machine, id) && !isInUseAt(machine, previous);
    return isOver ? `runs ${label} but keeps the previous version` : '';
  }

  /** Checks that a node fetches and adopts the due version once it is the canary, or has waited long enough for the canary. */
  private checkTurn(
    world: World,
    machine: Machine,
    model: string,
    current: ActiveVersion,
    isHealthy: boolean,
  ): void {
    const { id, previous, isWanted, isTrial, isOvertaken, pollUntilUs } = current;
    const { timers, setbacks, awaited } = this.activity.of(machine);
    const { pull, registry } = machine.node.models!;
    const due = isHealthy && isWanted && !isTrial ? findDue(world, machine, model, id) : id;
    // A node that was alone polls again when other nodes appear.
    const isAlone = due !== id && liveMembersOf(world, machine, 'compute').length === 0;
    // A node also polls again if its own trial ended because the version failed to load.
    const tries = setbacks.get(due)?.times ?? 0;
    const wish =
      due === id ? '' : `${id} ${due} ${registry.channels.get(model)!.sequence} ${isAlone} ${tries}`;
    const waitedUs = Math.min(
      timers.lastUs(world, `${model} due`, wish),
      world.nowUs - (awaited.get(due) ?? -Infinity) - POLL_AGAIN_US - POLL_US,
    );
    const isFree = id === '' || due === previous || isProvenAt(machine, model, due);
    const { monoUs } = world.stepper.clockOf(machine);
    const isPolling = monoUs < pollUntilUs;
    const waits = Math.min(countAhead(world, machine), Math.max(1, current.ahead.length));
    // `versions-tried` checks that the node does not stop waiting too early.
    const hasWaited = current.pollFor === due && monoUs >= current.waitUntilUs;
    const isPassedOver =
      hasWaited || waitedUs > waits * parameterRangesOf(world)[1].canaryWaitUs + 2 * POLL_US;
    const isTurn = wish !== '' && (isFree || isPassedOver || !(isOvertaken || isPolling));
    const isIdle = isTurn && (isCompleteAt(machine, due) || (pull === null && hasRoomFor(machine, due)));
    const { name } = machine.spec;
    if (timers.lastUs(world, `${model} idle`, isIdle ? wish : '') >= REVIEW_US)
      this.violate(
        world,
        `${name} should run ${labelOfVersion(world, due)} but makes no progress towards it`,
      );
    const poll = wish === '' || isTurn || isAlone || pull?.id === due ? '' : `${wish} ${pollUntilUs}`;
    if (timers.lastUs(world, `${model} poll`, poll) > POLL_AGAIN_US + POLL_US + REVIEW_US)
      this.violate(world, `${name} waits for another node to try ${model} but does not poll it again`);
  }
}

/** Returns true if a version fits in memory next to the versions in use and those of other models. */
function hasMemoryFor(world: World, machine: Machine, { id, previous, isTrial }: ActiveVersion): boolean {
  // A version on trial gets memory first.
  if (!isTrial && [...machine.node.models!.currents.values()].some((other) => other.isTrial)) return false;
  let bytes = world.library!.find(id)!.entry.requiredMemoryBytes;
  for (const load of machine.node.models!.loads)
    if (load.id !== previous || isInUseAt(machine, previous)) bytes += load.memoryBytes;
  return bytes <= memoryFor(world, machine);
}
