import type { Directory } from '../../../core/directory/directory.ts';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import type { Ledger } from '../../../core/economy/ledger/state.ts';
import { BEAT, CROSS, REFUSED, RUN, type Beat, type Refused } from '../../../core/schema/kinds.ts';
import type { ModelHost } from '../../../core/models/model-state.ts';
import type { Searcher } from '../../../core/requests/search-state.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { easeUs, LATE_US, LEFT, searchersOf } from '../support/node-conditions.ts';
import { Invariant } from '../invariant.ts';

/** Seconds between checks of a node's directory, models and ledger. */
const ROUND = 4;
/** The modulus of ledger checksums. */
const SUMS_BELOW = 2 ** 52;
/** The bit for index nodes in a member's type mask. */
const INDEX = 1 << 3;
/** The number of requests assumed to end in one step. */
const MOST_ENDED = 5;
const PAID = 1;
const TOO_LATE = 4;

/** A heartbeat that does not match its node's state after the step. */
interface Doubt {
  readonly from: number;
  readonly nowUs: number;
  readonly events: number;
  readonly what: string;
}

/** Checks that a node's counters and indexes match its data. Routing, budgets and reports depend on them. */
export class CountsTrue extends Invariant {
  readonly name = 'counts-true';
  readonly tier = 'internal';
  readonly promise =
    'a node’s counters, indexes and reported load match its state, retries stay within budget, no request times out early, and jobs start in order when a slot is free';
  readonly watches = { sent: [BEAT, RUN, CROSS, REFUSED], ticks: true } as const;
  private turn = 0;
  private doubt: Doubt | null = null;
  /** Each node's ledger at its last check. `names` is immutable, so identity detects changes. */
  private readonly ledgers: ({ readonly names: Ledger['names']; readonly size: number } | undefined)[] = [];
  /** The peak number of requests in flight since the last tick. */
  private readonly underWay = new WeakMap<Searcher, number>();

  override onTick(world: World): void {
    this.settle();
    this.turn++;
    for (const machine of world.machines) {
      const { gateway, bridge, compute, membership } = machine.node;
      if (!machine.isUp) continue;
      if (gateway !== null) this.judgeSearcher(world, machine, gateway.searcher);
      if (bridge !== null) this.judgeSearcher(world, machine, bridge.outward);
      if (bridge !== null) this.judgeSearcher(world, machine, bridge.inward);
      if (compute !== null && compute.jobs.length > 0) this.judgeJobs(world, machine);
      // Larger member tables are checked less often.
      const isTurn = membership !== null && (machine.index + this.turn) % membership.table.count === 0;
      if (isTurn) this.judgeMembers(world, machine);
      if (machine.node.index !== null && (machine.index + this.turn) % ROUND === 0)
        this.judgeDirectory(world, machine, machine.node.index.directory);
      if (machine.node.models !== null && (machine.index + this.turn) % ROUND === 0)
        this.judgeModels(world, machine, machine.node.models);
      const ledger = machine.node.features['ledger'] as Ledger | null;
      if (ledger !== null && (machine.index + this.turn) % ROUND === 0)
        this.judgeLedger(world, machine, ledger);
    }
  }

  override onSent(world: World, envelope: Envelope): void {
    const { kind, from, body } = envelope;
    if (this.doubt !== null && this.doubt.events !== world.events) this.settle();
    if (kind === REFUSED) {
      // Expired jobs are dropped after the heartbeat, in the same step.
      if (this.doubt?.from === from && (body as Refused).code === TOO_LATE) this.doubt = null;
      return;
    }
    if (kind !== BEAT) {
      this.judgeBudget(world, envelope);
      return;
    }
    const { load } = body as Beat;
    const { node, spec, adversary } = world.machines[from];
    const isLeaving = (node.affiliation?.leaving ?? null) !== null;
    if (adversary === null && load.draining !== isLeaving)
      this.violate(
        world,
        `${spec.name} reports that it is ${isLeaving ? 'staying while it leaves' : 'leaving while it stays'}`,
      );
    // With distributed models or agents, jobs may start or be dropped in this very step.
    const isStill = node.models === null && node.agents === null;
    if (node.compute === null || !isStill || adversary !== null) return;
    this.checked++;
    const { jobs } = node.compute;
    const running = countStarted(jobs);
    const room = Math.max(0, spec.slots + spec.queueLimit - jobs.length);
    const isTrue =
      load.running === running &&
      load.queued === jobs.length - running &&
      load.room === room &&
      load.slots === spec.slots &&
      load.serviceUs === node.compute.serviceUs;
    if (isTrue) return;
    const { nowUs, events } = world;
    const what = `${spec.name} reports ${load.running} running, ${load.queued} queued and room for ${load.room} instead of ${running}, ${jobs.length - running} and ${room}`;
    this.doubt = { from, nowUs, events, what };
  }

  /** Reports a mismatched heartbeat once its step has sent everything. */
  private settle(): void {
    if (this.doubt !== null) this.violate(this.doubt, this.doubt.what);
    this.doubt = null;
  }

  private judgeSearcher(world: World, machine: Machine, searcher: Searcher): void {
    const { spec } = machine;
    const { searches, inFlight, retriesInFlight } = searcher;
    if (searches.size === 0 && inFlight.size === 0 && retriesInFlight === 0) return;
    this.checked++;
    this.underWay.set(searcher, searches.size);
    const waiting = searches.entries().filter(({ asked, isFinding }) => asked >= 0 && !isFinding);
    const retrying = waiting.filter(({ isRetrying }) => isRetrying).length;
    let counted = 0;
    for (const count of inFlight.values()) counted += count;
    if (counted !== waiting.length)
      this.violate(world, `${spec.name} counts ${counted} requests in flight but has ${waiting.length}`);
    if (retriesInFlight !== retrying)
      this.violate(world, `${spec.name} counts ${retriesInFlight} retries in flight but has ${retrying}`);
    if (searches.size > 0) this.judgePatience(world, machine, searcher);
  }

  /** Checks that no timer is early, which would fail a request too soon. `alarms-kept` checks for late timers. */
  private judgePatience(world: World, machine: Machine, { searches }: Searcher): void {
    let firstUs = Infinity;
    for (const { held, silentAtUs, deadlineUs } of searches.entries())
      firstUs = Math.min(firstUs, held === null ? Math.min(silentAtUs, deadlineUs) : deadlineUs);
    const earlyUs = firstUs - searches.deadlines.nextUs;
    if (earlyUs > 0 && firstUs > world.stepper.clockOf(machine).monoUs)
      this.violate(world, `${machine.spec.name} would time out a request ${earlyUs} µs early`);
  }

  /** Checks the retry budget: only a share of the requests in flight may be retries (R5.3-3). */
  private judgeBudget(world: World, { from, to, origin, originBoot, n }: Envelope): void {
    const machine = world.machines[from];
    if (machine === undefined || machine.wire !== null || machine.adversary !== null) return;
    for (const searcher of searchersOf(machine.node)) {
      const search = searcher.searches.get(origin, originBoot, n);
      if (search?.asked !== to) continue;
      const underWay = Math.max(searcher.searches.size, this.underWay.get(searcher) ?? 0);
      this.underWay.set(searcher, underWay);
      if (!search.isRetrying) continue;
      const { retryBudgetLeast, retryBudgetPpm } = machine.node.config.parameters;
      // Other requests may have ended in the same step: usually a few, or all of them after a freeze.
      const most = Math.max(
        retryBudgetLeast,
        Math.floor(((underWay + MOST_ENDED) * retryBudgetPpm) / 1_000_000),
      );
      this.checked++;
      if (searcher!.retriesInFlight > most)
        this.violate(
          world,
          `${machine.spec.name} retries ${searcher!.retriesInFlight} requests at once, but the budget is ${most}`,
        );
      return;
    }
  }

  private judgeJobs(world: World, { node, spec }: Machine): void {
    this.checked++;
    const { jobs, running } = node.compute!;
    const started = countStarted(jobs);
    if (started !== running)
      this.violate(world, `${spec.name} counts ${running} running jobs but has ${started}`);
    if (started > spec.slots)
      this.violate(world, `${spec.name} has ${started} running jobs in ${spec.slots} slots`);
    // Other jobs may be waiting for data or for a model to load.
    const ready = jobs.filter(
      ({ want }) => want.pods.length === 0 && spec.installedModels.includes(want.model),
    );
    const isInOrder = ready.every((job, i) => i === 0 || isBefore(ready[i - 1], job));
    if (!isInOrder) this.violate(world, `${spec.name} has its job queue out of order`);
    if (started < spec.slots && countStarted(ready) < ready.length)
      this.violate(world, `${spec.name} lets jobs wait although a slot is free`);
  }

  /** Checks chunk counts, which decide what a download requests. */
  private judgeModels(world: World, { spec }: Machine, { held }: ModelHost): void {
    for (const { pages } of held.values())
      for (const page of pages) {
        if (page === null) continue;
        this.checked++;
        const there = page.have.reduce((sum, isHere) => sum + Number(isHere), 0);
        if (page.count !== there)
          this.violate(world, `${spec.name} counts ${page.count} chunks of a model but has ${there}`);
      }
  }

  /** Checks that each listed node is indexed once under each of its roles and models, and has not timed out. */
  private judgeDirectory(world: World, machine: Machine, directory: Directory): void {
    this.checked++;
    const { spec, node } = machine;
    const slots = directory.slots();
    const stray = slots.find((slot) => directory.slotOf(directory.peerAt(slot)) !== slot);
    if (stray !== undefined)
      this.violate(world, `${spec.name} lists a node that it cannot look up in its own directory`);
    if (slots.length !== directory.size)
      this.violate(
        world,
        `${spec.name} counts ${directory.size} nodes in its directory but has ${slots.length}`,
      );
    const counts = countOffers(directory, slots);
    const misplaced = [...counts].find(([model, count]) => directory.offeringOf(model).size !== count);
    if (misplaced !== undefined || directory.modelsOffered().length !== counts.size)
      this.violate(world, `${spec.name} has a model index that does not match its directory`);
    const bridges = slots.filter(
      (slot) => directory.at(slot).manifest.types.includes('bridge') && !directory.isQuarantinedAt(slot),
    );
    if (bridges.length !== directory.bridgeSlots().size)
      this.violate(world, `${spec.name} has a bridge index that does not match its directory`);
    const { silentAfterUs, sweepUs } = node.config.parameters;
    const { monoUs } = world.stepper.clockOf(machine);
    const silent = slots.find((slot) => monoUs > directory.heardAt(slot) + silentAfterUs + sweepUs + LATE_US);
    if (silent !== undefined && easeUs(world, machine) > LATE_US)
      this.violate(world, `${spec.name} still lists a node that has timed out`);
  }

  /** Checks that the total and per-part checksums for anti-entropy cover every ledger document. */
  private judgeLedger(world: World, { spec, index }: Machine, { names, documents }: Ledger): void {
    const judged = this.ledgers[index];
    if (names === null || (judged?.names === names && judged.size === documents.size)) return;
    this.ledgers[index] = { names, size: documents.size };
    this.checked++;
    const sum = names.sums.reduce((all, one) => (all + one) % SUMS_BELOW, 0);
    const count = names.parts.reduce((all, part) => all + part.length, 0);
    if (sum !== names.sum || count !== documents.size)
      this.violate(world, `${spec.name} has ledger checksums that do not cover all its documents`);
  }

  private judgeMembers(world: World, { node, spec }: Machine): void {
    this.checked++;
    const { table, departed, suspicions, indexNodes } = node.membership!;
    const counts = [0, 0, 0, 0];
    let indexes = 0;
    let firstEndWallUs = Infinity;
    for (let row = 0; row < table.count; row++) {
      counts[table.stateAt(row)]++;
      firstEndWallUs = Math.min(firstEndWallUs, table.certificateAt(row)?.untilWallUs ?? -1);
      // A leaving node remains an index node until it has gone.
      if ((row > 0 && !table.isLiveAt(row)) || (table.typesAt(row) & INDEX) === 0) continue;
      indexes++;
      if (!indexNodes.includes(table.peerAt(row)))
        this.violate(world, `${spec.name} omits a live member from its list of index nodes`);
    }
    if (firstEndWallUs !== table.nextExpiryWallUs)
      this.violate(world, `${spec.name} has the wrong time for the next admission expiry`);
    const [alive, suspect, dead, left] = counts;
    const isLeft = table.stateAt(0) === LEFT;
    for (let row = 0; row < table.count; row++) {
      const subject = table.certificateAt(row)?.subject ?? table.peerAt(row);
      if (subject === table.peerAt(row) && table.find(subject) === row) continue;
      this.violate(
        world,
        `${spec.name} confuses the admissions or table rows of two members`,
      );
      return;
    }
    const areTrue =
      table.liveCount === alive + suspect &&
      suspicions.length === suspect &&
      departed.length === dead + left - (isLeft ? 1 : 0) &&
      indexNodes.length === indexes;
    if (!areTrue)
      this.violate(
        world,
        `${spec.name} has ${alive} live, ${suspect} suspect and ${dead + left} departed members, but its counters differ`,
      );
  }
}

type Job = NonNullable<Machine['node']['compute']>['jobs'][number];

/** Returns the number of compute nodes that offer each model, excluding quarantined ones. */
function countOffers(directory: Directory, slots: readonly number[]): Map<string, number> {
  const counts = new Map<string, number>();
  for (const slot of slots) {
    const { types, compute } = directory.at(slot).manifest;
    if (compute === null || !types.includes('compute') || directory.isQuarantinedAt(slot)) continue;
    for (const model of directory.loadAt(slot)?.installedModels ?? [])
      counts.set(model, (counts.get(model) ?? 0) + 1);
  }
  return counts;
}

function countStarted(jobs: readonly Job[]): number {
  let started = 0;
  for (let i = 0; i < jobs.length; i++) if (jobs[i].isStarted) started++;
  return started;
}

/** Returns true if two queued jobs are in the right order: by priority, then by arrival (R2-5). */
function isBefore(one: Job, next: Job): boolean {
  const [rank, nextRank] = [one.priority ?? PAID, next.priority ?? PAID];
  // A job may overtake one that waits for pods, and with it any later jobs that had started before it arrived.
  if (rank !== nextRank)
    return one.isStarted || (next.isStarted ? next.number < one.number : rank < nextRank);
  return one.number < next.number && (one.isStarted || !next.isStarted);
}
