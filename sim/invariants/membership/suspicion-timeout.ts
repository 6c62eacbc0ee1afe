import type { Envelope } from '../../../core/kernel/envelope.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import type { Parameters } from '../../../core/schema/parameters.ts';
import { MAX_DRIFT_PPM } from '../../base/clocks.ts';
import type { World } from '../../world/world.ts';
import { hadAdversary } from '../fault-model/history.ts';
import { ALWAYS } from '../fault-model/limits.ts';
import { ALIVE, isHonest, parameterRangesOf } from '../support/node-conditions.ts';
import { InternalCheck, type Sent } from '../support/invariant.ts';
import { countedSinceUs } from '../fault-model/clock-jumps.ts';

/** The core truncates logarithms to thousandths and times to milliseconds. */
const ROUNDING_US = 30_000;

interface Suspicion {
  readonly sinceUs: number;
  /** The node's parameters at the start. A later change does not affect a running suspicion. */
  readonly parameters: Parameters;
  /** Bounds on the member count, which may change within the step that started the suspicion. */
  readonly fewest: number;
  readonly most: number;
  /** When the suspect was first notified, or Infinity. */
  reportedUs: number;
}

/** The suspicion timeout depends on the number of members and of confirmations (R5.2-2). */
export class SuspicionTimeoutCheck extends InternalCheck {
  readonly name = 'suspicions-timed';
  readonly holds = ALWAYS;
  readonly promise =
    'a suspect is notified, and is declared dead neither before nor after its suspicion timeout';
  readonly watches = {
    handled: [kinds.PING, kinds.ACK, kinds.GOSSIP, kinds.MEMBERS],
    sent: [kinds.PING],
    notes: [kinds.NOTE_SUSPECTED, kinds.NOTE_DEAD],
    ticks: true,
  } as const;
  /** Keyed by accuser and suspect. */
  private readonly suspicions = new Map<number, Suspicion>();
  /** Every accusation ever made, keyed like `suspicions`. Only real accusations may count as confirmations. */
  private readonly accusations = new Set<number>();
  /** The event in which a node receives gossip. `membersBefore` is its member count before that. */
  private newsEvent = -1;
  private membersBefore = 0;
  /** True if the gossip is a whole table, whose rows may first add members and then remove others. */
  private isTable = false;

  override onHandled(world: World, { kind, to }: Envelope): void {
    this.isTable = kind === kinds.MEMBERS;
    this.newsEvent = world.events;
    this.membersBefore = membersOf(world, to);
  }

  override onSent(world: World, { from, to, body }: Sent<SuspicionTimeoutCheck>): void {
    const [first] = body.items;
    if (first === undefined || first.peer !== to || first.state === ALIVE) return;
    const suspicion = this.suspicions.get(from * world.machines.length + to);
    if (suspicion !== undefined) suspicion.reportedUs = Math.min(suspicion.reportedUs, world.nowUs);
  }

  /** A suspicion that is already overdue still leaves the suspect one probe timeout to refute it. */
  override onTick(world: World): void {
    for (const machine of world.machines) {
      const { membership, config } = machine.node;
      if (membership === null || membership.suspicions.length === 0 || machine.wire !== null) continue;
      const { monoUs } = world.stepper.clockOf(machine);
      for (const { peer, startUs, dueUs, accusers } of membership.suspicions) {
        const known = this.suspicions.get(machine.index * world.machines.length + peer);
        if (known === undefined || !isHonest(machine)) continue;
        this.checked++;
        let mostUs = 0;
        for (let count = known.fewest - 1; count <= known.most + 1; count++)
          mostUs = Math.max(mostUs, lastsUs(known.parameters, count, accusers.length - 1));
        if (dueUs > Math.max(startUs + mostUs, monoUs + config.parameters.probeTimeoutUs) + ROUNDING_US)
          this.violate(
            world,
            `${machine.spec.name} suspects ${world.machines[peer].spec.name} for ${dueUs - startUs} µs instead of ${Math.floor(mostUs)} µs`,
          );
      }
    }
  }

  override onNoted(world: World, { from, body }: Envelope<typeof kinds.NOTED>): void {
    const { note, chosen, struck: rejected } = body;
    const { adversary, spec } = world.machines[from];
    const key = from * world.machines.length + chosen;
    this.accusations.add(key);
    if (note === kinds.NOTE_SUSPECTED) {
      const members = membersOf(world, from);
      const before = this.newsEvent === world.events ? this.membersBefore : members;
      const isInTable = this.newsEvent === world.events && this.isTable;
      const rows = isInTable ? (world.machines[from].node.membership?.table.count ?? 0) : 0;
      const fewest = Math.min(members, before);
      const most = Math.max(members, before, rows);
      const { parameters } = world.machines[from].node.config;
      this.suspicions.set(key, { sinceUs: world.nowUs, parameters, fewest, most, reportedUs: Infinity });
      return;
    }
    const suspicion = this.suspicions.get(key);
    this.suspicions.delete(key);
    if (adversary !== null) return;
    this.checked++;
    const accused = `${spec.name} declares ${world.machines[chosen].spec.name} dead`;
    if (suspicion === undefined) {
      this.violate(world, `${accused} without suspecting it first`);
      return;
    }
    const accusers = new Set(rejected.map(({ peer }) => peer));
    const silent = [...accusers].find(
      (accuser) => !this.accusations.has(accuser * world.machines.length + chosen),
    );
    // An adversary may forge accusations by other nodes.
    if (silent !== undefined && !hadAdversary(world, (one) => one.spec.cluster === spec.cluster))
      this.violate(world, `${accused} citing ${world.machines[silent].spec.name}, which made no accusation`);
    const [{ buddy, probeTimeoutUs }] = parameterRangesOf(world);
    const { sinceUs, fewest, most, reportedUs } = suspicion;
    const passedUs = countedSinceUs(world, world.machines[from], sinceUs);
    const driftUs = ROUNDING_US + (passedUs * MAX_DRIFT_PPM) / 1_000_000;
    // Another member may have joined or left in the same step.
    let leastUs = Infinity;
    for (let count = fewest - 1; count <= most + 1; count++)
      leastUs = Math.min(leastUs, lastsUs(parameterRangesOf(world)[0], count, accusers.size - 1));
    if (passedUs < leastUs - driftUs)
      this.violate(world, `${accused} after ${passedUs} µs instead of ${Math.floor(leastUs)} µs`);
    else if (buddy > 0 && countedSinceUs(world, world.machines[from], reportedUs) < probeTimeoutUs - driftUs)
      this.violate(world, `${accused} without giving it time to refute`);
  }
}

function membersOf({ machines }: World, node: number): number {
  return machines[node]?.node.membership?.table.liveCount ?? 0;
}

/** Lifeguard's timeout formula: it falls from the maximum to the minimum with the logarithm of the confirmations. */
function lastsUs(parameters: Parameters, members: number, confirmations: number): number {
  const { suspicionMult, suspicionMaxMult, probeUs } = parameters;
  const leastUs = suspicionMult * Math.max(1, lnOf(Math.max(1, members)) / lnOf(10)) * probeUs;
  const needed = members - 2 < suspicionMult - 2 ? 0 : suspicionMult - 2;
  if (needed < 1 || confirmations >= needed) return leastUs;
  const rangeUs = leastUs * Math.max(0, suspicionMaxMult - 1);
  const share = lnOf(Math.max(0, confirmations) + 1) / lnOf(needed + 1);
  return leastUs + rangeUs * (1 - share);
}

const LN_2 = 0.6931471805599453;

/** Natural logarithm for n >= 1, by halving and a series, which gives the same result on every JavaScript engine. */
function lnOf(n: number): number {
  let halves = 0;
  let rest = n;
  for (; rest > 2; halves++) rest /= 2;
  const ratio = (rest - 1) / (rest + 1);
  let sum = 0;
  let power = ratio;
  for (let i = 1; i < 40; i += 2) {
    sum += power / i;
    power *= ratio * ratio;
  }
  return halves * LN_2 + 2 * sum;
}
