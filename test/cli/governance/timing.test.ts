import { expect } from 'chai';
import { describeTiming, findLateConfirmations } from '../../../cli/governance/timing.ts';
import { listUnconfirmed } from '../../../live/client/expiry.ts';
import { findDateWarnings } from '../../../live/client/governance-warnings.ts';
import { formatTime } from '../../../live/client/times.ts';
import { change } from '../../core/governance/assembly.ts';
import { LosingAssembly } from '../../core/governance/log/lost-validators.ts';

const DAY_US = 86_400e6;

describe('decisions that pass but do not apply', () => {
  it('names the date for which decisions wait after the clocks were ahead', () => {
    const cluster = new LosingAssembly(3, 0);
    const { archive } = cluster.stateOf('n1');
    cluster.rig.wallOffsetUs += 31 * DAY_US;
    cluster.setRetries('n1', 4);
    cluster.rig.wallOffsetUs -= 31 * DAY_US;
    cluster.setRetries('n1', 7);
    const { wallUs } = cluster;
    const date = formatTime(archive.chain.wallUs, wallUs);
    expect(cluster.retries).to.not.include(7);
    expect(describeTiming({ archive, wallUs }, archive.chain.names[2])).to.deep.equal([
      `not in force until ${date}`,
    ]);
    expect(findDateWarnings(archive, wallUs)[0].message).to.include(date);

    cluster.rig.wallOffsetUs += archive.chain.wallUs - wallUs;
    cluster.advance(60);
    expect(cluster.retries).to.deep.equal([7]);
    expect(findDateWarnings(archive, cluster.wallUs)).to.deep.equal([]);
  });

  for (const days of [29, 31])
    it(`says whether a confirmation that is counted after ${days} days came too late`, () => {
      const cluster = new LosingAssembly(3, 0);
      const { archive } = cluster.stateOf('n1');
      cluster.decide('n1', 'emergency', change('parameter', { name: 'retries', value: 7 }));
      const id = cluster.propose(1, 'membership', [change('confirm', { name: archive.chain.head })]);
      for (const one of [1, 2, 3]) cluster.vote(one, id, true);
      cluster.rig.wallOffsetUs += days * DAY_US;
      const log = { archive, wallUs: cluster.wallUs };
      const warnings = findLateConfirmations(log, id, archive.open.get(id)!.proposal!);
      cluster.advance(60);
      const remedies = listUnconfirmed(archive, cluster.wallUs).map(({ remedy }) => remedy);
      expect(cluster.retries).to.deep.equal([days > 30 ? 2 : 7]);
      for (const lines of [warnings, remedies, describeTiming(log, archive.chain.names[2])])
        expect(lines.join()).to.match(days > 30 ? /too late.*propose --track emergency/ : /^$/);
    });
});
