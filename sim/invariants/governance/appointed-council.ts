import type { Entry } from '../../../core/governance/documents/documents.ts';
import type { Effect } from '../../people/governance/expected-settings.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { ALWAYS } from '../fault-model/limits.ts';
import { healthyForUs } from '../fault-model/settled.ts';
import { NEVER_US } from '../support/constants.ts';
import { Guarantee } from '../support/invariant.ts';
import { writtenBy } from '../support/written-records.ts';
import { DECLARED, JOINED, PASSED, SEATED, UNSEATED, writtenLogs, type WrittenLog } from './decision-logs.ts';

/** Time allowed for a healthy validator to report its cluster's decision. */
const GRACE_US = 10_000_000;
const LEFT = 'left';

/** Checks the seats and majorities of a council in which each cluster appoints one seat (R8.2-11). */
export class AppointedCouncilCheck extends Guarantee {
  readonly name = 'seats-appointed';
  readonly holds = ALWAYS;
  override readonly subject = 'decisions';
  readonly promise =
    'an appointed council decides only with more than half of all seats, or of a model’s reviewers; a cluster’s seat follows that cluster’s own decisions to appoint and to leave';
  readonly watches = { steps: true, ticks: true } as const;

  /** `CLUSTER HOLDER` or `CLUSTER left` for each decision that any node has held, because nodes may lose their logs. */
  private readonly decided = new Set<string>();
  private height = 0;
  /** Since when each validator has owed a report, by node index. */
  private readonly owedSinceUs = new Map<number, number>();

  override onStep(world: World, machine: Machine): void {
    if (world.scenario.assemblies?.at(-1)?.council === undefined) return;
    for (const { whom, value, untilWallUs } of joinsOf(world, machine)) {
      this.decided.add(`${machine.spec.cluster} ${whom}`);
      if (value === 0 || untilWallUs < NEVER_US) this.decided.add(`${machine.spec.cluster} ${LEFT}`);
    }
  }

  override onTick(world: World): void {
    if (world.scenario.assemblies?.at(-1)?.council === undefined) return;
    for (const written of writtenLogs(world)) {
      const { machine, log } = written;
      const { charter, decisions } = log;
      if (charter.council === null) continue;
      for (; this.height < decisions.length; this.height++)
        this.checkEntry(world, machine, decisions[this.height].entry);
      const sinceUs = this.owedSinceUs.get(machine.index) ?? world.nowUs;
      this.owedSinceUs.delete(machine.index);
      if (healthyForUs(world, machine) < GRACE_US || !owesReport(world, written)) continue;
      if (world.nowUs < sinceUs + GRACE_US) this.owedSinceUs.set(machine.index, sinceUs);
      else this.violate(world, `${machine.spec.name} does not report its cluster’s decision to the council`);
    }
  }

  private checkEntry(world: World, machine: Machine, { proposal, count }: Entry): void {
    if (proposal === null || count?.outcome !== PASSED) return;
    const [{ what, name, subject }] = proposal.changes;
    if (DECLARED.includes(what)) return;
    this.checked++;
    if (what === SEATED || what === UNSEATED) {
      const [cluster] = name.split('@');
      const isVisible = world.own.some(({ spec }) => spec.cluster === cluster);
      if (
        isVisible &&
        !this.decided.has(`${cluster} ${subject === null ? LEFT : machine.node.pure.idOf(subject)}`)
      )
        this.violate(world, `the seat of ${cluster} changes without a decision of that cluster`);
    } else if (2 * count.yes <= count.electorate)
      this.violate(world, `“${proposal.title}” passed with ${count.yes} of ${count.electorate} seats`);
  }
}

function joinsOf({ writtenDecisions, scopes }: World, machine: Machine): Effect[] {
  const own = scopes.find(({ cluster }) => cluster === machine.spec.cluster);
  return writtenDecisions
    .effectsOf(machine, own)
    .filter(({ what, name }) => what === JOINED && name.startsWith('council '));
}

/** Returns true if this node validates for a seat that contradicts its cluster's latest decision, and has not said so. */
function owesReport(world: World, { machine, scope, log: { decisions } }: WrittenLog): boolean {
  const id = world.identities.idOf(machine.peer);
  const seats = world.writtenDecisions.votersOn(machine, scope, decisions.length + 1);
  const seat = seats.find(({ validator }) => validator === id);
  const last = joinsOf(world, machine).at(-1);
  if (seat === undefined || last === undefined || last.untilWallUs < NEVER_US) return false;
  if (world.stepper.clockOf(machine).wallUs < last.fromWallUs) return false;
  const differs = last.value === 0 ? seats.length > 1 : last.whom !== '' && last.whom !== seat.whom;
  return (
    differs &&
    ![...writtenBy(machine)!.proposals.values(), ...decisions.map(({ entry }) => entry.proposal)].some(
      (proposal) => {
        const [place, height] = proposal?.changes[0].name.split('@') ?? [];
        return place === seat.place && Number(height) >= last.height;
      },
    )
  );
}
