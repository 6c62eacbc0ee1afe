import { expect } from 'chai';
import { fileURLToPath } from 'node:url';
import { Envelope } from '../../../core/kernel/envelope.ts';
import type { Kind } from '../../../core/kernel/payload.ts';
import { selectInvariants, dispatchOf } from '../../../sim/checks/dispatch.ts';
import { Lineage } from '../../../sim/checks/lineage.ts';
import { simulate } from '../../../sim/run/simulate.ts';
import { createInvariants } from '../../../sim/invariants/all.ts';
import type { Watches } from '../../../sim/invariants/support/invariant.ts';
import { loadScenario } from '../../../sim/run/load.ts';
import { drawFaultSchedule, underSchedule } from '../../../sim/generators/fault-schedule.ts';
import { World } from '../../../sim/world/world.ts';
import { itLong } from '../../support/long.ts';
import { tinyScenario } from '../support/tiny-scenario.ts';

describe('invariant dispatch', () => {
  it('calls subscribed invariants in order and skips disabled ones', () => {
    const all = createInvariants(new Lineage(), true);
    const { handled, sent, noted, step, tick } = dispatchOf(all);
    const world = new World(tinyScenario());
    const envelope = new Envelope();
    const machine = world.machines[0];
    const calls: unknown[] = [];
    for (const one of all)
      for (const hook of ['onHandled', 'onSent', 'onNoted', 'onStep', 'onTick'] as const)
        one[hook] = (...given: unknown[]) => void calls.push([one.name, hook, ...given]);
    const checks = all.map((one, i) => (i === 0 ? null : one));
    const check = (
      call: (...all: never[]) => void,
      hook: string,
      given: unknown[],
      isWatching: (watches: Watches) => unknown,
    ) => {
      Reflect.apply(call, null, [checks, world, ...given]);
      const watching = all.slice(1).filter(({ watches }) => isWatching(watches));
      expect(calls.splice(0)).to.deep.equal(watching.map(({ name }) => [name, hook, world, ...given]));
    };
    handled.forEach((call, kind) =>
      check(call, 'onHandled', [envelope, 7], (of) => of.handled?.includes(kind as Kind)),
    );
    sent.forEach((call, kind) => check(call, 'onSent', [envelope], (of) => of.sent?.includes(kind as Kind)));
    noted.forEach((call, note) => check(call, 'onNoted', [envelope], (of) => of.notes?.includes(note)));
    check(step, 'onStep', [machine, 7], (of) => of.steps);
    check(tick, 'onTick', [], (of) => of.ticks);
  });

  for (const name of ['pilot-three-clusters', 'pods-at-home', 'agents-at-work', 'canary', 'late-swing'])
    itLong(`disables only invariants that have nothing to check in ${name}`, () => {
      const base = loadScenario(fileURLToPath(new URL(`../../../scenarios/${name}.yaml`, import.meta.url)));
      for (let seed = 1; seed <= 3; seed++) {
        const scenario = underSchedule({ ...base, seed }, drawFaultSchedule(base, seed));
        const { invariants } = simulate(scenario, { isChecking: true }).checker;
        const checks = selectInvariants(invariants, scenario, false);
        const resting = invariants.filter((_, i) => checks[i] === null);
        expect(resting).not.to.have.length(0);
        expect(resting.filter((one) => one.checked + one.violated > 0).map((one) => one.name)).to.deep.equal(
          [],
        );
      }
    });
});
