import { expect } from 'chai';
import { LiveRecorder } from '../../../live/recording/live-recorder.ts';
import { LiveStandings } from '../../../live/recording/live-standings.ts';
import type { StandingReport } from '../../../live/recording/standing-report.ts';
import { findChanges } from '../../../viz/data/standings.ts';
import type { NodeReport } from '../../../live/recording/report-messages.ts';
import type { NodeView, MemberStatus } from '../../../live/node/node-view.ts';
import type { FrameHeader } from '../../../sim/record/frame.ts';
import { until } from '../support/pilot.ts';

const NAMES = ['france/a', 'france/b', 'france/c', 'japan/a'];

const HEADER: FrameHeader = {
  format: 1,
  source: 'live',
  name: 'pilot',
  about: '',
  seed: 1,
  durationUs: 0,
  periodUs: 1_000_000,
  regions: [],
  clusters: [],
  peerings: [],
  faults: [],
  nodes: NAMES.map((name) => ({
    name,
    cluster: name.split('/')[0]!,
    region: 'eu/fr',
    types: [],
    trust: 3,
    models: [],
  })),
};

function reportOf(opinions: MemberStatus[], pods: NodeView['pods'] = null): NodeReport {
  const view = { members: [3, 0, 0, 0], directory: null, agents: [], opinions, pods };
  const quiet = {
    load: 0,
    queued: 0,
    open: 0,
    isDiskFull: false,
    decisions: null,
    isPriced: false,
    traffic: [],
  };
  return { type: 'report', state: 'up', view, ...quiet };
}

describe('the live recorder', function () {
  this.timeout(10_000);

  it('records a request that ends just before it closes, once', () => {
    const recorder = new LiveRecorder(HEADER, NAMES);
    const trace = {
      request: 'ann/1/1',
      askedWallUs: recorder.startedWallUs,
      endedWallUs: recorder.startedWallUs,
      model: 'near',
      outcome: 'OK',
      servedBy: null,
      server: 'france/a',
      detail: '',
    } as const;
    recorder.onMessage(0, { type: 'ended', story: trace, priority: 0, computedUs: 0 });
    recorder.close();
    recorder.close();
    expect(recorder.source.traces.map(({ id }) => id)).to.deep.equal(['france/a/1/1']);
    expect(recorder.source.frames.map(({ outcomes }) => outcomes)).to.deep.equal([{ OK: 1 }]);
  });

  it('records the majority view of each member, changes to that view, and pod counts', async () => {
    const recorder = new LiveRecorder(HEADER, NAMES);
    const { frames } = recorder.source;
    const shelf = { held: 2, bytes: 10, short: 1, deleting: 1, missing: ['france/c', 'nobody known'] };
    recorder.onMessage(0, reportOf([['france/c', 'dead']], shelf));
    recorder.onMessage(1, reportOf([['france/c', 'dead']]));
    recorder.onMessage(2, reportOf([['france/a', 'suspect']]));
    recorder.onMessage(3, reportOf([]));
    expect(await until(() => frames.length === 1, 3_000)).to.equal(true);
    // Only one of two peers suspects france/a, which is not a majority.
    expect(frames[0]).to.deep.include({ regards: [[2, 'dead']], pods: [[0, 2, 1, 1]], awaited: [[0, 2]] });
    expect(frames[0]!.changes!.map(({ node, what }) => [node, what])).to.deep.equal([[2, 'dead']]);
    recorder.onMessage(0, reportOf([], shelf));
    recorder.onMessage(1, reportOf([]));
    recorder.onMessage(2, reportOf([]));
    expect(await until(() => frames.length === 2, 3_000)).to.equal(true);
    expect(frames[1]!.regards).to.deep.equal([]);
    expect(frames[1]!.changes!.map(({ node, what }) => [node, what])).to.deep.equal([[2, 'back']]);
    recorder.close();
  });

  it('records a restart even if the cluster never declared the node dead', async () => {
    const recorder = new LiveRecorder(HEADER, NAMES);
    const { frames } = recorder.source;
    for (const node of NAMES.keys()) recorder.onMessage(node, reportOf([]));
    recorder.onState(1, 'down');
    recorder.onState(1, 'starting');
    recorder.onMessage(1, reportOf([]));
    recorder.onMessage(1, reportOf([]));
    expect(await until(() => frames.length === 2, 3_000)).to.equal(true);
    const reported = frames.map(({ changes }) => changes!.map(({ node, what }) => [node, what]));
    expect(reported).to.deep.equal([
      [
        [1, 'down'],
        [1, 'up'],
      ],
      [],
    ]);
    // Events carry their frame's time, so that jumping to an event shows the node's new state.
    expect(frames[0]!.changes!.map(({ timeUs }) => timeUs)).to.deep.equal(Array(2).fill(frames[0]!.timeUs));
    recorder.close();
  });

  it('does not count a finished request as open', async () => {
    const recorder = new LiveRecorder(HEADER, NAMES);
    const { frames } = recorder.source;
    recorder.onMessage(0, { ...reportOf([]), open: 2 });
    recorder.onMessage(0, {
      type: 'ended',
      story: {
        request: 'a/1',
        askedWallUs: 0,
        endedWallUs: 1,
        model: 'm',
        detail: '',
        outcome: 'OVERLOADED',
        servedBy: null,
        server: null,
      },
      priority: null,
      computedUs: null,
    });
    expect(await until(() => frames.length === 1, 3_000)).to.equal(true);
    expect(frames[0]).to.deep.include({ outcomes: { OVERLOADED: 1 }, open: 1 });
    recorder.close();
  });

  it('records which nodes lag behind on decisions, and keeps the most complete report of a proposal', async () => {
    const recorder = new LiveRecorder(HEADER, NAMES);
    const { source } = recorder;
    const rules = {
      cluster: 'france',
      sinceUs: 5,
      operators: [],
      threshold: 1,
      quorum: 2,
      tracks: [],
      settings: [],
    };
    const proposal = {
      id: 'a1',
      cluster: 'france',
      title: 'one',
      author: 'operator 1',
      track: 'policy',
      changes: [],
      proposedUs: 10,
      opensUs: 10,
      closesUs: 20,
      extendedUs: null,
      droppedUs: null,
      said: [{ atUs: 12, operator: 'operator 1', choice: 'yes' as const, to: null }],
      tallies: [],
      polls: [],
      entries: [],
    };
    const tell = (node: number, height: number | null, proposedUs: number, ballots: number): void => {
      recorder.onMessage(node, { ...reportOf([]), decisions: height });
      const sent = Array.from({ length: ballots }, () => proposal.said[0]!);
      const decisions = {
        proposals: [{ ...proposal, proposedUs, said: sent }],
        rules: [{ ...rules, quorum: 2 + height! }],
      };
      if (height !== null) recorder.onMessage(node, { type: 'decisions', decisions });
    };
    tell(0, 2, 10, 1);
    tell(1, 1, 11, 1);
    tell(2, null, 0, 0);
    recorder.onMessage(3, reportOf([]));
    expect(await until(() => source.frames.length === 1, 3_000)).to.equal(true);
    expect(source.frames[0]!.behind).to.deep.equal([
      [1, 1],
      [2, 3],
    ]);
    expect(source.decisions.proposals.map(({ proposedUs }) => proposedUs)).to.deep.equal([10]);
    expect(source.decisions.rules.map(({ quorum }) => quorum)).to.deep.equal([4]);
    tell(1, 2, 11, 2);
    expect(source.decisions.proposals.map(({ proposedUs }) => proposedUs)).to.deep.equal([11]);
    expect(source.decisions.rules).to.have.length(1);
    recorder.close();
  });
});

describe('the models and trust levels of a live federation', () => {
  const header = {
    ...HEADER,
    clusters: ['france', 'japan'].map((name) => ({ name, label: name, region: '' })),
  };
  const trustOf = (node: number, level: number) => ({ id: NAMES[node]!, level, claimed: 4, vouchers: [] });
  const standingOf = (node: number, more: Partial<StandingReport> = {}): StandingReport => ({
    own: trustOf(node, 3),
    listed: [],
    ceilings: [],
    models: [],
    releases: null,
    ...more,
  });
  const ALL = [true, true, true, true];

  it('sends only changes, and lets only a running index node of the same cluster override a level', () => {
    const standings = new LiveStandings(header, NAMES);
    standings.take(0, standingOf(0, { listed: [trustOf(1, 2), trustOf(3, 1)] }));
    for (const node of [1, 3]) standings.take(node, standingOf(node));
    const levels = (isReporting: boolean[]) =>
      standings.takeNews(isReporting)?.nodes.map((one) => one?.level);
    expect(levels(ALL)).to.deep.equal([3, 2, undefined, 3]);
    standings.take(1, standingOf(1));
    expect(levels(ALL)).to.equal(undefined);
    expect(levels([false, true, true, true])).to.deep.equal([3, 3, undefined, 3]);
  });

  it('shows the revocation of a node that is down', () => {
    const standings = new LiveStandings(header, NAMES);
    for (const node of [0, 1]) standings.take(node, standingOf(node));
    standings.takeNews(ALL);
    standings.take(0, standingOf(0, { ceilings: [[NAMES[1]!, 1]] }));
    const { nodes } = standings.takeNews([true, false, true, true])!;
    expect(nodes[1]).to.include({ level: 1, why: 'revoked by an attestor' });
  });

  it('does not report a version that a node already had as newly published', () => {
    const standings = new LiveStandings(header, NAMES);
    const release = (version: number) => ({
      model: 'm',
      version,
      stableAt: version,
      hasFailed: false,
      withdrawnWallMs: null,
    });
    standings.take(0, standingOf(0));
    const first = standings.takeNews(ALL)!;
    standings.take(1, standingOf(1, { models: [['m', 9]], releases: [release(9)] }));
    const second = standings.takeNews(ALL)!;
    expect(findChanges(header, first, second, 1)).to.deep.equal([]);
    standings.take(0, standingOf(0, { releases: [release(10)] }));
    const third = standings.takeNews(ALL)!;
    expect(third.registries[0]!.map(({ isStable }) => isStable)).to.deep.equal([true, false]);
    expect(findChanges(header, second, third, 2).map(({ text }) => text)).to.deep.equal([
      'm version 10 was published',
    ]);
  });
});
