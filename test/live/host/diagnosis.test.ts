import { expect } from 'chai';
import { groupByCause } from '../../../formats/problem-groups.ts';
import { error } from '../../../live/ops/problem.ts';
import { diagnose, type Facts } from '../../../live/host/diagnosis.ts';
import { DAY_MS } from '../../../live/host/expiry.ts';
import type { NodeReport } from '../../../live/host/node-report.ts';
import type { ProbedMember } from '../../../live/host/reachability.ts';

const HEALTHY: Facts = {
  folder: 'n',
  settings: null,
  report: null,
  members: [],
  ownProbe: null,
  ports: [],
  expiries: [],
  disk: { freeBytes: 5e10, totalBytes: 1e11, dataBytes: 0 },
  isKeyExposed: false,
  damagedLogs: [],
};

function found(changes: Partial<Facts>): string[] {
  return diagnose({ ...HEALTHY, ...changes }).map(({ severity, message }) => `${severity}: ${message}`);
}

function withClocks(...offsets: number[]): Partial<Facts> {
  const members = offsets.map((clockOffsetMs, i): ProbedMember => ({
    id: `${i}`,
    name: `n${i}`,
    roles: [],
    address: '',
    state: 'alive',
    release: null,
    incompatibility: null,
    probe: { failure: null, clockOffsetMs },
  }));
  return { members };
}

describe('the diagnosis of node status', () => {
  it('blames this clock only if the other members agree with each other', () => {
    expect(found(withClocks(0, 900))).to.deep.equal([]);
    expect(found(withClocks(60_000, 60_400))).to.deep.equal([
      'warning: The clock of this machine is 60 s behind the other members.',
    ]);
    expect(found(withClocks(0, -400_000))).to.deep.equal([
      "error: The clock of n1 is 400 s behind this machine's.",
    ]);
  });

  it('leads the restarted survivor of two nodes to the removal of the other', () => {
    const [partner] = withClocks(0).members!;
    const members: ProbedMember[] = [
      { ...partner, state: 'unknown', probe: { failure: 'refused', detail: '' } },
    ];
    const report = {
      readiness: { phase: 'ready', isReady: true },
      staleSettings: [],
    } as unknown as NodeReport;
    expect(diagnose({ ...HEALTHY, members, report })[0].remedy).to.match(/--remove-node n0$/);
  });

  it('warns 60 days before an expiry date', () => {
    const inDays = (days: number) =>
      found({ expiries: [{ what: 'the admission', untilMs: Date.now() + days * DAY_MS, remedy: 'renew' }] });
    expect(inDays(60.5)).to.deep.equal([]);
    expect(inDays(59.5).join()).to.match(/^warning: The admission expires on .*, in 59 days/);
    expect(inDays(-0.5).join()).to.match(/^error: The admission expired/);
  });

  it('warns of a low disk before it is full', () => {
    const withFree = (freeBytes: number) => found({ disk: { ...HEALTHY.disk, freeBytes } }).join();
    expect(withFree(5e8)).to.match(/^warning: The disk has only 500 MB/);
    expect(withFree(0)).to.match(/^error: The disk is full/);
  });

  it('advises a refused node to stop, instead of leading it to a reset', () => {
    const members: ProbedMember[] = [{ ...withClocks(0).members![0], state: 'dead', isRefusing: true }];
    const problems = [error('replicas', 'No majority.', 'Run reset-majority.')];
    const report = {
      readiness: null,
      staleSettings: [],
      pods: null,
      service: { problems },
    } as unknown as NodeReport;
    const [first, ...others] = groupByCause(diagnose({ ...HEALTHY, members, report, isKeyExposed: true }));
    expect(first.effects).to.include('No majority.');
    expect(first.remedy).to.match(/Next step: .*stop it and erase its folder/);
    expect(others.map(({ area }) => area)).to.deep.equal(['settings']);
  });
});
