import { expect } from 'chai';
import { ACCELERATOR } from '../../../../core/kernel/peers.ts';
import {
  ANSWER,
  CROSS,
  INFER,
  INFERRED,
  NOTED,
  POD_COPY,
  POD_WRITTEN,
  RUN,
  TESTIMONY,
} from '../../../../core/schema/kinds.ts';
import { AnswerProvenanceCheck } from '../../../../sim/invariants/requests/answer-provenance.ts';
import { ContentReferencesCheck } from '../../../../sim/invariants/runtime/content-references.ts';
import { PromptResidencyCheck } from '../../../../sim/invariants/requests/prompt-residency.ts';
import { RequiredTrustCheck } from '../../../../sim/invariants/trust/required-trust.ts';
import { RequestedTrustCheck } from '../../../../sim/invariants/trust/requested-trust.ts';
import type { UserRequest } from '../../../../sim/people/users/user-request.ts';
import type { TestEnvelope } from '../../../support/test-envelope.ts';
import {
  FRANCE_COMPUTE,
  FRANCE_FRONT,
  sent,
  createStage,
  US_COMPUTE,
  US_FRONT,
  type Stage,
} from '../stage.ts';

const answer = (hash: string, servedBy = US_COMPUTE) => ({
  answer: { hash, sizeBytes: 1, keyId: 0 },
  contextTokens: 1,
  generatedTokens: 1,
  servedBy,
  cluster: 'us-east',
  region: 'americas/us-east',
  stage: 2,
  provider: 'simulated',
  queuedUs: 0,
  computedUs: 1,
});

/** Records that the node's accelerator computed `made` from the request's prompt. */
function compute({ world, lineage }: Stage, node: number, { want }: UserRequest, made: string): void {
  const job = { originBoot: world.machines[node].bootCount, n: 77 };
  const [request] = world.users.requests;
  lineage.onSent(
    world,
    sent(request, { kind: INFER, from: node, to: ACCELERATOR, ...job, body: { ...want, contexts: [] } }),
  );
  const body = { answer: { hash: made, sizeBytes: 1, keyId: 0 } };
  lineage.onHandled(world, sent(request, { kind: INFERRED, from: ACCELERATOR, to: node, ...job, body }));
}

describe('content lineage', () => {
  it('traces an answer to its prompt, request and node', () => {
    const stage = createStage();
    const { lineage, european, unrestricted } = stage;
    compute(stage, US_COMPUTE, unrestricted, 'made');
    expect(lineage.derivesFrom('made', unrestricted.want.prompt.hash)).to.equal(true);
    expect(lineage.derivesFrom('made', european.want.prompt.hash)).to.equal(false);
    expect(lineage.requestsOf('made')).to.deep.equal([unrestricted]);
    expect(lineage.isMadeBy('made', US_COMPUTE)).to.equal(true);
    expect(lineage.isMinted('made up')).to.equal(false);
  });

  it('ignores an inference result that comes from a peer instead of the accelerator', () => {
    const { world, lineage, unrestricted } = createStage();
    const body = { answer: { hash: 'forged', sizeBytes: 1, keyId: 0 } };
    lineage.onHandled(world, sent(unrestricted, { kind: INFERRED, from: FRANCE_FRONT, to: US_FRONT, body }));
    expect(lineage.isMinted('forged')).to.equal(false);
  });

  it('tracks in-memory copies and drops them when the node restarts', () => {
    const { world, lineage, unrestricted } = createStage();
    const { hash } = unrestricted.want.prompt;
    lineage.onHandled(
      world,
      sent(unrestricted, { kind: RUN, from: US_FRONT, to: US_COMPUTE, body: unrestricted.want }),
    );
    expect(lineage.copiesOf(hash, world.machines)).to.deep.equal([{ node: US_COMPUTE, place: 'memory' }]);
    world.machines[US_COMPUTE].startCount++;
    expect(lineage.copiesOf(hash, world.machines)).to.deep.equal([]);
  });
});

describe('content invariants', () => {
  it('trust-earned detects a replica host or primary whose trust level is too low', () => {
    const { world, lineage, unrestricted } = createStage();
    const invariant = new RequiredTrustCheck(lineage);
    const copyTo = (encryptionRequired: boolean): TestEnvelope => {
      const body = { policy: { terms: { policy: { encryptionRequired } } } };
      return sent(unrestricted, { kind: POD_COPY, from: US_FRONT, to: US_COMPUTE, body });
    };
    const written = sent(unrestricted, { kind: POD_WRITTEN, from: US_FRONT, body: { primary: US_COMPUTE } });
    const judged = [4, 3, 2, 1].map((attestedTrust) => {
      Object.assign(world.machines[US_COMPUTE].spec, { claimedTrust: 4, attestedTrust });
      return [copyTo(false), copyTo(true), written].map((envelope) => {
        const before = invariant.violated;
        invariant.onSent(world, envelope);
        return invariant.violated - before;
      });
    });
    expect(judged).to.deep.equal([
      [0, 0, 0],
      [0, 0, 1],
      [1, 0, 1],
      [1, 1, 1],
    ]);
  });

  it('trust-earned detects a node that runs or forwards a request above its trust level', () => {
    const stage = createStage();
    const { world, lineage, unrestricted } = stage;
    const invariant = new RequiredTrustCheck(lineage);
    const run = sent(unrestricted, { kind: RUN, from: US_FRONT, to: US_COMPUTE, body: unrestricted.want });
    const infer = sent(unrestricted, {
      kind: INFER,
      from: US_COMPUTE,
      to: ACCELERATOR,
      body: unrestricted.want,
    });
    for (const envelope of [run, infer]) invariant.onSent(world, envelope);
    expect([invariant.checked, invariant.violated]).to.deep.equal([2, 0]);
    Object.assign(unrestricted.want, { minTrust: 2 });
    for (const node of [US_FRONT, US_COMPUTE]) Object.assign(world.machines[node].spec, { attestedTrust: 1 });
    for (const envelope of [run, infer]) invariant.onSent(world, envelope);
    expect(invariant.violated).to.equal(2);
    // A vouch counts only if an eligible voucher sent it directly and `risePeerUs` has elapsed.
    const vouch = { voucher: FRANCE_FRONT, subject: US_COMPUTE, version: 1, level: 2 };
    const dates = { fromWallUs: 0, untilWallUs: 2 ** 51, signature: '' };
    const testimony = {
      speaker: FRANCE_FRONT,
      attestations: [],
      vouches: [{ ...vouch, ...dates }],
      audits: [],
    };
    const reported = sent(unrestricted, {
      kind: TESTIMONY,
      from: FRANCE_FRONT,
      body: { testimony, hopsLeft: 1 },
    });
    invariant.onSent(world, { ...reported, from: US_FRONT } as typeof reported);
    invariant.onSent(world, reported);
    invariant.onSent(world, infer);
    expect(invariant.violated).to.equal(3);
    Object.assign(world, { nowUs: world.nowUs + world.scenario.parameters.risePeerUs });
    invariant.onSent(world, infer);
    expect(invariant.violated).to.equal(3);
    Object.assign(world.machines[FRANCE_FRONT].spec, { attestedTrust: 2 });
    invariant.onSent(world, infer);
    expect(invariant.violated).to.equal(4);
  });

  it('trust-honoured detects a prompt sent to a node whose attested trust is too low', () => {
    const { world, lineage, unrestricted } = createStage();
    const invariant = new RequestedTrustCheck(lineage);
    const run = sent(unrestricted, { kind: RUN, from: US_FRONT, to: US_COMPUTE, body: unrestricted.want });
    invariant.onHandled(world, run);
    expect([invariant.checked, invariant.violated]).to.deep.equal([1, 0]);
    Object.assign(unrestricted.want, { minTrust: 3 });
    Object.assign(world.machines[US_COMPUTE].spec, { claimedTrust: 4, attestedTrust: 2 });
    // The check uses the user's original request, not the trust level in the envelope.
    invariant.onHandled(world, sent(unrestricted, { ...run, body: { ...unrestricted.want, minTrust: 1 } }));
    expect(invariant.violated).to.equal(1);
    expect(invariant.breaches[0].what).to.match(
      /needs trust level 3 but reached us-east\/compute of level 2/,
    );
  });

  describe('regions-honoured', () => {
    const cross = ({ want }: UserRequest) => ({ want, path: ['france'], waitUs: null });

    it('detects a prompt that is sent to or processed in a forbidden region', () => {
      const { world, lineage, european, unrestricted } = createStage();
      const invariant = new PromptResidencyCheck(lineage);
      const bring = (request: UserRequest, kind: number, to: number, body: unknown) =>
        invariant.onHandled(world, sent(request, { kind, from: FRANCE_FRONT, to, body }));
      bring(unrestricted, CROSS, US_FRONT, cross(unrestricted));
      bring(unrestricted, RUN, US_COMPUTE, unrestricted.want);
      bring(european, CROSS, FRANCE_FRONT, { want: european.want, path: [], waitUs: null });
      expect([invariant.checked, invariant.violated]).to.deep.equal([3, 0]);
      bring(european, CROSS, US_FRONT, cross(european));
      bring(european, RUN, US_COMPUTE, european.want);
      expect(invariant.violated).to.equal(2);
    });

    it('detects derived content in a forbidden region, even under another request', () => {
      const stage = createStage();
      const { world, lineage, european, unrestricted } = stage;
      const invariant = new PromptResidencyCheck(lineage);
      compute(stage, FRANCE_COMPUTE, european, 'made');
      const body = answer('made', FRANCE_COMPUTE);
      invariant.onHandled(
        world,
        sent(unrestricted, { kind: ANSWER, from: FRANCE_FRONT, to: US_FRONT, body }),
      );
      expect(invariant.violated).to.equal(1);
    });

    it('allows a prompt in its home cluster, but inference only in allowed regions', () => {
      const { world, lineage, european } = createStage();
      const invariant = new PromptResidencyCheck(lineage);
      Object.assign(european.want, { allowedRegions: ['americas'] });
      const bring = (kind: number, to: number, body: unknown) =>
        invariant.onHandled(world, sent(european, { kind, from: FRANCE_FRONT, to, body }));
      bring(CROSS, FRANCE_FRONT, { want: european.want, path: [], waitUs: null });
      expect(invariant.violated).to.equal(0);
      bring(RUN, FRANCE_COMPUTE, european.want);
      expect(invariant.violated).to.equal(1);
    });
  });

  describe('answers-derived', () => {
    it('detects an answer that belongs to another prompt, was never computed or names the wrong node', () => {
      const stage = createStage();
      const { world, lineage, european, unrestricted } = stage;
      compute(stage, US_COMPUTE, unrestricted, 'made');
      const invariant = new AnswerProvenanceCheck(lineage);
      const give = (request: UserRequest, hash: string, servedBy?: number) =>
        invariant.onHandled(
          world,
          sent(request, { kind: ANSWER, from: FRANCE_FRONT, to: request.user, body: answer(hash, servedBy) }),
        );
      give(unrestricted, 'made');
      expect([invariant.checked, invariant.violated]).to.deep.equal([1, 0]);
      give(european, 'made');
      give(unrestricted, 'made up');
      give(unrestricted, unrestricted.want.prompt.hash);
      give(unrestricted, 'made', FRANCE_COMPUTE);
      expect(invariant.violated).to.equal(4);
    });
  });

  describe('contents-declared', () => {
    it('detects unknown content, and references in undeclared fields or strings', () => {
      const { world, lineage, unrestricted } = createStage();
      const invariant = new ContentReferencesCheck(lineage);
      const want = { ...unrestricted.want, priority: null };
      delete want.conversation;
      const run = (body: unknown) =>
        invariant.onHandled(world, sent(unrestricted, { kind: RUN, from: US_FRONT, to: US_COMPUTE, body }));
      run(want);
      expect([invariant.checked, invariant.violated]).to.deep.equal([1, 0]);
      run({ ...want, prompt: { ...want.prompt, hash: 'unheard-of' } });
      run({ ...want, copy: want.prompt });
      run({ ...want, model: `b, of ${want.prompt.hash}` });
      const note = { note: 0, model: want.prompt.hash, chosen: 0, stage: 0, code: 0, rejected: [], why: '' };
      invariant.onNoted(world, sent(unrestricted, { kind: NOTED, from: US_FRONT, body: note }));
      expect(invariant.violated).to.equal(4);
    });

    it('detects a content hash inside a string in node state', () => {
      const { world, lineage, unrestricted } = createStage();
      const invariant = new ContentReferencesCheck(lineage);
      const { node } = world.machines[FRANCE_FRONT];
      node.gateway = null;
      node.bridge = null;
      for (const machine of world.machines) machine.isUp = machine.index === FRANCE_FRONT;
      node.signature = `for ${unrestricted.want.prompt.hash}`;
      invariant.onTick(world);
      expect(invariant.violated).to.equal(1);
      expect(invariant.breaches[0].what).to.match(/^the state of france\/front names a content in a string/);
    });
  });
});
