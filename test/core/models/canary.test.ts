import { expect } from 'chai';
import { hasKind } from '../../../core/kernel/payload.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import { EXPERIMENTAL } from '../../../core/trust/attestation.ts';
import {
  createCluster,
  pointChannelTo,
  putOnDisk,
  release,
  sendModelNews,
  versionAt,
} from '../../support/publisher.ts';
import { inEnglish } from '../../support/reasons.ts';
import { envelopeOf, SECOND_US, type NodeSpec, type Rig } from '../../support/rig.ts';
import { loadOf } from '../../../core/inference/load.ts';
import { recordJob } from '../../../core/inference/service-times.ts';
import type { RequestSpec } from '../../../core/schema/request-spec.ts';
import { codeOf } from '../../../core/wording/reason.ts';

const { cast } = createCluster(4);
/** Node names in canary order. */
const NODES = ['c1', 'c2', 'c3', 'c4'].sort(
  (one, other) => cast.rank(cast.peer(one)) - cast.rank(cast.peer(other)),
);
const [FIRST, SECOND, THIRD, LAST] = NODES;

/**
 * Starts four nodes with version 1, then releases version 2, which needs more memory and is stored only on
 * the last node.
 */
function releaseSecond(ofFirst: Partial<NodeSpec>, ofAll: Partial<NodeSpec> = {}): Rig {
  const rig = createCluster(4, (name) => ({ ...ofAll, ...(name === FIRST ? ofFirst : {}) }));
  const first = release(rig, 1, 2);
  const second = release(rig, 2, 2, { requiredMemoryBytes: 16e9 });
  for (const name of NODES) putOnDisk(rig, name, first, name !== FIRST || ofFirst.wants === undefined);
  putOnDisk(rig, LAST, second, false);
  rig.start();
  sendModelNews(rig, LAST, { entries: [second.entry], channels: [pointChannelTo(rig, second, 2, first.id)] });
  return rig;
}

const trials = (rig: Rig): string[] =>
  NODES.filter((name) => rig.node(name).models!.currents.get('m')?.isTrial);

describe('canary selection', () => {
  for (const [who, ofFirst] of [
    ['stores the model but does not run it', { wants: [] }],
    ['has too little memory for the version', { gpuMemoryBytes: 12e9 }],
    ['has too little disk space for the version', { modelDiskBytes: 3_000 }],
  ] as const)
    it(`R7.2-1: skips a node that ${who}`, () => {
      const rig = releaseSecond(ofFirst);
      rig.advance(15 * SECOND_US);
      expect(trials(rig)).to.deep.equal([SECOND]);
    });

  it('R7.2-1: includes a node that runs the model but is not trusted to distribute it', () => {
    const rig = releaseSecond({ claimedTrust: EXPERIMENTAL, attestedTrust: EXPERIMENTAL });
    rig.advance(15 * SECOND_US);
    expect(trials(rig)).to.deep.equal([FIRST]);
  });

  it('R7.2-1: lets an idle canary attract requests, however slow its earlier jobs were', () => {
    const rig = releaseSecond({});
    rig.advance(15 * SECOND_US);
    const want = { model: 'm', contextTokens: 9, prompt: { sizeBytes: 9 } } as RequestSpec;
    const [canaryUs, otherUs] = [FIRST, SECOND].map((name) => {
      const node = rig.node(name);
      // Nodes that have run no job share one state.
      node.compute = { ...node.compute!, times: [] };
      recordJob(node.compute.times, want, { generatedTokens: 9, tookUs: SECOND_US, otherJobs: 0 });
      return loadOf(node, { monoUs: node.compute.changedUs, wallUs: rig.wallOffsetUs }).serviceUs;
    });
    expect(canaryUs).to.equal(0);
    expect(otherUs).to.be.closeTo(SECOND_US, 1_000);
  });

  it('R7.2-1: replaces a canary that has left, if a node knows neither it nor its verdict', () => {
    const rig = releaseSecond({}, { parameters: { forgetUs: 20 * SECOND_US } });
    rig.crash(THIRD);
    rig.advance(90 * SECOND_US);
    expect(NODES.map((name) => name !== THIRD && versionAt(rig, name))).to.deep.equal([2, 2, false, 2]);
    rig.crash(FIRST);
    rig.advance(60 * SECOND_US);
    rig.boot(THIRD);
    rig.advance(90 * SECOND_US);
    expect(versionAt(rig, THIRD)).to.equal(2);
    const judges = [...rig.node(THIRD).models!.registry.verdicts.values()].map(({ judge }) => judge);
    expect(judges).to.deep.equal([rig.peer(THIRD)]);
  });

  it('R7.2-1: adds one canary at a time when the first is stuck', () => {
    const rig = releaseSecond({}, { parameters: { canaryWaitUs: 20 * SECOND_US } });
    const stuck = [FIRST];
    rig.drops = ({ kind, to }) => kind === kinds.CHUNK && stuck.some((name) => rig.peer(name) === to);
    rig.advance(30 * SECOND_US);
    expect(trials(rig)).to.deep.equal([SECOND]);
    rig.advance(20 * SECOND_US);
    expect(trials(rig)).to.deep.equal([SECOND, THIRD]);
  });
});

describe('a canary without requests', () => {
  const versions = (rig: Rig): number[] => NODES.map((name) => versionAt(rig, name));

  it('R7.2-4: passes a version after trial jobs, whose results it sends to nobody', () => {
    const rig = releaseSecond({});
    rig.advance(60 * SECOND_US);
    expect(versions(rig)).to.deep.equal([2, 2, 2, 2]);
    const runners = rig.sent.filter(({ kind }) => kind === kinds.INFER).map(({ from }) => from);
    expect(runners).to.deep.equal(Array(20).fill(rig.peer(FIRST)));
    const replies = [kinds.ANSWER, kinds.WORKING, kinds.REFUSED];
    expect(rig.sent.filter(({ kind }) => hasKind({ kind }, replies))).to.deep.equal([]);
  });

  it('R7.2-4: rolls back a version whose trial jobs fail', () => {
    const rig = releaseSecond({});
    rig.isInferring = false;
    for (let i = 0; i < 60; i++) {
      rig.infer(FIRST, 'broken');
      rig.advance(SECOND_US);
    }
    expect(versions(rig)).to.deep.equal([1, 1, 1, 1]);
  });

  it('R7.2-4: reports that it waits for evidence, and no other canary starts while it lives', () => {
    const rig = releaseSecond({}, { parameters: { canaryWaitUs: 80 * SECOND_US } });
    rig.isInferring = false;
    rig.advance(200 * SECOND_US);
    expect(trials(rig)).to.deep.equal([FIRST]);
    expect(rig.station(FIRST).inferring).to.have.length(1);
    const notes = rig.notes.map(({ body }) => inEnglish((body as kinds.Noted).why ?? ''));
    expect(notes.filter((note) => note.includes('waits for trial jobs'))).to.have.length(1);
    rig.crash(FIRST);
    rig.advance(45 * SECOND_US);
    expect(versions(rig).slice(1)).to.deep.equal([2, 1, 1]);
  });

  it('R7.2-4: serves a queued request before its next trial job', () => {
    const rig = releaseSecond({ slots: 1 });
    rig.isInferring = false;
    rig.advance(45 * SECOND_US);
    rig.deliver(envelopeOf(kinds.RUN, rig.peer('front'), rig.peer(FIRST), rig.want({ model: 'm' })));
    const prompts = [1, 2, 3].map(() => {
      const running = rig.station(FIRST).inferring.map(({ body }) => (body as kinds.Infer).prompt.hash);
      rig.infer(FIRST);
      rig.pump();
      return running;
    });
    expect(prompts).to.deep.equal([['trial'], ['prompt'], ['trial']]);
  });
});

describe('a node with too little memory for the version on its disk', () => {
  it('R7.2-3: refuses requests immediately, and reports the reason once', () => {
    const rig = createCluster(1, { gpuMemoryBytes: 8e9 });
    putOnDisk(rig, 'c1', release(rig, 1, 2), true);
    rig.start();
    rig.deliver(rig.ask('ann', 'front', 1, { model: 'm' }));
    rig.pump();
    expect(rig.mail.filter(({ to }) => to === rig.peer('ann')).at(-1)?.kind).to.equal(kinds.REFUSED);
    const notes = rig.sent.filter(
      ({ kind, body }) => kind === kinds.NOTED && codeOf(body.why) === 'version-exceeds-memory',
    );
    expect(notes).to.have.length(1);
  });
});
