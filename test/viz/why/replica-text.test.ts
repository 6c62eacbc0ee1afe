import { expect } from 'chai';
import { simulate } from '../../../sim/run/simulate.ts';
import type { ResolvedFault } from '../../../sim/scenario/resolved.ts';
import { Histories } from '../../../viz/data/histories.ts';
import { HOME, podScenario } from '../../sim/support/pod-scenario.ts';

const HOSTS = ['france/host-1', 'france/host-2', 'france/host-3'];
const fault = (kind: string, fromS: number, untilS: number | null) =>
  ({
    kind,
    atUs: fromS * 1e6,
    untilUs: untilS === null ? null : untilS * 1e6,
    nodes: HOSTS,
  }) as ResolvedFault;

/** Simulates two pods under the faults, and returns the final number of replicas according to the recording. */
function countCopies(...faults: ResolvedFault[]): number {
  const histories = new Histories();
  const pods = { people: 2, meanGapUs: 300_000, untilUs: 20e6, policies: [HOME] };
  const reel = { frame() {}, story() {}, fact: histories.take.bind(histories) };
  simulate(podScenario(pods, { durationUs: 40e6, faults }), { reel });
  return [...histories.pods.values()].reduce((sum, { copies }) => sum + copies.size, 0);
}

describe('replicas in a recorded run', () => {
  it('remain on crashed hosts until their disks are wiped', () => {
    expect(countCopies(fault('crash', 30, null))).to.equal(6);
    expect(countCopies(fault('crash', 30, null), fault('wipe', 33, 34))).to.equal(0);
  });

  it('reappear with a restored backup, and disappear if the backup predates them', () => {
    expect(countCopies(fault('restore', 28, 36), fault('wipe', 30, 32))).to.equal(6);
    expect(countCopies(fault('restore', 2, 36))).to.equal(0);
  });

  it('disappear in a crash after lost writes or bit rot', () => {
    expect(countCopies(fault('lostWrite', 2, 36), fault('crash', 30, 32))).to.equal(0);
    expect(countCopies(fault('bitRot', 29, null), fault('crash', 30, 32))).to.equal(0);
  });
});
