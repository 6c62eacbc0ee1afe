/** Prepares the scenario that an explorer's file embeds. Tables and logs lose their names, ids and unused columns. */
import { stringify } from 'yaml';
import { parseSource } from '../../formats/source.ts';
import { simulateAggregate } from '../../sim/aggregate/simulation.ts';
import { inlineMembers } from '../../sim/scenario/aggregate/write-members.ts';
import { FILES_ON_DISK } from '../../sim/scenario/read-scenario.ts';
import { ScenarioError } from '../../sim/scenario/scenario-error.ts';
import { ViewError } from '../../viz/data/view.ts';
import { Explorable } from '../../viz/explorer/explorable.ts';
import type { Positions } from '../../viz/explorer/plan.ts';
import type { OpenedScenario } from '../../viz/playground-start.ts';
import { openScenarioText } from './playground.ts';

/**
 * `original` is the scenario in `text`.
 * @throws ViewError if a slider needs the original table or log
 */
export function withoutNames(file: string, text: string, original: Explorable): OpenedScenario {
  const { data } = parseSource(file, text).source!;
  if (!('members' in data || 'traces' in data)) return openScenarioText(file, text);
  // Keys that start with `x-` only hold anchors, which may be the rows themselves.
  const sections = Object.entries({ ...data, ...inlineMembers(data, original.scenario) }).filter(
    ([key]) => !key.startsWith('x-'),
  );
  const rewritten = stringify(Object.fromEntries(sections), { lineWidth: 0, aliasDuplicateObjects: false });
  const { controls } = original.section;
  const refusal = (name: string): ViewError =>
    new ViewError(
      `${file}: the control "${name}" changes how "members" or "traces" is read, but an export embeds only the result, without names; remove the control, or explore without --export`,
    );
  const direct = controls.find(({ paths }) => paths.some((path) => /^(members|traces)\b/.test(path)));
  if (direct !== undefined) throw refusal(direct.name);
  const copy = new Explorable(file, rewritten, FILES_ON_DISK);
  const baselines = controls.map(({ baseline }) => baseline);
  // Other settings, such as the duration, can also change the rows. The far end of each slider would show that.
  for (const [i, { name, values, baseline }] of controls.entries())
    if (
      !haveSameResult(
        original,
        copy,
        baselines.with(i, 2 * baseline < values.length - 1 ? values.length - 1 : 0),
      )
    )
      throw refusal(name);
  return openScenarioText(file, rewritten);
}

function haveSameResult(one: Explorable, other: Explorable, positions: Positions): boolean {
  try {
    return (
      simulateAggregate(one.resolve(positions)).digest === simulateAggregate(other.resolve(positions)).digest
    );
  } catch (error) {
    if (error instanceof ScenarioError) return false;
    throw error;
  }
}
