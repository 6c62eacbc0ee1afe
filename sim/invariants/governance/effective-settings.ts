import type { Envelope } from '../../../core/kernel/envelope.ts';
import { NOTE_SETTING, type NOTED } from '../../../core/schema/kinds.ts';
import type { ParameterName } from '../../../core/schema/parameters.ts';
import { codeOf, type CodedReason } from '../../../core/wording/reason.ts';
import { WALL_EPOCH_US } from '../../base/clocks.ts';
import type { DecidedEffects } from '../../people/governance/expected-settings.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { onceSettled } from '../fault-model/limits.ts';
import { healthyForUs } from '../fault-model/settled.ts';
import { Guarantee } from '../support/invariant.ts';
import { isHonest, LATE_US } from '../support/node-conditions.ts';
import { ConditionTimers, PerBoot } from '../support/per-boot.ts';
import { CHANGED_PARAMETER, EXPORTED, findInForce, JOINED, LIMITED, PEERED } from './decision-logs.ts';
import { hadClockChange } from '../fault-model/clock-jumps.ts';

/** The prefix of a setting's name in a note, by kind of change. */
const PREFIXES = new Map([
  [CHANGED_PARAMETER, ''],
  [LIMITED, 'limit '],
  [EXPORTED, 'export '],
  [PEERED, 'peering '],
]);

/** Compares the settings that nodes report with the decisions that they have written (R8.2-3, R8.2-4, R8.2-6, R8.2-7). */
export class EffectiveSettingsCheck extends Guarantee {
  readonly name = 'decisions-act';
  readonly holds = onceSettled();
  override readonly subject = 'decisions';
  readonly promise =
    'a node puts its cluster’s decisions on parameters, limits, exports and peerings into force, before its council’s, each for exactly its period of validity, and reports each change';
  readonly watches = { notes: [NOTE_SETTING], ticks: true } as const;
  /** The value that each node last reported, by setting. */
  private readonly reported = new PerBoot(() => new Map<string, number>());
  private readonly wrong = new ConditionTimers();

  override onNoted({ machines }: World, { from, body }: Envelope<typeof NOTED>): void {
    const { model, why } = body;
    this.reported.of(machines[from]).set(model, valueOf(why));
  }

  override onTick(world: World): void {
    for (const machine of world.own) {
      const { name } = machine.spec;
      const { wallUs } = world.stepper.clockOf(machine);
      const effects = world.writtenDecisions.heardBy(machine, wallUs);
      if (effects.own.length === 0 || !isHonest(machine)) continue;
      // Setting a clock back neither suspends a decision nor revives an expired one.
      const isSteady = healthyForUs(world, machine) > LATE_US && !hadClockChange(world, machine);
      const error = isSteady ? this.findError(machine, effects, wallUs) : '';
      if (this.wrong.lastUs(world, name, error) >= LATE_US) this.violate(world, `${name} ${error}`);
    }
  }

  private findError(machine: Machine, { own, council }: DecidedEffects, wallUs: number): string {
    const reported = this.reported.of(machine);
    const joins = own.filter(({ what, name }) => what === JOINED && name.startsWith('council ')).length;
    const bootWallUs = WALL_EPOCH_US + machine.anchorUs + LATE_US;
    for (const { what, name } of [...own, ...council]) {
      if (!PREFIXES.has(what)) continue;
      const setting = PREFIXES.get(what)! + name;
      const rivals = own.filter((one) => one.name.split('.')[0] === name.split('.')[0]);
      const decided = findInForce(own, what, name, wallUs)?.value ?? null;
      // A node reports the changes within one log, but not a return to its council's value.
      if (decided === null && joins > (rivals.length > 0 ? 0 : 1)) continue;
      const isNews = rivals.length > 0 && rivals.every(({ fromWallUs }) => fromWallUs > bootWallUs);
      const usual = what === CHANGED_PARAMETER ? machine.node.given.parameters[name as ParameterName] : 1;
      const inForce = decided ?? findInForce(council, what, name, wallUs)?.value ?? null;
      if (!(isNews || reported.has(setting)) || (what === LIMITED && inForce === null)) continue;
      this.checked++;
      const actual = reported.get(setting) ?? usual;
      const expected = inForce ?? usual;
      if (actual !== expected) return `reports ${setting} = ${actual}, but ${expected} is in force`;
    }
    return '';
  }
}

/** Returns the new value in a note, which is its innermost first argument. */
function valueOf(reason: CodedReason['args'][number]): number {
  if (typeof reason !== 'object') return Number(reason);
  return reason.args.length > 0 ? valueOf(reason.args[0]) : Number(codeOf(reason) === 'in-force');
}
