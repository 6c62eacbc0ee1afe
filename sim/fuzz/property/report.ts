/** The parts of a failed property's message: the schedule that ran, and the token that replays it. */
import { deflateSync, inflateSync } from 'node:zlib';
import { formatDuration } from '../../../formats/units.ts';
import type { Checks } from '../../checks/suspensions.ts';
import type { ResolvedScenario } from '../../scenario/resolved.ts';
import { applyStorm, type Storm } from './apply-schedule.ts';

/** The fields of a fault schedule that the message reports in another form. */
const REPORTED = ['faults', 'malice', 'orders', 'seed', 'replacesScripted', 'skipsRecovery'];

/** Lists the faults as they ran, which is after the recovery phase has ended some and made others permanent. */
export function describeSchedule(scenario: ResolvedScenario, schedule: Storm): string[] {
  const { faults, malice: adversaries = [], orders = [], calm } = applyStorm(scenario, schedule);
  const list = (items: readonly object[]): string[] => items.map((item) => `  ${JSON.stringify(item)}`);
  const lines = faults.length + adversaries.length === 0 ? ['  none'] : list([...faults, ...adversaries]);
  if (faults.some((fault) => 'untilUs' in fault && fault.untilUs === null))
    lines.push('a fault with "untilUs":null is permanent');
  if (calm !== undefined)
    lines.push(
      `recovery starts at ${formatDuration(calm.fromUs!)}: active faults end or become permanent, and extra users send probe requests`,
    );
  if (orders.length > 0) lines.push('orders:', ...list(orders));
  const changes = Object.entries(schedule).filter(
    ([key, value]) => !REPORTED.includes(key) && JSON.stringify(value) !== '{}',
  );
  if (changes.length > 0)
    lines.push(`changes to the scenario: ${JSON.stringify(Object.fromEntries(changes))}`);
  return lines;
}

/** A token holds the schedule itself, so it outlives changes to the generators and the shrinker. */
export interface Replay {
  /** The scenario's name. */
  readonly name: string;
  /** The scenario's nodes and clusters to which the schedule refers. */
  readonly targets: readonly string[];
  readonly storm: Storm;
  readonly failOn: Checks | undefined;
}

export function encodeReplay(
  scenario: ResolvedScenario,
  schedule: Storm,
  failOn: Checks | undefined,
): string {
  const json = JSON.stringify(schedule);
  const targets = namesOf(scenario).filter((name) => json.includes(JSON.stringify(name)));
  const replay: Replay = { name: scenario.name, targets, storm: schedule, failOn };
  return deflateSync(JSON.stringify(replay)).toString('base64url');
}

export function decodeReplay(token: string, scenario: ResolvedScenario): Replay {
  const { name } = scenario;
  let replay: Replay;
  try {
    // The zlib format has a checksum, which detects a damaged token.
    replay = JSON.parse(inflateSync(Buffer.from(token, 'base64url')).toString()) as Replay;
  } catch (cause) {
    throw new RangeError("the replay token is invalid; copy all of it from the failure's message", { cause });
  }
  if (replay.name !== name)
    throw new RangeError(`the replay token belongs to the scenario ${replay.name}, not ${name}`);
  const names = namesOf(scenario);
  const missing = replay.targets.filter((target) => !names.includes(target));
  if (missing.length > 0)
    throw new RangeError(
      `the scenario no longer has ${missing.join(', ')}, which the replay token needs; remove the option replay`,
    );
  return replay;
}

function namesOf({ nodes, clusters }: ResolvedScenario): string[] {
  return [...nodes, ...clusters].map(({ name }) => name);
}
