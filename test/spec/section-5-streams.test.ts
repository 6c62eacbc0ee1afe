import { expect } from 'chai';
import type { UsageRecord } from '../../core/economy/ledger/documents.ts';
import { RECEIPT } from '../../core/economy/usage/metering.ts';
import type { Envelope } from '../../core/kernel/envelope.ts';
import * as kinds from '../../core/schema/kinds.ts';
import { FAILURE_INVALID, FAILURE_TIMED_OUT } from '../../core/schema/infer-failures.ts';
import { startMetered } from '../core/economy/metered-rig.ts';
import { envelopeOf, FEDERATION, Rig, SECOND_US } from '../support/rig.ts';
import { Call, emitPiece, finishJob, inferRequestsOf, jobCancelsOf } from '../support/streaming-rig.ts';

/** France has model `a`. Only Brazil has `b`, so a request for it crosses two bridges. */
const ROUTES = [
  ['in the cluster', 'a'],
  ['across bridges', 'b'],
] as const;

const receiptsOf = (rig: Rig): UsageRecord[] =>
  rig.mail.filter(({ kind }) => kind === RECEIPT).map(({ body }) => body as UsageRecord);
const usesOf = (rig: Rig): string[] => [
  ...new Set(
    [...rig.stations.values()].flatMap(({ disk }) =>
      [...disk.keys()].filter((key) => key.startsWith('usage/')),
    ),
  ),
];

/** Drops the first envelope that matches. */
function dropOnce(rig: Rig, matches: (envelope: Envelope) => boolean): void {
  let isDropped = false;
  rig.drops = (envelope) => !isDropped && (isDropped = matches(envelope));
}

describe('streamed answers', () => {
  for (const [route, model] of ROUTES) {
    it(`R5.3-5: pieces arrive in order, and a lost one is sent again (${route})`, () => {
      const rig = new Rig().start();
      const call = new Call(rig, { model });
      expect(call.job.body).to.include({ isStreamed: true, timeLeftUs: 30 * SECOND_US });
      dropOnce(rig, ({ kind, from, body }) => kind === kinds.PIECE && from >= 0 && body.index === 1);
      call.emit(2);
      expect(call.indexes).to.deep.equal([0]);
      call.emit(2);
      call.finish();
      expect([call.indexes, call.outcomes]).to.deep.equal([[0, 1, 2, 3], ['OK']]);
      const { servedBy, cluster, region } = call.answer;
      expect(call.pieces[0].source).to.deep.equal({ servedBy, cluster, region });
    });

    it(`R5.3-5: a stream that breaks ends with an error, is not retried and is not billed (${route})`, () => {
      const rig = startMetered();
      const call = new Call(rig, { model });
      call.emit(2);
      rig.crash(call.server);
      rig.advance(30 * SECOND_US);
      expect(call.outcomes, 'the node may only have paused').to.deep.equal([]);
      rig.advance(10 * SECOND_US);
      expect([call.outcomes, inferRequestsOf(rig).length, usesOf(rig)]).to.deep.equal([
        ['UNKNOWN_OUTCOME'],
        1,
        [],
      ]);
    });

    it(`R5.3-5: a stream outlasts its deadline, and its usage record is stored before its end is sent (${route})`, () => {
      const rig = startMetered();
      const call = new Call(rig, { model, timeLeftUs: 2 * SECOND_US });
      call.emit(5, 20 * SECOND_US);
      const stored: number[] = [];
      rig.drops = ({ kind, to }) => {
        if (kind === kinds.ANSWER && to === rig.peer('ann')) stored.push(usesOf(rig).length);
        return false;
      };
      call.finish();
      expect([call.indexes.length, call.outcomes, stored]).to.deep.equal([5, ['OK'], [1]]);
    });
  }

  it('R5.3-5: a request can be retried until its first piece has been sent', () => {
    const rig = new Rig().start();
    const call = new Call(rig);
    const first = call.server;
    emitPiece(rig, call.job, 1);
    rig.pump();
    rig.crash(first);
    rig.advance(4 * SECOND_US);
    call.emit(2);
    call.finish();
    expect(call.server).not.to.equal(first);
    const { hash } = call.answer.answer;
    expect(call.pieces.map(({ content }) => content.hash)).to.deep.equal([`${hash} 0`, `${hash} 1`]);
  });

  it('R5.3-5: an accelerator that fails in mid-stream ends the stream', () => {
    const call = new Call(new Rig().start());
    call.emit();
    call.finish({ answer: null, error: 'device lost' });
    expect([call.outcomes, call.detail]).to.deep.equal([
      ['UNKNOWN_OUTCOME'],
      'the stream broke: accelerator: device lost',
    ]);
  });

  for (const what of ['a piece', 'the answer'])
    it(`R5.3-5: ${what} of a second run never continues a stream`, () => {
      const rig = new Rig().start();
      const call = new Call(rig);
      call.emit();
      const run = rig.sent.find(({ kind }) => kind === kinds.RUN)!;
      dropOnce(rig, ({ kind }) => kind === kinds.REFUSED);
      call.finish({ answer: null, error: 'device lost' });
      // The network delivers a late duplicate of the RUN, and the node starts over.
      rig.deliver(run);
      if (what === 'a piece') call.emit();
      else call.finish();
      expect([inferRequestsOf(rig).length, call.indexes, call.outcomes]).to.deep.equal([
        2,
        [0],
        ['UNKNOWN_OUTCOME'],
      ]);
    });

  it('R5.3-5: the deadline applies to the first piece, and the job is stopped when it passes', () => {
    const rig = new Rig().start();
    const call = new Call(rig, { timeLeftUs: 2 * SECOND_US });
    rig.advance(2 * SECOND_US);
    call.emit();
    expect([call.indexes, call.outcomes, jobCancelsOf(rig).length]).to.deep.equal([
      [],
      ['DEADLINE_EXCEEDED'],
      1,
    ]);
  });

  it('R5.3-5: a stream ends after ten minutes, or after a minute without a piece', () => {
    const long = new Call(new Rig().start());
    long.emit(11, 50 * SECOND_US);
    expect(long.outcomes).to.deep.equal([]);
    long.emit(1, 50 * SECOND_US);
    expect([long.outcomes, long.detail]).to.deep.equal([
      ['DEADLINE_EXCEEDED'],
      'the stream reached its limit of 10 minutes',
    ]);
    const stalled = new Call(new Rig().start());
    stalled.emit(1, 60 * SECOND_US);
    expect([stalled.outcomes, stalled.detail]).to.deep.equal([
      ['DEADLINE_EXCEEDED'],
      'no piece arrived for a minute',
    ]);
  });

  it('R5.3-5: a key whose stream has begun is refused until two minutes after it ends', () => {
    const rig = new Rig().start();
    const call = new Call(rig);
    call.emit();
    expect(call.askAgain(0), 'a retransmission').to.deep.equal([]);
    expect(call.askAgain(1)).to.deep.equal(['INVALID_REQUEST']);
    call.emit(3, 50 * SECOND_US);
    call.finish();
    rig.advance(119 * SECOND_US);
    expect(call.askAgain(0), 'a retransmission').to.deep.equal(['OK']);
    expect(call.askAgain(2)).to.deep.equal(['INVALID_REQUEST']);
    rig.advance(SECOND_US);
    expect(call.askAgain(3)).to.deep.equal(['DEADLINE_EXCEEDED']);
    expect(inferRequestsOf(rig)).to.have.length(1);
  });

  it('R5.3-5, R2-7: a second gateway creates a new usage record for the same stream key', () => {
    const rig = startMetered();
    const call = new Call(rig);
    for (const gateway of ['front', 'gate-2']) {
      if (gateway !== 'front') call.askAgain(1, gateway);
      emitPiece(rig, call.job, 0);
      rig.pump();
      call.finish();
    }
    expect(new Set(receiptsOf(rig).map(({ id }) => id)).size).to.equal(2);
  });
});

describe('cancellation', () => {
  for (const [route, model] of ROUTES)
    for (const isStreamed of [true, false])
      it(`R5.3-6: a running job stops, and its tokens are billed once (${route}, streamed: ${isStreamed})`, () => {
        const rig = startMetered();
        const call = new Call(rig, { model, isStreamed });
        if (isStreamed) call.emit(2);
        call.cancel();
        call.cancel();
        expect(jobCancelsOf(rig).map(({ from, n }) => [from, n])).to.deep.equal([
          [call.job.from, call.job.n],
        ]);
        call.finish({ generatedTokens: 3, promptTokens: 42 });
        call.cancel();
        rig.advance(5 * SECOND_US);
        expect([call.outcomes, usesOf(rig).length]).to.deep.equal([['OK'], 1]);
        expect(receiptsOf(rig).map((use) => [use.contextTokens, use.generatedTokens])).to.deep.equal([
          [42, 3],
        ]);
        expect(rig.node(call.server).compute!.running).to.equal(0);
      });

  it('R5.3-6: a waiting job is dropped, and nothing is billed', () => {
    const rig = startMetered({ slots: 1 });
    const running = new Call(rig, { model: 'b' }, 1);
    const waiting = new Call(rig, { model: 'b' }, 2);
    waiting.cancel();
    running.finish();
    expect([waiting.outcomes, inferRequestsOf(rig).length, usesOf(rig).length]).to.deep.equal([
      ['CANCELLED'],
      1,
      1,
    ]);
  });

  it('R5.3-6: a CANCEL that is lost is sent again', () => {
    const rig = new Rig().start();
    const call = new Call(rig, { model: 'b', isStreamed: false });
    dropOnce(rig, ({ kind, to }) => kind === kinds.CANCEL && to === call.job.from);
    call.cancel();
    expect(jobCancelsOf(rig)).to.have.length(0);
    rig.advance(SECOND_US);
    expect(jobCancelsOf(rig)).to.have.length(1);
  });

  it('R5.3-6: a CANCEL that overtakes its request prevents the run', () => {
    const rig = new Rig().start();
    rig.deliver(envelopeOf(kinds.CANCEL, rig.peer('ann'), rig.peer('front'), {}));
    const call = new Call(rig);
    expect([call.outcomes, inferRequestsOf(rig)]).to.deep.equal([['CANCELLED'], []]);
  });

  it('R5.3-6: a CANCEL for a request that the gateway has forgotten gets no second outcome', () => {
    const call = new Call(
      new Rig(FEDERATION.map((spec) => ({ ...spec, parameters: { maxRemembered: 0 } }))).start(),
    );
    call.finish();
    call.cancel();
    expect(call.outcomes).to.deep.equal(['OK']);
  });

  it('R5.3-6: only the requester can cancel, and a user cannot have the answer discarded', () => {
    const rig = new Rig().start();
    const call = new Call(rig);
    call.cancel('ben');
    const { origin, n, attempt } = rig.sent.find(({ kind }) => kind === kinds.RUN)!;
    rig.deliver(envelopeOf(kinds.CANCEL, rig.peer('ann'), call.job.from, {}, { origin, n, attempt }));
    expect(jobCancelsOf(rig)).to.have.length(0);
    call.cancel('ann', { isAbandoned: true });
    call.finish();
    expect([jobCancelsOf(rig).length, call.outcomes]).to.deep.equal([1, ['OK']]);
  });

  it('R5.3-6: a job stops when its gateway has restarted, and its partial answer is discarded', () => {
    const rig = new Rig().start();
    const call = new Call(rig, { model: 'b' });
    rig.crash('front');
    rig.boot('front');
    rig.pump();
    call.emit();
    expect(jobCancelsOf(rig)).to.have.length(1);
    call.finish();
    expect(rig.sent.filter(({ kind }) => kind === kinds.ANSWER)).to.deep.equal([]);
    expect(rig.node(call.server).compute!.jobs).to.deep.equal([]);
  });
});

describe('invalid requests', () => {
  const INVALID = { answer: null, failure: FAILURE_INVALID, error: 'the prompt has 9000 tokens' };

  for (const [route, model] of ROUTES)
    it(`R5.3-7: the accelerator's error reaches the user unchanged, and nothing is retried (${route})`, () => {
      const rig = new Rig().start();
      const call = new Call(rig, { model });
      call.finish(INVALID);
      expect([call.outcomes, call.detail, inferRequestsOf(rig).length]).to.deep.equal([
        ['INVALID_REQUEST'],
        INVALID.error,
        1,
      ]);
    });

  it('R5.3-7: invalid requests and timeouts do not count against a node', () => {
    const rig = new Rig(FEDERATION.slice(0, 2)).start();
    for (let n = 1; n <= 10; n++) {
      new Call(rig, {}, n).finish(n % 2 === 0 ? INVALID : { answer: null, failure: FAILURE_TIMED_OUT });
      expect(rig.node('front').gateway!.searcher.targets.get(rig.peer('compute-1'))!.failures).to.equal(0);
    }
  });
});

describe('token counts', () => {
  it('R7.1-2, R2-7: the usage record has the token counts that the model reported', () => {
    const rig = startMetered();
    new Call(rig, { isStreamed: false }).finish({ promptTokens: 87 });
    expect(receiptsOf(rig)[0]).to.include({ contextTokens: 87, generatedTokens: 7 });
  });

  it('R7.1-2, R2-7: gateways and bridges bound the tokens that an answer claims', () => {
    const rig = startMetered();
    const call = new Call(rig, { model: 'b' });
    finishJob(rig, call.job, { promptTokens: 1e9, generatedTokens: 1e9 });
    rig.pump();
    const bounded = { contextTokens: 400 + 4_096, generatedTokens: 10 };
    const crossing = rig.sent.find(
      ({ kind, from }) => kind === kinds.ANSWER && from === rig.peer('brazil-front'),
    )!;
    expect(crossing.body).to.include(bounded);
    expect(receiptsOf(rig)[0]).to.include(bounded);
  });
});
