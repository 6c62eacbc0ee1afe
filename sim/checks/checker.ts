import { isSentToClosedNode } from './closed-nodes.ts';
import type { Envelope } from '../../core/kernel/envelope.ts';
import * as kinds from '../../core/schema/kinds.ts';
import { NOISE_BOOT } from '../adversaries/behaviour.ts';
import { Testers } from '../people/operators/testers.ts';
import { KINDS } from '../../core/node/protocol.ts';
import { AGENT_STATES } from '../../core/schema/agent-plan.ts';
import { ERROR_CODES, OK } from '../../core/schema/outcomes.ts';
import { DetectorAccuracy } from './detector-accuracy.ts';
import { countProgressSecond, type ProgressSeconds } from './progress-coverage.ts';
import { describeUncounted } from './proposals.ts';
import type { Mark } from '../../core/kernel/marks.ts';
import { Coverage } from './coverage.ts';
import { witnessesOfDecisions } from './decisions.ts';
import { witnessesOfMoney } from './money.ts';
import { witnessesOfConsent } from '../people/consent/consent-intentions.ts';
import { RecoveryWatch } from './recovery-watch.ts';
import { selectInvariants, dispatchOf, type Dispatch, type ActiveInvariants } from './dispatch.ts';
import { GoalWatch } from './goals.ts';
import { createInvariants } from '../invariants/all.ts';
import { AssertedInvariant } from '../invariants/asserted.ts';
import type { Violation, Invariant, Tier } from '../invariants/support/invariant.ts';
import { FinalAuditCheck } from '../invariants/runtime/final-audit.ts';
import { Lineage } from './lineage.ts';
import { UsageTotalsCheck } from './usage-totals.ts';
import { RestartConsistency } from './restart-determinism.ts';
import type { Machine } from '../world/machine.ts';
import { ACTUAL_STATES } from '../scenario/expect/resolved-expectations.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';
import { describeWait } from './waits.ts';
import { findServiceLevelGaps, findServiceLevelMisses, successRatePpm } from './service-levels.ts';
import type { WorldEvent } from '../base/world-events.ts';
import type { Watcher, World } from '../world/world.ts';
import { isSuspended } from './suspensions.ts';
import { createExtensionInvariants } from './extension-invariants.ts';
import { SettlementCompletenessCheck } from '../invariants/economy/settlement/completeness.ts';
import { CrossingLog } from './crossing-log.ts';
import { DiskTraffic } from './disk-traffic.ts';
import { hostViews } from '../invariants/support/host-views.ts';
import { describeLowSuccess } from '../base/success-rates.ts';

/**
 * The result of a run:
 *
 * - `pass`: every check succeeded.
 * - `violated`: an invariant or expectation failed.
 * - `stalled`: a request, goal or recovery did not finish in time.
 * - `unknown`: the run stopped before the scenario's end, its figures are invalid, or it lost something beyond the fault model.
 * - `vacuous`: something that the scenario must exercise never happened.
 * - `nondeterministic`: two runs with the same seed differed.
 */
export type Verdict = 'pass' | 'violated' | 'stalled' | 'unknown' | 'vacuous' | 'nondeterministic';

/** The process exit code for each verdict. */
export const EXIT_CODES: Readonly<Record<Verdict, number>> = {
  pass: 0,
  violated: 1,
  unknown: 2,
  stalled: 3,
  vacuous: 4,
  nondeterministic: 5,
};

/** Maximum number of violations or stalls that a verdict lists. */
const MAX_REASONS = 20;

/** How often an invariant was checked and violated in a run. */
export interface InvariantCount {
  /** Whether users rely on the property (`guarantee`) or it checks this implementation (`internal`). */
  readonly tier: Tier;
  /** Number of times that the invariant was checked. */
  readonly checked: number;
  /** Number of checks that failed. */
  readonly violated: number;
}

/** A violation, with the name of its invariant. */
export interface NamedViolation extends Violation {
  /** Name of the violated invariant. */
  readonly invariant: string;
  /** The tier of the invariant. Absent if the run did not record it. */
  readonly tier?: Tier;
}

/** Indexed by message kind: 1 if `Lineage` must see messages of that kind. */
const IS_CONTENT = Uint8Array.from(KINDS, (entry, kind) =>
  Number(
    entry?.hasRefs === true ||
      [kinds.FOUND, kinds.AGENT, kinds.ASK, kinds.INFER, kinds.INFERRED, kinds.POD_WRITE].some(
        (one) => one === kind,
      ),
  ),
);

/**
 * Watches a simulation and decides its verdict.
 *
 * The checker evaluates invariants (always true), goals (eventually true), witnesses (events that must occur at least
 * once), service levels, and recovery after random faults. Attach it as the world's watcher and call `onTick` once per
 * simulated second. `Simulation` does both for you.
 */
export class Checker implements Watcher {
  /** @internal */
  readonly invariants: readonly Invariant[];
  /** @internal */
  readonly lineage = new Lineage();
  /** @internal */
  readonly accuracy = new DetectorAccuracy();
  /** @internal */
  readonly coverage = new Coverage();
  /** @internal Counted only in runs with a recovery phase. */
  readonly progress: ProgressSeconds = { all: 0, settled: 0, recovering: 0 };
  private readonly crossings = new CrossingLog();
  private readonly disks = new DiskTraffic();
  private readonly faultless: RecoveryWatch;
  /** The checks for which a run continues after its duration. */
  private readonly awaited: readonly (FinalAuditCheck | SettlementCompletenessCheck)[];
  private readonly goals: GoalWatch;
  private readonly checks: ActiveInvariants;
  private readonly dispatch: Dispatch;
  private readonly asserted = new Map<string, AssertedInvariant>();
  private readonly noteCounts = new Float64Array(kinds.NOTES.length);

  constructor(scenario: ResolvedScenario, isChecking = false) {
    const invariants = createInvariants(this.lineage, isChecking);
    if (scenario.calm !== undefined) invariants.push(new RestartConsistency(this.lineage));
    if (scenario.calm !== undefined && scenario.clusters.some(({ economy }) => economy !== undefined))
      invariants.push(new UsageTotalsCheck(this.lineage));
    invariants.push(...createExtensionInvariants(scenario, this.lineage));
    this.invariants = invariants.filter((one) => !isSuspended(scenario, one));
    for (const one of this.invariants) if (one instanceof AssertedInvariant) this.asserted.set(one.name, one);
    this.faultless = new RecoveryWatch(scenario);
    this.awaited = this.invariants.filter(
      (one) => one instanceof FinalAuditCheck || one instanceof SettlementCompletenessCheck,
    );
    this.goals = new GoalWatch(scenario.expectations.eventually ?? []);
    this.checks = selectInvariants(invariants, scenario, isChecking);
    this.dispatch = dispatchOf(invariants);
  }

  onHandled(world: World, envelope: Envelope, _event: number, cause: number): void {
    // Invariants would take a forger's noise for genuine requests. They see only its effect on the receiver's state.
    if (envelope.originBoot === NOISE_BOOT || isToTester(world, envelope)) return;
    const { kind } = envelope;
    if (IS_CONTENT[kind] === 1) this.lineage.onHandled(world, envelope);
    if (kind === kinds.LOADED && envelope.from < 0)
      this.disks.note(world.machines[envelope.to], envelope.body.entries);
    if (kind === kinds.ANSWER) this.crossings.onHandled(world, envelope);
    if (kind === kinds.REFUSED) this.coverage.onRefused(envelope.body);
    if (world.scenario.pods !== undefined) hostViews.onHandled(world, envelope);
    if (!isSentToClosedNode(world, envelope))
      this.dispatch.handled[kind](this.checks, world, envelope, cause);
  }

  onSent(world: World, envelope: Envelope): void {
    if (envelope.originBoot === NOISE_BOOT || isToTester(world, envelope)) return;
    const { kind } = envelope;
    if (IS_CONTENT[kind] === 1) this.lineage.onSent(world, envelope);
    if (kind === kinds.ANSWER || kind === kinds.CROSS) this.crossings.onSent(world, envelope);
    if (kind === kinds.STORE && envelope.to < 0)
      this.disks.note(world.machines[envelope.from], envelope.body.writes);
    if (world.scenario.pods !== undefined) hostViews.onSent(world, envelope);
    this.dispatch.sent[kind](this.checks, world, envelope);
  }

  onStep(world: World, machine: Machine, monoUs: number): void {
    this.dispatch.step(this.checks, world, machine, monoUs);
  }

  onAsserted(world: World, machine: Machine, name: string, failure: string | null): void {
    this.asserted.get(name)?.record(world, machine, failure);
  }

  onMarked(name: Mark): void {
    this.coverage.marks.add(name);
  }

  onNoted(world: World, envelope: Envelope<typeof kinds.NOTED>): void {
    if (envelope.originBoot === NOISE_BOOT) return;
    const { note } = envelope.body;
    this.noteCounts[note]++;
    this.coverage.onNoted(envelope.body);
    this.accuracy.onNoted(world, envelope);
    if (world.scenario.pods !== undefined) hostViews.onNoted(world, envelope);
    this.dispatch.noted[note](this.checks, world, envelope);
  }

  onAnnounced(world: World, event: WorldEvent, subject: string): void {
    this.accuracy.onAnnounced(world, event, subject);
  }

  /** Runs the periodic checks. Call it once per simulated second. */
  onTick(world: World): void {
    world.faultModel.onTick();
    countProgressSecond(world, this.progress);
    world.orders.keyOwners.tryRevoked();
    this.dispatch.tick(this.checks, world);
    this.goals.onTick(world);
    this.faultless.onTick(world);
  }

  /** @internal Discards the state of the requests that the world has released. */
  onReleased({ users, machines }: World): void {
    this.lineage.release(users.log.released);
    for (const one of this.invariants) one.onReleased?.(users.log.released, machines.length);
  }

  /** True if the run should continue because the final audit, a statement or a recovery condition is pending, and nothing has failed. */
  get isWaiting(): boolean {
    if (this.faultless.late().length > 0) return false;
    return this.faultless.isWaiting || (this.awaited.some(({ isWaiting }) => isWaiting) && !this.isBreached);
  }

  /** True once any invariant is violated. The verdict and its first reason can no longer change. */
  get isBreached(): boolean {
    return this.invariants.some(({ violated }) => violated > 0);
  }

  /** Returns the check and violation counts, keyed by invariant name. */
  counts(): Record<string, InvariantCount> {
    return Object.fromEntries(
      this.invariants.map(({ name, tier, checked, violated }) => [name, { tier, checked, violated }]),
    );
  }

  /** Counts the witnesses seen so far, by name: request outcomes, serving stages, node events and failure detections. */
  witnesses(world: World): Record<string, number> {
    const seen: Record<string, number> = {};
    const count = (what: string, times: number): void => {
      if (times > 0) seen[what] = (seen[what] ?? 0) + times;
    };
    const { all, servedBy } = world.users.totals;
    for (const [outcome, times] of Object.entries(all.counts)) count(outcome, times);
    for (const [stage, times] of Object.entries(servedBy)) count(`served-${stage}`, times);
    for (const { state, begunUs, code } of world.owners.agents) {
      if (begunUs > 0) count('agent-begun', 1);
      if (state !== null && state.state !== 0) count(`agent-${AGENT_STATES[state.state]}`, 1);
      else if (code > 0) count(ERROR_CODES[code], 1);
    }
    for (const { act, code, isFragile } of world.podOwners.requests) {
      if (code === OK) count(isFragile ? 'pod-fragile' : `pod-${act}`, 1);
      else if (code > 0) count(ERROR_CODES[code], 1);
    }
    for (const witness of [...witnessesOfConsent(world), ...witnessesOfDecisions(world)]) count(witness, 1);
    for (const [witness, times] of Object.entries(witnessesOfMoney(world))) count(witness, times);
    count('decision-contested', this.noteCounts[kinds.NOTE_CONTESTED]);
    for (const { certifiedUs } of world.podOwners.pods) if (certifiedUs < Infinity) count('pod-certified', 1);
    count('pod-sealed', sealedCopies(world));
    count('pod-key-destroyed', world.tally.handled[kinds.KEYS_DESTROYED]);
    kinds.NOTES.forEach((note, i) => count(`noted-${note}`, this.noteCounts[i]));
    for (const truth of ACTUAL_STATES) count(`given-up-${truth}`, this.accuracy.dead[truth]);
    return seen;
  }

  /** Returns the verdict and its reasons. Pass `isComplete = false` if the run stopped before the scenario's end. */
  verdict(world: World, isComplete: boolean): { verdict: Verdict; reasons: string[] } {
    const violations = this.violations(world, isComplete);
    if (violations.length > 0) return { verdict: 'violated', reasons: violations };
    if (!isComplete) return { verdict: 'unknown', reasons: ['stopped before the end of the scenario'] };
    const stalls = this.stalls(world);
    if (stalls.length > 0) return { verdict: 'stalled', reasons: stalls };
    const gaps = this.gaps(world);
    return { verdict: gaps.length > 0 ? 'vacuous' : 'pass', reasons: gaps };
  }

  private violations(world: World, isComplete: boolean): string[] {
    const { never, okAtLeastPpm, levels } = world.scenario.expectations;
    const reasons = this.describeViolations();
    const seen = never.length === 0 ? {} : this.witnesses(world);
    for (const code of never) {
      if (seen[code] !== undefined)
        reasons.push(
          (ERROR_CODES as readonly string[]).includes(code)
            ? `a request ended in ${code}, which the scenario forbids`
            : `${code} occurred, which the scenario forbids`,
        );
    }
    if (!isComplete) return reasons;
    const { all } = world.users.totals;
    const share = successRatePpm(all);
    if (all.ended > 0 && share < okAtLeastPpm) reasons.push(describeLowSuccess(share, okAtLeastPpm));
    for (const level of levels ?? []) reasons.push(...findServiceLevelMisses(world, level));
    return reasons;
  }

  /** Returns the first 20 violations in time order. A verdict's reasons start with these. */
  breaches(): NamedViolation[] {
    const violations = this.invariants.flatMap(({ name, tier, breaches }) =>
      breaches.map((violation): NamedViolation => ({ invariant: name, tier, ...violation })),
    );
    return violations.sort((left, right) => left.event - right.event).slice(0, MAX_REASONS);
  }

  private describeViolations(): string[] {
    if (!this.isBreached) return [];
    const lines = this.breaches().map(
      ({ invariant, what, atUs, event }) => `${invariant}: ${what} (at ${atUs} µs, event ${event})`,
    );
    const all = this.invariants.reduce((sum, { violated }) => sum + violated, 0);
    return all > lines.length ? [...lines, `and ${all - lines.length} more`] : lines;
  }

  private stalls(world: World): string[] {
    const open = world.users
      .openRequests()
      .filter(({ cluster }) => this.faultless.isWatched(world.scenario.clusters[cluster].name));
    const hasRecoveryPhase = world.scenario.calm !== undefined;
    const late = this.faultless.late().map((what) => `did not recover: ${what}`);
    // In a recovery phase, clients send requests until the end, so only overdue requests count.
    const waiting = hasRecoveryPhase
      ? []
      : open
          .filter((request) => world.users.isStalled(request))
          .map((request) => describeWait(world, request));
    return [...late, ...waiting, ...this.goals.late(world)].slice(0, MAX_REASONS);
  }

  /** Lists the expectations that the run never exercised, which make its verdict `vacuous`. */
  private gaps(world: World): string[] {
    const { sometimes, always, okAtLeastPpm } = world.scenario.expectations;
    const seen = sometimes.length === 0 ? {} : this.witnesses(world);
    const reasons = sometimes
      .filter((witness) => seen[witness] === undefined)
      .map((witness) =>
        (ERROR_CODES as readonly string[]).includes(witness)
          ? `no request ended in ${witness}, which the scenario requires`
          : `${witness} never occurred, but the scenario requires it`,
      );
    for (const { name, checked } of always === undefined ? [] : this.invariants) {
      if (always!.some((one) => one === name) && checked === 0)
        reasons.push(`the invariant ${name} was never checked`);
    }
    for (const { fault, label, fired, affected, mustFire } of world.faults.counts) {
      const waits = fault.after !== undefined;
      if (fired === 0 && (mustFire || !waits)) reasons.push(`the fault “${label}” never fired`);
      else if (mustFire && affected === 0) reasons.push(`the fault “${label}” affected nothing`);
    }
    // In a fuzz run, random faults may prevent any proposal, so an uncounted proposal does not make the run vacuous.
    if (world.scenario.calm === undefined) reasons.push(...describeUncounted(world));
    if (okAtLeastPpm > 0 && world.users.totals.all.ended === 0)
      reasons.push('okAtLeast cannot be checked, because no user request completed');
    for (const level of world.scenario.expectations.levels ?? [])
      reasons.push(...findServiceLevelGaps(world, level));
    return reasons;
  }
}

/** Counts the encrypted blobs on all disks, including replicas. */
function sealedCopies({ machines, sealedContents }: World): number {
  let copies = 0;
  if (sealedContents.sealed.size === 0) return copies;
  for (const { disk } of machines)
    for (const hash of disk.contents.keys()) if (sealedContents.sealed.has(hash)) copies++;
  return copies;
}

/** `tester-isolated` checks these messages. Other invariants would take them for messages to a member. */
function isToTester(world: World, { to }: Envelope): boolean {
  return to >= world.machines.length && world.people(to) instanceof Testers;
}
