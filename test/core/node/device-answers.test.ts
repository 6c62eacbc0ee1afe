import { expect } from 'chai';
import type { DeviceCaller } from '../../../core/base/device-calls.ts';
import { findDeviceCallers } from '../../../core/node/device-answers.ts';
import { simulate } from '../../../sim/run/simulate.ts';
import { loadScenario } from '../../../sim/run/load.ts';
import type { Watcher } from '../../../sim/world/world.ts';
import { itLong } from '../../support/long.ts';

describe('the caller of each pending device request', () => {
  const scenarios: [string, DeviceCaller[]][] = [
    ['small-world', ['affiliation', 'agents', 'directory', 'known-hosts', 'membership', 'models', 'pods']],
    ['split-decision', ['features']],
  ];
  for (const [scenario, askers] of scenarios) {
    itLong(`can be derived from the node’s state throughout ${scenario}`, () => {
      const seen = new Set<DeviceCaller>();
      const onHandled: Watcher['onHandled'] = ({ machines }, { to }) => {
        const node = machines[to]?.node;
        if (node === undefined) return;
        for (const [n, asker] of findDeviceCallers(node)) {
          seen.add(asker);
          if (node.askers?.get(n) !== asker) expect.fail(`device request ${n} should belong to ${asker}`);
        }
      };
      simulate(loadScenario(`scenarios/${scenario}.yaml`), { watchers: [{ onHandled }] });
      expect([...seen]).to.include.members(askers);
    });
  }
});
