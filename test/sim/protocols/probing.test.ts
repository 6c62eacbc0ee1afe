import { expect } from 'chai';
import { PING } from '../../../core/schema/kinds.ts';
import { simulate } from '../../../sim/run/simulate.ts';
import { tinyNode, tinyScenario } from '../support/tiny-scenario.ts';

describe('a member of a cluster with a dead node', () => {
  it('R5.2-2: still sends one probe in every period', () => {
    const other = tinyNode('france/other', 'france', 'eu/fr', ['compute']);
    const probed: number[] = [];
    simulate(
      tinyScenario({
        nodes: [...tinyScenario().nodes, other],
        workloads: [],
        faults: [{ kind: 'crash', atUs: 5e6, untilUs: null, nodes: ['france/compute'] }],
      }),
      {
        watchers: [
          {
            onSent({ nowUs, machines }, { kind, from, n }) {
              if (kind !== PING || from !== 0 || machines[from].node.membership!.probe.n !== n) return;
              if (nowUs >= 20e6 && nowUs < 50e6) probed.push(nowUs);
            },
          },
        ],
      },
    );
    expect(probed).to.have.lengthOf(30);
  });
});
