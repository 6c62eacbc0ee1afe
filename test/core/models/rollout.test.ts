import { expect } from 'chai';
import { hasKind } from '../../../core/kernel/payload.ts';
import { ACCELERATOR } from '../../../core/kernel/peers.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import { previousOf } from '../../../core/schema/model-documents.ts';
import { ORDER_CHECK, ORDER_PULL, ORDER_REMOVE, ORDER_UPDATE } from '../../../core/schema/model-bodies.ts';
import { hasCompleteCopy } from '../../../core/models/local-copies.ts';
import { isLoaded } from '../../../core/models/loading.ts';
import { LOADED } from '../../../core/models/model-state.ts';
import { FAILURE_INVALID, FAILURE_TIMED_OUT } from '../../../core/schema/infer-failures.ts';
import { ERROR_CODES } from '../../../core/schema/outcomes.ts';
import {
  createCluster,
  order,
  pointChannelTo,
  putOnDisk,
  release,
  sendModelNews,
  versionAt,
  withdraw,
  type Release,
} from '../../support/publisher.ts';
import { envelopeOf, SECOND_US, type NodeSpec, type Rig } from '../../support/rig.ts';
import { Call } from '../../support/streaming-rig.ts';

const NODES = ['c1', 'c2', 'c3'];

interface Cluster {
  readonly rig: Rig;
  readonly first: Release;
  readonly second: Release;
}

/** Starts three nodes that run version 1. The first also stores version 2. */
function start(changes: Partial<NodeSpec> = {}, terms = {}): Cluster {
  const rig = createCluster(3, changes);
  const first = release(rig, 1, 5, terms);
  const second = release(rig, 2, 5, terms);
  for (const name of NODES) putOnDisk(rig, name, first, true);
  putOnDisk(rig, 'c1', second, false);
  rig.start();
  return { rig, first, second };
}

function releaseSecond({ rig, first, second }: Cluster): void {
  sendModelNews(rig, 'c2', { entries: [second.entry], channels: [pointChannelTo(rig, second, 2, first.id)] });
}

const versions = (rig: Rig): number[] => NODES.map((name) => versionAt(rig, name));
const trials = (rig: Rig): string[] =>
  NODES.filter((name) => rig.node(name).models!.currents.get('m')!.isTrial);
const codeOf = (answer: { body: unknown } | undefined): string =>
  ERROR_CODES[(answer!.body as kinds.Refused).code];

/** Runs `count` requests on a node. Each fails with `error` unless it is empty. */
function serve(rig: Rig, node: string, count: number, error: string): void {
  for (let i = 0; i < count; i++) {
    const body = rig.want({ model: 'm', notAfterWallUs: rig.nowUs + rig.wallOffsetUs + 30 * SECOND_US });
    const n = rig.sent.length;
    rig.deliver(
      Object.assign(rig.ask('ann', 'front', n), {
        kind: kinds.RUN,
        to: rig.peer(node),
        from: rig.peer('front'),
        body,
      }),
    );
    rig.wire.length = 0;
    rig.infer(node, error);
    rig.pump();
  }
}

describe('rolling out a version', () => {
  it('R7.2-1: upgrades one canary first, and the other nodes after its trial succeeds', () => {
    const cluster = start();
    const { rig } = cluster;
    releaseSecond(cluster);
    rig.advance(15 * SECOND_US);
    expect(trials(rig)).to.have.length(1);
    expect(versions(rig).filter((version) => version === 2)).to.have.length(1);
    rig.advance(60 * SECOND_US);
    expect(versions(rig)).to.deep.equal([2, 2, 2]);
    expect(trials(rig)).to.deep.equal([]);
  });

  it('R7.2-1: keeps the old version until the new one is proven, and rolls back at once when it fails', () => {
    const cluster = start();
    const { rig, first, second } = cluster;
    releaseSecond(cluster);
    rig.advance(15 * SECOND_US);
    const [canary] = trials(rig);
    expect(rig.node(canary).models!.held.get(first.id)!.isWhole).to.equal(true);
    serve(rig, canary, 3, 'broken');
    const failedUs = rig.nowUs;
    while (versionAt(rig, canary) !== 1) rig.advance(SECOND_US);
    expect(rig.nowUs - failedUs).to.be.at.most(30 * SECOND_US);
    rig.advance(120 * SECOND_US);
    expect(versions(rig)).to.deep.equal([1, 1, 1]);
    for (const name of NODES) {
      const { registry } = rig.node(name).models!;
      expect(registry.verdicts.get(second.id)!.isGood, name).to.equal(false);
    }
  });

  it('R5.3-7: does not count invalid, timed-out and cancelled requests against a version on trial', () => {
    const cluster = start();
    const { rig, second } = cluster;
    releaseSecond(cluster);
    rig.advance(15 * SECOND_US);
    const [canary] = trials(rig);
    for (const name of NODES) if (name !== canary) rig.crash(name);
    const failures = [FAILURE_INVALID, FAILURE_TIMED_OUT, null];
    failures.forEach((failure, n) => {
      const call = new Call(rig, { model: 'm' }, n + 1);
      while (rig.station(canary).inferring.length === 0) rig.advance(SECOND_US);
      if (failure === null) call.cancel();
      call.finish({ answer: null, failure });
    });
    expect(rig.node(canary).models!.tallies.get(second.id)).to.include({ jobs: 0, failures: 0 });
  });

  it('R7.2-1: counts a job against a version on trial if the model read no token of it in ten seconds', () => {
    const cluster = start();
    const { rig, second } = cluster;
    releaseSecond(cluster);
    rig.advance(15 * SECOND_US);
    const [canary] = trials(rig);
    for (const name of NODES) if (name !== canary) rig.crash(name);
    [64, 0].forEach((promptTokens, n) => {
      const call = new Call(rig, { model: 'm' }, n + 1);
      while (rig.station(canary).inferring.length === 0) rig.advance(SECOND_US);
      rig.advance(10 * SECOND_US);
      call.finish({ answer: null, failure: FAILURE_TIMED_OUT, promptTokens });
      expect(rig.node(canary).models!.tallies.get(second.id)).to.include({ jobs: n, failures: n });
    });
  });

  it('R7.2-1: keeps a promised copy on disk if a bad verdict arrives after the previous version is gone', () => {
    const cluster = start({}, { keptIn: ['eu'] });
    const { rig, second } = cluster;
    releaseSecond(cluster);
    rig.advance(600 * SECOND_US);
    expect(versions(rig)).to.deep.equal([2, 2, 2]);
    // A second canary, which was cut off, has found the version bad.
    for (const name of NODES)
      rig.node(name).models!.registry.verdicts.set(second.id, {
        id: second.id,
        judge: rig.peer('c3'),
        isGood: false,
        signature: '',
      });
    rig.advance(5 * SECOND_US);
    expect(versions(rig)).to.deep.equal([0, 0, 0]);
    for (const name of NODES) expect(hasCompleteCopy(rig.node(name).models!, second.id), name).to.equal(true);
    for (const name of ['c1', 'c2']) rig.crash(name);
    expect(codeOf(order(rig, 'c3', ORDER_REMOVE, 15))).to.equal('NO_ELIGIBLE_NODE');
  });

  it('refuses a pull if a bad version that it must keep leaves no room for another', () => {
    const rig = createCluster(1, { modelDiskBytes: 8_000 });
    const [first, second] = [1, 2].map((version) => release(rig, version, 5, { keptIn: ['eu'] }));
    putOnDisk(rig, 'c1', first, true);
    rig.start();
    const verdict = { id: first.id, judge: rig.peer('c1'), isGood: false, signature: '' };
    rig.node('c1').models!.registry.verdicts.set(first.id, verdict);
    sendModelNews(rig, 'c1', {
      entries: [second.entry],
      channels: [pointChannelTo(rig, second, 2, first.id)],
    });
    rig.advance(5 * SECOND_US);

    // A relay of the same version has no room either, so it cannot free any.
    rig.node('c1').models!.passing.set(second.id, { untilUs: 3_600 * SECOND_US, isForOwn: true, askers: [] });
    expect(order(rig, 'c1', ORDER_PULL)?.body).to.have.nested.property('detail.code', 'model-disk-space');
  });

  it('R8.2-3: waits for approval of a new version if operators approved the previous one', () => {
    const cluster = start();
    const { rig, first, second } = cluster;
    const approve = (...ids: string[]): void => {
      for (const name of NODES) {
        const node = rig.node(name);
        const versions = new Map(ids.map((id) => [`m@sha256:${id}`, true]));
        const decided = { withheldModels: [], suspendedClusters: [], versions, capabilities: [] };
        node.config = Object.create(node.given, { decided: { value: decided } }) as typeof node.config;
      }
    };
    approve(first.id);
    releaseSecond(cluster);
    rig.advance(120 * SECOND_US);
    expect(versions(rig)).to.deep.equal([1, 1, 1]);
    approve(first.id, second.id);
    rig.advance(120 * SECOND_US);
    expect(versions(rig)).to.deep.equal([2, 2, 2]);
  });

  it('R7.2-1: repeats canary selection on an isolated node when the partition heals', () => {
    const cluster = start();
    const { rig } = cluster;
    const [, last] = ['c2', 'c3'].sort(
      (one, other) => rig.cast.rank(rig.peer(one)) - rig.cast.rank(rig.peer(other)),
    );
    const isNode = (peer: number): boolean => rig.stations.has(peer);
    rig.drops = ({ from, to }) =>
      isNode(from) && isNode(to) && from !== to && [from, to].includes(rig.peer(last));
    rig.advance(60 * SECOND_US);
    const { first, second } = cluster;
    for (const name of ['c1', last])
      sendModelNews(rig, name, {
        entries: [second.entry],
        channels: [pointChannelTo(rig, second, 2, first.id)],
      });
    rig.advance(5 * SECOND_US);
    rig.drops = () => false;
    rig.advance(20 * SECOND_US);
    expect(trials(rig)).to.have.length(1).and.not.to.include(last);
  });

  it('R7.2-1: picks another canary within a minute if the first removes the model', () => {
    const cluster = start();
    const { rig } = cluster;
    releaseSecond(cluster);
    rig.advance(15 * SECOND_US);
    const [canary] = trials(rig);
    order(rig, canary, ORDER_REMOVE);
    expect(versionAt(rig, canary)).to.equal(0);
    rig.advance(40 * SECOND_US);
    expect(trials(rig)).to.have.length(1).and.not.to.include(canary);
  });

  it('R7.2-1: repeats canary selection on a node that removes and reinstalls the model', () => {
    const cluster = start();
    const { rig } = cluster;
    const [first] = NODES.map((name) => rig.peer(name)).sort(
      (one, other) => rig.cast.rank(one) - rig.cast.rank(other),
    );
    rig.drops = ({ from, to }) => from === first || to === first;
    releaseSecond(cluster);
    rig.advance(15 * SECOND_US);
    const [canary] = trials(rig);
    rig.drops = () => false;
    rig.advance(SECOND_US);
    order(rig, canary, ORDER_REMOVE);
    order(rig, canary, ORDER_PULL);
    rig.advance(15 * SECOND_US);
    expect(versionAt(rig, canary)).to.equal(1);
  });

  it('R7.2-1: uses one canary when the publisher reverts a version and releases it again', () => {
    const { rig, first, second } = start();
    const point = (to: Release, sequence: number, before: Release): void =>
      sendModelNews(rig, 'c2', {
        entries: [second.entry],
        channels: [pointChannelTo(rig, to, sequence, before.id)],
      });
    point(second, 2, first);
    rig.advance(1.5 * SECOND_US);
    point(first, 3, first);
    rig.advance(rig.node('c1').config.parameters.canaryWaitUs + 5 * SECOND_US);
    point(second, 4, first);
    rig.advance(15 * SECOND_US);
    expect(trials(rig)).to.have.length(1);
  });

  it('R7.2-1: still runs a trial when the publisher releases the same version twice', () => {
    const cluster = start();
    const { rig, second } = cluster;
    releaseSecond(cluster);
    sendModelNews(rig, 'c2', { entries: [], channels: [pointChannelTo(rig, second, 3, second.id)] });
    rig.advance(15 * SECOND_US);
    expect(trials(rig)).to.have.length(1);
    expect(versions(rig).filter((version) => version === 2)).to.have.length(1);
    const id = 'new';
    const other = 'old';
    expect(previousOf(id, { id: other, previous: 'older' })).to.equal(other);
    expect(previousOf(id, { id, previous: other })).to.equal(other);
  });

  it('R7.2-1: returns to the previous version without a trial when the publisher reverts', () => {
    const cluster = start();
    const { rig, first, second } = cluster;
    releaseSecond(cluster);
    rig.advance(15 * SECOND_US);
    const [canary] = trials(rig);
    sendModelNews(rig, 'c2', { entries: [], channels: [pointChannelTo(rig, first, 3, second.id)] });
    while (trials(rig).length > 0) rig.advance(SECOND_US);
    expect(rig.node(canary).models!.registry.verdicts.get(second.id)?.isGood).to.equal(true);
    rig.advance(3 * SECOND_US);
    expect(versions(rig)).to.deep.equal([1, 1, 1]);
    expect(trials(rig)).to.deep.equal([]);
  });

  it('resumes a trial after the canary crashes', () => {
    const cluster = start();
    const { rig } = cluster;
    releaseSecond(cluster);
    rig.advance(15 * SECOND_US);
    const [canary] = trials(rig);
    rig.crash(canary);
    rig.advance(SECOND_US);
    rig.boot(canary);
    rig.pump();
    rig.advance(5 * SECOND_US);
    expect(trials(rig)).to.deep.equal([canary]);
    rig.advance(60 * SECOND_US);
    expect(versions(rig)).to.deep.equal([2, 2, 2]);
  });

  it('R7.2-2: upgrades a node that was offline during the rollout', () => {
    const cluster = start();
    const { rig } = cluster;
    rig.crash('c3');
    releaseSecond(cluster);
    rig.advance(60 * SECOND_US);
    rig.boot('c3');
    rig.pump();
    rig.advance(60 * SECOND_US);
    expect(versions(rig)).to.deep.equal([2, 2, 2]);
  });

  it('R7.2-2: upgrades a returning node to the last good version if the latest is bad', () => {
    const cluster = start();
    const { rig, second } = cluster;
    rig.crash('c3');
    releaseSecond(cluster);
    rig.advance(60 * SECOND_US);
    const third = release(rig, 3, 5);
    for (const name of ['c1', 'c2']) rig.crash(name);
    putOnDisk(rig, 'c1', third, false);
    for (const name of ['c1', 'c2']) rig.boot(name);
    rig.pump();
    sendModelNews(rig, 'c2', {
      entries: [third.entry],
      channels: [pointChannelTo(rig, third, 3, second.id)],
    });
    rig.advance(15 * SECOND_US);
    const [canary] = trials(rig);
    serve(rig, canary, 3, 'broken');
    rig.advance(30 * SECOND_US);
    rig.boot('c3');
    rig.pump();
    rig.advance(60 * SECOND_US);
    expect(versions(rig)).to.deep.equal([2, 2, 2]);
  });

  it('R7.2-1: does not reject a version as slow after only a few jobs', () => {
    const cluster = start();
    const { rig, first, second } = cluster;
    releaseSecond(cluster);
    rig.advance(15 * SECOND_US);
    const [canary] = trials(rig);
    const { models } = rig.node(canary);
    const none = { failures: 0, trialRuns: 0, readTokens: 0 };
    models!.tallies.set(first.id, { ...none, jobs: 40, us: 40_000_000, writtenTokens: 4_000 });
    models!.tallies.set(second.id, { ...none, jobs: 3, us: 30_000_000, writtenTokens: 300 });
    rig.advance(60 * SECOND_US);
    expect(versions(rig)).to.deep.equal([2, 2, 2]);
  });

  it('R7.2-1: rejects a slower version, but not one that only received longer prompts', () => {
    for (const [slowness, version] of [
      [1, 2],
      [2, 1],
    ]) {
      const cluster = start();
      const { rig, first, second } = cluster;
      releaseSecond(cluster);
      rig.advance(15 * SECOND_US);
      const { models } = rig.node(trials(rig)[0]);
      // A token takes 1 ms to read and 10 ms to write.
      const tally = (readTokens: number, writtenTokens: number, slow: number) => {
        const us = (readTokens * 1_000 + writtenTokens * 10_000) * slow;
        return { jobs: 20, failures: 0, trialRuns: 0, us, readTokens, writtenTokens };
      };
      models!.tallies.set(first.id, tally(10_000, 4_000, 1));
      models!.tallies.set(second.id, tally(slowness === 1 ? 80_000 : 11_000, 4_000, slowness));
      rig.advance(60 * SECOND_US);
      expect(versions(rig)).to.deep.equal([version, version, version]);
    }
  });

  it('abandons an unavailable version when the publisher releases another', () => {
    const rig = createCluster(2);
    const first = release(rig, 1);
    const second = release(rig, 2);
    putOnDisk(rig, 'c1', second, false);
    rig.start();
    sendModelNews(rig, 'c2', { entries: [first.entry], channels: [pointChannelTo(rig, first, 1)] });
    rig.advance(60 * SECOND_US);
    expect(versionAt(rig, 'c2')).to.equal(0);
    sendModelNews(rig, 'c2', { entries: [second.entry], channels: [pointChannelTo(rig, second, 2)] });
    rig.advance(10 * SECOND_US);
    expect(versionAt(rig, 'c2')).to.equal(2);
  });

  it('installs the new version directly if no node has the previous one', () => {
    const rig = createCluster(2);
    const first = release(rig, 1);
    const second = release(rig, 2);
    putOnDisk(rig, 'c1', second, false);
    rig.start();
    const channels = [pointChannelTo(rig, second, 2, first.id)];
    sendModelNews(rig, 'c1', { entries: [first.entry, second.entry], channels });
    rig.advance(60 * SECOND_US);
    expect([versionAt(rig, 'c1'), versionAt(rig, 'c2')]).to.deep.equal([2, 2]);
  });

  it('deletes a superseded version to make room on a full disk', () => {
    const rig = createCluster(2, { modelDiskBytes: 20_000 });
    const releases = [1, 2, 3].map((version) => release(rig, version));
    const [first, second, third] = releases;
    for (const one of releases) putOnDisk(rig, 'c1', one, false);
    putOnDisk(rig, 'c2', first, true);
    // The publisher released another version while this one was being fetched.
    putOnDisk(rig, 'c2', second, false);
    rig.start();
    const channels = [pointChannelTo(rig, third, 3, first.id)];
    sendModelNews(rig, 'c2', { entries: releases.map(({ entry }) => entry), channels });
    rig.advance(60 * SECOND_US);
    expect(versionAt(rig, 'c2')).to.equal(3);
  });

  describe('on a disk with room for two versions', () => {
    /** c2 runs version 1, and c1 only stores all three. `publish` points the channel at a version. */
    function startSmall(changes: Partial<NodeSpec> = {}) {
      const rig = createCluster(2, (name) =>
        name === 'c1' ? { wants: [] } : { modelDiskBytes: 20_000, ...changes },
      );
      const releases = [1, 2, 3].map((version) => release(rig, version));
      for (const one of releases) putOnDisk(rig, 'c1', one, false);
      putOnDisk(rig, 'c2', releases[0], true);
      if (changes.wants) putOnDisk(rig, 'c2', release(rig, 9, 1, { name: 'other' }), true);
      rig.start();
      const publish = (version: number, seconds: number): void => {
        const channels = [pointChannelTo(rig, releases[version - 1], version, releases[version - 2].id)];
        sendModelNews(rig, 'c2', { entries: releases.map(({ entry }) => entry), channels });
        rig.advance(seconds * SECOND_US);
      };
      const host = rig.node('c2').models!;
      const { id } = releases[1];
      const proveSecond = () =>
        host.registry.verdicts.set(id, { id, judge: rig.peer('c1'), isGood: true, signature: '' });
      return { rig, host, secondId: id, publish, proveSecond };
    }

    it('installs a version that was released during the trial of another', () => {
      const { rig, host, publish } = startSmall();
      publish(2, 15);
      expect(host.currents.get('m')!.isTrial).to.equal(true);
      publish(3, 90);
      expect(versionAt(rig, 'c2')).to.equal(3);
    });

    it('installs a version that was released during the download of another', () => {
      const { rig, host, secondId, publish } = startSmall();
      rig.drops = ({ kind }) => kind === kinds.CHUNK;
      publish(2, 8);
      expect(host.held.get(secondId)!.isWhole).to.equal(false);
      rig.drops = () => false;
      publish(3, 60);
      expect(versionAt(rig, 'c2')).to.equal(3);
    });

    it('installs a version while another model keeps the running one out of memory', () => {
      const changes = { modelDiskBytes: 21_000, gpuMemoryBytes: 10e9, wants: ['m', 'other'] };
      const { rig, host, secondId, publish, proveSecond } = startSmall(changes);
      proveSecond();
      // A long job holds the other model in memory during the upgrade.
      const body = rig.want({
        model: 'other',
        notAfterWallUs: rig.nowUs + rig.wallOffsetUs + 50 * SECOND_US,
      });
      rig.deliver(
        Object.assign(rig.ask('ann', 'front', 1), {
          kind: kinds.RUN,
          to: rig.peer('c2'),
          from: rig.peer('front'),
          body,
        }),
      );
      rig.wire.length = 0;
      rig.advance(SECOND_US);
      publish(2, 8);
      rig.infer('c2', '');
      expect(versionAt(rig, 'c2')).to.equal(2);
      expect(host.held.size).to.equal(3);
      expect(isLoaded(host, secondId)).to.equal(false);
      publish(3, 60);
      expect(versionAt(rig, 'c2')).to.equal(3);
    });

    it('installs a version in place of one that passed its trial elsewhere, but fails to load here', () => {
      const { rig, secondId, publish, proveSecond } = startSmall({ gpuMemoryBytes: 24e9 });
      rig.advance(5 * SECOND_US);
      rig.loaded = { error: 'unsupported operator', isUnread: false };
      proveSecond();
      publish(2, 20);
      expect(versionAt(rig, 'c2')).to.equal(2);
      rig.drops = ({ kind }) => kind === kinds.CHUNK;
      publish(3, 8);
      rig.drops = () => false;
      rig.loaded = { error: '', isUnread: false };
      expect(rig.node('c2').models!.held.has(secondId)).to.equal(false);
      rig.advance(60 * SECOND_US);
      expect(versionAt(rig, 'c2')).to.equal(3);
    });
  });

  it('deletes a partly fetched later version to make room after the publisher reverts', () => {
    const rig = createCluster(2, { modelDiskBytes: 20_000 });
    const releases = [1, 2, 3].map((version) => release(rig, version));
    const [first, second, third] = releases;
    for (const one of releases) putOnDisk(rig, 'c1', one, false);
    putOnDisk(rig, 'c2', first, true);
    rig.start();
    rig.drops = ({ kind }) => kind === kinds.CHUNK;
    sendModelNews(rig, 'c2', {
      entries: releases.map(({ entry }) => entry),
      channels: [pointChannelTo(rig, third, 2, first.id)],
    });
    rig.advance(8 * SECOND_US);
    expect(rig.node('c2').models!.held.get(third.id)!.isWhole).to.equal(false);
    sendModelNews(rig, 'c2', { channels: [pointChannelTo(rig, second, 3, first.id)] });
    rig.drops = () => false;
    rig.advance(60 * SECOND_US);
    expect(versionAt(rig, 'c2')).to.equal(2);
  });

  it('R7.2-3: does not swap between two idle models that do not fit in memory together', () => {
    const rig = createCluster(1, { gpuMemoryBytes: 10e9, wants: ['m', 'other'] });
    for (const name of ['m', 'other']) putOnDisk(rig, 'c1', release(rig, 1, 5, { name }), true);
    rig.start();
    rig.advance(20 * SECOND_US);
    expect(rig.sent.filter(({ kind }) => kind === kinds.LOAD_MODEL)).to.have.length(1);
  });

  it('R7.2-1: refetches a version after a lost chunk, without marking it bad', () => {
    const { rig, first } = start();
    const body = { id: first.id, error: 'a chunk is gone', isUnread: true };
    const station = rig.station('c1');
    const load = station.node.models!.loads.find(({ id }) => id === first.id)!;
    load.state = 0;
    const reported = { origin: station.node.self, originBoot: station.bootCount };
    rig.wire.push(envelopeOf(kinds.MODEL_LOADED, ACCELERATOR, station.node.self, body, reported));
    rig.pump();
    expect(versionAt(rig, 'c1')).to.equal(0);
    rig.advance(20 * SECOND_US);
    expect(versionAt(rig, 'c1')).to.equal(1);
    expect(station.node.models!.registry.verdicts.size).to.equal(0);
  });

  it('R7.2-3: retries a failed load with backoff until it succeeds', () => {
    const rig = createCluster(1);
    putOnDisk(rig, 'c1', release(rig, 1, 5), true);
    rig.loaded.error = 'out of memory';
    rig.start();
    const tries = (): number => rig.sent.filter(({ kind }) => kind === kinds.LOAD_MODEL).length;
    const counts = [60, 600, 600].map((seconds) => {
      const before = tries();
      rig.advance(seconds * SECOND_US);
      return tries() - before;
    });
    expect(counts[0]).to.be.within(3, 6);
    expect(counts[1]).to.be.within(2, 4);
    expect(counts[2]).to.be.within(1, 2);
    rig.loaded.error = '';
    rig.advance(600 * SECOND_US);
    expect(rig.node('c1').models!.loads.map(({ state }) => state)).to.deep.equal([LOADED]);
    expect(rig.node('c1').models!.setbacks.size).to.equal(0);
  });

  it('serves a request with the old version while the new one starts loading', () => {
    const { rig, first, second } = start();
    rig.loaded.error = 'out of memory';
    sendModelNews(rig, 'c1', { entries: [second.entry], channels: [pointChannelTo(rig, second, 2)] });
    rig.advance(1.5 * SECOND_US);
    rig.node('c1').models!.setbacks.clear();
    serve(rig, 'c1', 1, '');
    const run = rig.sent.filter(({ kind }) => kind === kinds.INFER);
    expect(run.map(({ body }) => (body as kinds.Infer).version)).to.deep.equal([first.id]);
  });

  it('R7.2-2: serves a withdrawn version only until the withdrawal deadline', () => {
    const { rig, first } = start();
    const boundUs = rig.nowUs + rig.wallOffsetUs + 20 * SECOND_US;
    sendModelNews(rig, 'c1', { withdrawals: [withdraw(rig, first, boundUs)] });
    rig.advance(18 * SECOND_US);
    expect(versions(rig)).to.deep.equal([1, 1, 1]);
    rig.advance(4 * SECOND_US);
    expect(versions(rig)).to.deep.equal([0, 0, 0]);
    const before = rig.sent.length;
    serve(rig, 'c1', 1, '');
    expect(rig.sent.slice(before).some(({ kind }) => kind === kinds.INFER)).to.equal(false);
  });

  it('R7.2-3: unloads the old version first if both do not fit in memory', () => {
    const cluster = start({ gpuMemoryBytes: 10e9 });
    const { rig, first, second } = cluster;
    releaseSecond(cluster);
    rig.advance(75 * SECOND_US);
    expect(versions(rig)).to.deep.equal([2, 2, 2]);
    for (const name of NODES) {
      const reported = rig.sent
        .filter(
          ({ from, kind }) =>
            from === rig.peer(name) && hasKind({ kind }, [kinds.LOAD_MODEL, kinds.UNLOAD_MODEL]),
        )
        .map(({ kind, body }) => [kind, (body as { id: string }).id]);
      expect(reported).to.deep.equal([
        [kinds.LOAD_MODEL, first.id],
        [kinds.UNLOAD_MODEL, first.id],
        [kinds.LOAD_MODEL, second.id],
      ]);
    }
  });
});

describe('model commands', () => {
  it('R7.2-1: checkVersion returns the installed and latest versions', () => {
    const cluster = start();
    const { rig, first, second } = cluster;
    releaseSecond(cluster);
    const answer = order(rig, 'c3', ORDER_CHECK, 1)!;
    expect(answer.body).to.deep.equal({
      model: 'm',
      installed: { id: first.id, version: 1 },
      latest: { id: second.id, version: 2 },
      isLoaded: true,
    });
  });

  it('a command is refused unless it comes from the node’s operator', () => {
    const { rig } = start();
    Object.assign(rig.ask('ann', 'c1', 9), { kind: kinds.MODEL, body: { order: ORDER_REMOVE, model: 'm' } });
    rig.pump();
    expect(codeOf(rig.outcomes('ann', 9)[0])).to.equal('NOT_ADMITTED');
    expect(versionAt(rig, 'c1')).to.equal(1);
  });

  it('pullModel replies once the model is complete, and refuses an unknown model', () => {
    const { rig } = start();
    expect(order(rig, 'c1', ORDER_REMOVE, 5, 1)!.kind).to.equal(kinds.MODEL_STATE);
    expect(versionAt(rig, 'c1')).to.equal(0);
    expect(rig.node('c1').models!.held.size).to.be.at.most(1);
    expect(order(rig, 'c1', ORDER_PULL, 10, 2)!.kind).to.equal(kinds.MODEL_STATE);
    expect(versionAt(rig, 'c1')).to.equal(1);
    const bare = createCluster(1).start();
    expect(codeOf(order(bare, 'c1', ORDER_PULL, 1))).to.equal('UNKNOWN_MODEL');
  });

  it('pullModel is aborted or refused for a withdrawn version', () => {
    const rig = createCluster(1);
    const first = release(rig, 1);
    rig.start();
    sendModelNews(rig, 'c1', { entries: [first.entry], channels: [pointChannelTo(rig, first, 1)] });
    expect(order(rig, 'c1', ORDER_PULL, 5, 1)).to.equal(undefined);
    sendModelNews(rig, 'c1', { withdrawals: [withdraw(rig, first, rig.nowUs + rig.wallOffsetUs)] });
    rig.advance(2 * SECOND_US);
    const operator = rig.peer('operator 1 of france');
    expect(codeOf(rig.mail.find(({ to }) => to === operator))).to.equal('NO_ELIGIBLE_NODE');
    expect(codeOf(order(rig, 'c1', ORDER_PULL, 1, 2))).to.equal('NO_ELIGIBLE_NODE');
  });

  it('R7.2-1: updateModel makes the node try the new version, and is refused when it is rolled back', () => {
    for (const isGood of [true, false]) {
      const cluster = start();
      const { rig } = cluster;
      releaseSecond(cluster);
      expect(order(rig, 'c3', ORDER_UPDATE, 8)).to.equal(undefined);
      expect(trials(rig)).to.include('c3');
      if (!isGood) serve(rig, 'c3', 3, 'broken');
      rig.advance(60 * SECOND_US);
      const operator = rig.peer('operator 1 of france');
      const answer = rig.mail.find(({ to }) => to === operator);
      expect(answer!.kind, String(isGood)).to.equal(isGood ? kinds.MODEL_STATE : kinds.REFUSED);
      expect(versionAt(rig, 'c3')).to.equal(isGood ? 2 : 1);
    }
  });

  it('R7.2-1: removeModel refuses to drop the last copy that the region is promised', () => {
    const { rig } = start({}, { keptIn: ['eu'] });
    expect(order(rig, 'c1', ORDER_REMOVE, 15, 1)!.kind).to.equal(kinds.MODEL_STATE);
    expect(order(rig, 'c2', ORDER_REMOVE, 15, 2)!.kind).to.equal(kinds.MODEL_STATE);
    expect(codeOf(order(rig, 'c3', ORDER_REMOVE, 15, 3))).to.equal('NO_ELIGIBLE_NODE');
    expect(versions(rig)).to.deep.equal([0, 0, 1]);
  });

  it('R7.2-1: a later pull cancels a pending removal', () => {
    const { rig } = start({}, { keptIn: ['eu'] });
    const operator = rig.peer('operator 1 of france');
    const reported = { kind: kinds.MODEL, from: operator, origin: operator, to: rig.peer('c1') };
    for (const [i, which] of [ORDER_REMOVE, ORDER_PULL].entries())
      Object.assign(rig.ask('ann', 'front', 50 + i), reported, { body: { order: which, model: 'm' } });
    rig.pump();
    rig.advance(10 * SECOND_US);
    const answers = rig.sent.filter(({ to }) => to === operator).map(({ kind, n }) => [n, kind]);
    expect(answers).to.deep.equal([
      [50, kinds.REFUSED],
      [51, kinds.MODEL_STATE],
    ]);
    expect(versions(rig)).to.deep.equal([1, 1, 1]);
  });

  it('R7.2-1: concurrent removals on two nodes leave at least one copy', () => {
    const { rig } = start({}, { keptIn: ['eu'] });
    order(rig, 'c1', ORDER_REMOVE, 15, 1);
    const operator = rig.peer('operator 1 of france');
    for (const [i, name] of ['c2', 'c3'].entries()) {
      const to = rig.peer(name);
      const body = { order: ORDER_REMOVE, model: 'm' };
      Object.assign(rig.ask('ann', 'front', 50 + i), {
        kind: kinds.MODEL,
        from: operator,
        origin: operator,
        to,
        body,
      });
    }
    rig.pump();
    rig.advance(10 * SECOND_US);
    expect(versions(rig).filter((version) => version > 0).length).to.be.at.least(1);
  });
});
