import {
  CANARY,
  FIND_CANARY,
  FIND_HOLDERS,
  HOLDER,
  INFER,
  INFERRED,
  MODEL,
  MODEL_LOADED,
  SIGN,
  STORE,
  TRIAL_PROMPT,
  type Infer,
  type Store,
} from '../../../core/schema/kinds.ts';
import type { Canary } from '../../../core/schema/model-bodies.ts';
import type { CurrentRecord } from '../../../core/schema/model-record.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { onceSettled } from '../fault-model/limits.ts';
import { healthyForUs } from '../fault-model/settled.ts';
import { isDraining, parameterRangesOf, SECOND_US } from '../support/node-conditions.ts';
import { InternalCheck, isCovered, type Handled, type Sent } from '../support/invariant.ts';
import {
  liveMembersOf,
  findDue,
  isGoodAt,
  isLoadedAt,
  isProvenAt,
  isCompleteAt,
  isWithdrawnAt,
  labelOfVersion,
  REVIEW_US,
  mayRun,
  memoryFor,
  modelsOf,
  UPDATE,
} from './expected-versions.ts';
import { PerBoot, ConditionTimers } from '../support/per-boot.ts';
import { bytesOf, hasRoomFor } from './disk-space.ts';
import { Trials } from './canary-trials.ts';
import { countedSinceUs, timerUs } from '../fault-model/clock-jumps.ts';

/** A node that waits for a canary polls again within this time. It waits `ANSWERS_US` for the replies. */
const AGAIN_US = 40 * SECOND_US;
const ANSWERS_US = 1.9 * SECOND_US;

/** A node's poll to find out which other nodes would try a version first. */
interface Poll {
  /** The times of the first and the latest poll. */
  readonly atUs: number;
  readonly lastUs: number;
  /** Nodes that answered the latest poll and rank ahead of this one. */
  readonly ahead: Set<number>;
}

/** The versions of one model on a node. */
interface Versions extends Omit<CurrentRecord, 'name'> {
  /** The node has since deleted `previous`. A copy that it downloads again, e.g. to relay it, is not a rollback version. */
  readonly isPreviousDeleted?: boolean;
}

/** A node's rollout activity since it started. */
class RolloutActivity {
  /** Keyed by the version to be tried. */
  readonly polls = new Map<string, Poll>();
  /** Until when other nodes rely on this node's copy, by version. */
  readonly promised = new Map<string, number>();
  /** Models that an operator told the node to update. The node may start their trials without asking other nodes first. */
  readonly ordered = new Set<string>();
  /** Versions for which the node has searched for holders. */
  readonly sought = new Set<string>();
  /** The version last seen running, by model. */
  readonly currents = new Map<string, Versions>();
  /** Trial verdicts that the node must publish, by version. */
  readonly verdicts = new Map<string, boolean>();
  /** Versions whose latest load failed. */
  readonly failedLoads = new Set<string>();
  readonly trials = new Trials();
  readonly timers = new ConditionTimers();
}

/** Checks rollouts against the nodes' messages and disk writes (R7.2-1, R7.2-2). */
export class CanaryRolloutCheck extends InternalCheck {
  readonly name = 'versions-tried';
  readonly holds = onceSettled();
  override readonly subject = 'releases';
  readonly promise =
    'one node tries a new model version first and promptly publishes its verdict; nodes adopt only due versions, keep good ones, and keep copies that others rely on';
  readonly watches = {
    handled: [CANARY, INFERRED, MODEL, MODEL_LOADED],
    sent: [CANARY, FIND_CANARY, FIND_HOLDERS, HOLDER, INFER, SIGN, STORE],
    ticks: true,
  } as const;
  private readonly activity = new PerBoot(() => new RolloutActivity());

  override onHandled(
    world: World,
    { kind, from, to, originBoot, n, body }: Handled<CanaryRolloutCheck>,
  ): void {
    const machine = world.machines[to];
    if (modelsOf(machine) === null) return;
    const { trials, ordered, polls, failedLoads } = this.activity.of(machine);
    if (kind === MODEL) {
      const { order, model } = body;
      if (order === UPDATE) ordered.add(model);
    } else if (kind === CANARY) {
      const { id, isWilling } = body;
      if (isWilling && world.identities.rank(from) < world.identities.rank(to))
        polls.get(id)?.ahead.add(from);
    } else if (from < 0 && originBoot === machine.node.bootCount) {
      // Only replies from the node's own devices (negative peer numbers) in the current boot count.

      if (kind === INFERRED) trials.countJob(machine, n, body);
      else if (body.error === '') failedLoads.delete(body.id);
      else if (!body.isUnread) {
        failedLoads.add(body.id);
        trials.unloadable.add(body.id);
      }
    }
  }

  override onSent(world: World, { kind, from, n, body }: Sent<CanaryRolloutCheck>): void {
    const machine = world.machines[from];
    const models = modelsOf(machine);
    if (models === null) return;
    const activity = this.activity.of(machine);
    const { nowUs } = world;
    if (kind === STORE) this.checkStore(world, machine, activity, body);
    else if (kind === INFER) this.checkRun(world, machine, activity, body);
    else if (kind === SIGN) {
      if (models.signing?.n === n) this.checkVerdict(world, machine, activity, models.signing.terms);
    } else if (kind === HOLDER) {
      const { id, keeps } = body;
      if (keeps) activity.promised.set(id, nowUs + machine.node.config.parameters.keepCopyUs * 0.99);
    } else if (kind === CANARY) this.checkCanaryReply(world, machine, body);
    else if (kind === FIND_HOLDERS) {
      const { id, isToPass } = body;
      if (isToPass) activity.sought.add(id);
    } else {
      const { id } = body;
      const before = activity.polls.get(id);
      if (before?.lastUs === nowUs) return;
      const isAgain = before !== undefined && nowUs - before.lastUs < AGAIN_US;
      activity.polls.set(id, { atUs: isAgain ? before.atUs : nowUs, lastUs: nowUs, ahead: new Set() });
    }
  }

  /** Checks a node's reply to a canary poll. A false yes makes other nodes wait needlessly, and a false no causes two canaries. */
  private checkCanaryReply(world: World, machine: Machine, { model, id, isWilling }: Canary): void {
    const { currents, registry, signing } = machine.node.models!;
    const { id: running = '', isTrial = false } = currents.get(model) ?? {};
    const entry = registry.entries.get(id);
    const judge = signing?.terms.id === id ? machine.node.self : registry.verdicts.get(id)?.judge;
    const isUnfit =
      entry !== undefined &&
      (entry.requiredMemoryBytes > memoryFor(world, machine) ||
        !isCovered(machine.spec.region, entry.regions));
    const isCandidate = running === id ? isTrial : !isUnfit;
    const willNever = running === '' || (judge === undefined ? !isCandidate : judge !== machine.node.self);
    const isFalse = isWilling ? willNever : !willNever && (entry === undefined || hasRoomFor(machine, id));
    this.checked++;
    if (isFalse)
      this.violate(
        world,
        `${machine.spec.name} falsely claims that it would ${isWilling ? '' : 'not '}try ${labelOfVersion(world, id)}`,
      );
  }

  /** The previous version serves while the new one is loading. */
  private checkRun(
    world: World,
    machine: Machine,
    { currents }: RolloutActivity,
    { model, version }: Infer,
  ): void {
    const current = currents.get(model);
    if (version === '' || current === undefined) return;
    this.checked++;
    if (version !== current.id && (version !== current.previous || isLoadedAt(machine, current.id)))
      this.violate(
        world,
        `${machine.spec.name} answers with ${labelOfVersion(world, version)}, which it has dropped`,
      );
  }

  private checkVerdict(
    world: World,
    machine: Machine,
    { currents, trials, verdicts }: RolloutActivity,
    { id, isGood }: { readonly id: string; readonly isGood: boolean },
  ): void {
    this.checked++;
    verdicts.set(id, isGood);
    const current = currents.get(world.library!.find(id)!.model);
    const flaw =
      current?.id === id ? trials.findFlaw(timerUs(world, machine), machine, current, isGood) : null;
    if (flaw !== null)
      this.violate(
        world,
        `${machine.spec.name} marks ${labelOfVersion(world, id)} as ${isGood ? 'good' : 'bad'} ${flaw}`,
      );
  }

  private checkStore(world: World, machine: Machine, activity: RolloutActivity, { writes }: Store): void {
    for (const { key, record } of writes) {
      if (record === null)
        for (const [name, versions] of activity.currents)
          if (key === `model/held/${versions.previous}/0`)
            activity.currents.set(name, { ...versions, isPreviousDeleted: true });
      const { verdict = null, current = null } = record?.model ?? {};
      if (verdict !== null && verdict.isGood && isKnownBad(machine, verdict.id))
        this.violate(world, `${machine.spec.name} records a version as good that was found bad`);
      if (current === null) continue;
      const before = activity.currents.get(current.name);
      activity.currents.set(current.name, current);
      this.checked++;
      if (before === undefined) continue;
      const isForward =
        current.id !== '' && current.id !== before.id && (current.previous !== '' || before.id === '');
      if (isForward) activity.trials.begin(timerUs(world, machine), current.id);
      const error = isForward
        ? findWrongAdoption(world, machine, activity, before.previous, current)
        : findWrongDrop(world, machine, activity, before, current);
      if (error !== null) this.violate(world, `${machine.spec.name} ${error}`);
    }
  }

  override onTick(world: World): void {
    if (world.library === null) return;
    for (const machine of world.machines) {
      const models = modelsOf(machine);
      if (models === null) continue;
      const activity = this.activity.of(machine);
      // A node that knows no other compute nodes cannot search for holders, so starting a download counts as its
      // search.
      if (models.pull !== null && liveMembersOf(world, machine, 'compute').length === 0)
        activity.sought.add(models.pull.id);
      const isHealthy = healthyForUs(world, machine) > 0;
      for (const [name, { id, previous, isTrial, isWanted }] of models.currents) {
        activity.currents.set(name, { id, previous, isTrial, isWanted });
        const error = isHealthy ? findDelay(world, machine, activity, name) : '';
        if (activity.timers.lastUs(world, name, error) >= REVIEW_US)
          this.violate(world, `${machine.spec.name} ${error}`);
      }
      for (const [id, isGood] of models.signing === null ? activity.verdicts : []) {
        const known = isGoodAt(machine, id);
        if (known === undefined || (known && !isGood))
          this.violate(
            world,
            `${machine.spec.name} has tried ${labelOfVersion(world, id)} but forgets its verdict`,
          );
        activity.verdicts.delete(id);
      }
    }
  }
}

function isKnownBad({ disk }: Machine, id: string): boolean {
  const key = `model/verdict/${id}`;
  return !disk.isRotten(key) && disk.records.get(key)?.model?.verdict?.isGood === false;
}

/** Explains why a node must not adopt a version in this way, or returns null. `kept` is its former fallback version. */
function findWrongAdoption(
  world: World,
  machine: Machine,
  { polls, ordered, sought }: RolloutActivity,
  kept: string,
  { name, id, previous, isTrial }: CurrentRecord,
): string | null {
  const label = labelOfVersion(world, id);
  const due = findDue(world, machine, name, previous);
  const isAlone = liveMembersOf(world, machine, 'compute').length === 0;
  // A node that runs no version and finds no holder of the previous version may install the untried version.
  const isLastResort =
    previous === '' &&
    (isAlone || sought.has(due)) &&
    id === machine.node.models!.registry.channels.get(name)?.id;
  if (!mayRun(world, machine, id) || (id !== due && !isLastResort))
    return `adopts ${label}, which is not due`;
  const isProven = previous === '' || isProvenAt(machine, name, id);
  if (isTrial && isProven) return `tries ${label}, which needs no trial`;
  if (!isTrial)
    return isProven || id === kept ? null : `adopts ${label} permanently although no node has tried it`;
  if (isAlone || ordered.has(name)) return null;
  const poll = polls.get(id);
  if (poll === undefined || countedSinceUs(world, machine, poll.atUs) < ANSWERS_US)
    return `tries ${label} without polling for another canary`;
  const isEarly =
    countedSinceUs(world, machine, poll.atUs) < poll.ahead.size * parameterRangesOf(world)[0].canaryWaitUs;
  return isEarly ? `tries ${label} although another node should go first` : null;
}

/** Explains why a node must not drop a version or end its trial, or returns null. */
function findWrongDrop(
  world: World,
  machine: Machine,
  { promised, verdicts, failedLoads }: RolloutActivity,
  before: Versions,
  { name, id, isTrial, isWanted }: CurrentRecord,
): string | null {
  if (before.id === '') return null;
  if (!isWanted)
    return world.nowUs < (promised.get(before.id) ?? 0)
      ? `removes a copy of ${name} that another node relies on`
      : null;
  const label = labelOfVersion(world, before.id);
  if (id === before.id)
    return before.isTrial && !isTrial && verdicts.get(id) !== true
      ? `ends the trial of ${label} without a verdict`
      : null;
  const isBad = verdicts.get(before.id) === false || isGoodAt(machine, before.id) === false;
  const givesWay =
    failedLoads.has(before.id) && id === before.previous && isInTheWay(world, machine, name, before.id);
  if (!isBad && !givesWay && !isWithdrawnAt(world, machine, before.id))
    return machine.disk.hasRotten ? null : `drops ${label}, which is neither bad nor withdrawn`;
  if (id !== '')
    return mayRun(world, machine, id)
      ? null
      : `rolls back to ${labelOfVersion(world, id)}, which it must not run`;
  const hasWayBack =
    before.isPreviousDeleted !== true &&
    isCompleteAt(machine, before.previous) &&
    mayRun(world, machine, before.previous);
  return hasWayBack ? `drops ${label} without rolling back to the previous version` : null;
}

/** Returns true if another version is due, and the disk cannot store it beside `id` and the node's other versions. */
function isInTheWay(world: World, machine: Machine, name: string, id: string): boolean {
  const { models, config } = machine.node;
  const due = findDue(world, machine, name, id);
  return (
    due !== id && bytesOf(models!, [...new Set([...models!.held.keys(), id, due])]) > config.modelDiskBytes
  );
}

/** Describes what a node is needlessly delaying, or returns ''. */
function findDelay(
  world: World,
  machine: Machine,
  { trials, polls, timers }: RolloutActivity,
  name: string,
): string {
  const current = machine.node.models!.currents.get(name)!;
  const { id, isTrial, isOvertaken, pollFor } = current;
  const isRunning = isTrial && isLoadedAt(machine, id);
  const triedUs = timers.lastUs(world, `${name} tried`, isRunning ? id : '');
  // After the trial period, the verdict may wait only for a trial job, or for a slot in which to run one.
  const { jobs } = machine.node.compute!;
  const mayWait =
    jobs.length >= machine.spec.slots ||
    jobs.some(({ want }) => want.prompt.hash === TRIAL_PROMPT.hash) ||
    isDraining(machine.node) ||
    (isRunning && !mayRun(world, machine, id));
  if (
    isRunning &&
    ((triedUs > machine.node.config.parameters.trialUs && !mayWait) || trials.isClear(machine, current))
  )
    return `does not publish its verdict on ${labelOfVersion(world, id)}`;
  const isWaiting =
    !isTrial && isOvertaken && pollFor !== id && pollFor === findDue(world, machine, name, id);
  return isWaiting && polls.get(pollFor)?.ahead.size === 0
    ? `waits for another node to try ${name}, but none ranks ahead of it`
    : '';
}
