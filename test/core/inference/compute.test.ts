import { expect } from 'chai';
import { splitKeepAlive } from '../../../core/base/keep-alives.ts';
import { loadOf } from '../../../core/inference/load.ts';
import { ACCELERATOR } from '../../../core/kernel/peers.ts';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import * as outcomes from '../../../core/schema/outcomes.ts';
import { ARREARS, LIFELINE, NO_ACCOUNT, PAID } from '../../../core/schema/priority.ts';
import { WALL_SKEW_BOUND_US, type Run } from '../../../core/schema/request-spec.ts';
import { envelopeOf, FEDERATION, OpenRig as Rig, SECOND_US, countRefusals } from '../../support/rig.ts';
import { setServiceTime } from '../../support/service-time.ts';
import { inEnglish } from '../../support/reasons.ts';

/** Starts a compute node with one slot and a queue of one job. */
function startSmall(): Rig {
  const small = { ...FEDERATION[1], slots: 1, queueLimit: 1 };
  const rig = new Rig([FEDERATION[0], small]).start();
  rig.isInferring = false;
  return rig;
}

function run(rig: Rig, n: number, changes: Partial<Run> = {}): Envelope[] {
  const asker = rig.peer('front');
  const self = rig.peer('compute-1');
  const envelope = envelopeOf(kinds.RUN, asker, self, rig.want(changes), {
    origin: rig.peer('ann'),
    n,
    attempt: 2,
  });
  // The test impersonates the gateway, which would cancel a request that it does not know.
  rig.drops = ({ kind }) => kind === kinds.CANCEL;
  return rig.deliver(envelope);
}

const serviceUsOf = (rig: Rig): number =>
  loadOf(rig.node('compute-1'), rig.nowOf(rig.station('compute-1'))).serviceUs;
const codeOf = ({ body }: Envelope): string => outcomes.ERROR_CODES[(body as kinds.Refused).code];

describe('a compute node', () => {
  it('runs a job if a slot is free, queues it if the queue has room, and otherwise refuses it', () => {
    const rig = startSmall();
    const [working, infer] = run(rig, 1);
    expect([working.kind, working.body]).to.deep.equal([
      kinds.WORKING,
      { by: rig.peer('compute-1'), ahead: 0 },
    ]);
    expect([infer.kind, infer.to, infer.body]).to.deep.equal([
      kinds.INFER,
      ACCELERATOR,
      {
        model: 'a',
        version: '',
        prompt: rig.want().prompt,
        contexts: [],
        contextTokens: 100,
        maxTokens: 10,
        isStreamed: false,
        resultKey: null,
        pieceUs: null,
        timeLeftUs: 30 * SECOND_US,
        budgetTokens: null,
      },
    ]);
    const waiting = run(rig, 2);
    expect(waiting.map(({ kind, body }) => [kind, (body as kinds.Working).ahead])).to.deep.equal([
      [kinds.WORKING, 1],
    ]);
    const [refused] = run(rig, 3);
    expect([refused.kind, codeOf(refused)]).to.deep.equal([kinds.REFUSED, 'OVERLOADED']);

    rig.infer('compute-1');
    const sent = rig.deliver(rig.wire.at(-1)!);
    expect(sent.map(({ kind, n }) => [kind, n])).to.deep.equal([
      [kinds.ANSWER, 1],
      [kinds.INFER, 2],
    ]);
    const { queuedUs, computedUs, servedBy, cluster, region, provider } = sent[0].body as kinds.Answer;
    expect([queuedUs, computedUs, servedBy, cluster, region, provider]).to.deep.equal([
      0,
      1_000,
      rig.peer('compute-1'),
      'france',
      'eu/fr',
      'rig',
    ]);
    expect([sent[0].to, sent[0].attempt]).to.deep.equal([rig.peer('front'), 2]);
  });

  it('serves higher priorities first, and evicts lower ones from a full queue', () => {
    const rig = new Rig([FEDERATION[0], { ...FEDERATION[1], slots: 1, queueLimit: 3 }]).start();
    rig.isInferring = false;
    const aheadOf = (n: number, priority: number | null): unknown =>
      run(rig, n, { priority }).map(({ kind, body, n: of }) =>
        kind === kinds.REFUSED ? `refused ${of}` : (body as kinds.Working).ahead,
      );
    run(rig, 1, { priority: NO_ACCOUNT });
    expect(aheadOf(2, NO_ACCOUNT)).to.deep.equal([1]);
    expect(aheadOf(3, null), 'no priority is treated as paid').to.deep.equal([1]);
    expect(aheadOf(4, ARREARS)).to.deep.equal([2]);
    expect(aheadOf(5, NO_ACCOUNT)).to.deep.equal(['refused 5']);
    expect(aheadOf(6, LIFELINE)).to.deep.equal(['refused 2', 1]);
    expect(aheadOf(7, PAID)).to.deep.equal(['refused 4', 3]);
    const served: number[] = [];
    for (let i = 0; i < 4; i++) {
      rig.infer('compute-1');
      served.push(rig.deliver(rig.wire.at(-1)!)[0].n);
    }
    expect(served, 'the running job is not preempted').to.deep.equal([1, 6, 3, 7]);
  });

  it('frees the queue place of an expired job while its slot is busy', () => {
    const rig = startSmall();
    run(rig, 1);
    run(rig, 2, { timeLeftUs: 2 * SECOND_US });
    rig.advance(4 * SECOND_US);
    expect(run(rig, 3).map(({ kind }) => kind)).to.deep.equal([kinds.WORKING]);
  });

  it('replays the cached answer to a duplicate, but runs the request again for another caller', () => {
    const rig = startSmall();
    run(rig, 1);
    rig.infer('compute-1');
    const [answer] = rig.deliver(rig.wire.at(-1)!);
    const [again, ...none] = run(rig, 1);
    expect([again.kind, again.to, again.attempt, none]).to.deep.equal([kinds.ANSWER, answer.to, 2, []]);
    expect(again.body).to.equal(answer.body);
    const other = envelopeOf(kinds.RUN, rig.peer('mallory'), rig.peer('compute-1'), rig.want(), {
      origin: rig.peer('ann'),
      n: 1,
    });
    expect(rig.deliver(other).map(({ kind }) => kind)).to.deep.equal([kinds.WORKING, kinds.INFER]);
    rig.infer('compute-1');
    rig.deliver(rig.wire.at(-1)!);
    for (const envelope of [other, other]) {
      expect(rig.deliver(envelope).map(({ kind }) => kind)).to.deep.equal([kinds.ANSWER]);
    }
    expect(run(rig, 1).map(({ kind }) => kind)).to.deep.equal([kinds.ANSWER]);
  });

  it('caches at most maxRemembered answers, for two minutes', () => {
    const rig = startSmall();
    const answerOne = (n: number): void => {
      run(rig, n);
      rig.infer('compute-1');
      rig.deliver(rig.wire.at(-1)!);
    };
    answerOne(1);
    rig.advance(119 * SECOND_US);
    expect(run(rig, 1).map(({ kind }) => kind)).to.deep.equal([kinds.ANSWER]);
    rig.advance(2 * SECOND_US);
    expect(run(rig, 1).map(({ kind }) => kind)).to.deep.equal([kinds.WORKING, kinds.INFER]);

    const small = { ...FEDERATION[1], slots: 1, parameters: { maxRemembered: 1 } };
    const forgetful = new Rig([FEDERATION[0], small]).start();
    for (const n of [1, 2]) {
      run(forgetful, n);
      forgetful.pump();
    }
    expect([2, 1].map((n) => run(forgetful, n)[0].kind)).to.deep.equal([kinds.ANSWER, kinds.WORKING]);
  });

  it('suggests a retry delay of one expected service time when it is full', () => {
    const rig = startSmall();
    for (const n of [1, 2]) run(rig, n);
    const adviceOf = () => (run(rig, 3)[0].body as kinds.Refused).retryAfterUs;
    expect(adviceOf(), 'default before the first job completes').to.equal(100_000);
    setServiceTime(rig, 'compute-1', 4_000_000);
    expect(adviceOf()).to.equal(4_000_000);
  });

  const refusals: [string, Partial<Run>, string][] = [
    ['no time left', { timeLeftUs: 0 }, 'DEADLINE_EXCEEDED'],
    ['a region list that excludes the node', { allowedRegions: ['americas'] }, 'NO_ELIGIBLE_NODE'],
    ['an empty region list', { allowedRegions: [] }, 'NO_ELIGIBLE_NODE'],
    ['a model that is not installed', { model: 'b' }, 'NO_CAPABLE_NODE'],
  ];
  for (const [what, changes, code] of refusals) {
    it(`returns ${code} for a request with ${what}`, () => {
      const [refused, ...none] = run(startSmall(), 1, changes);
      expect([refused.kind, codeOf(refused), none]).to.deep.equal([kinds.REFUSED, code, []]);
    });
  }

  it('accepts a job only until its wall-clock deadline plus the skew bound (R5.3-3)', () => {
    const rig = startSmall();
    const wallUs = rig.nowUs + rig.wallOffsetUs;
    const before = run(rig, 1, { notAfterWallUs: wallUs - WALL_SKEW_BOUND_US + 1 });
    expect(before[0].kind).to.equal(kinds.WORKING);
    const after = run(rig, 2, { notAfterWallUs: wallUs - WALL_SKEW_BOUND_US });
    expect([after[0].kind, codeOf(after[0])]).to.deep.equal([kinds.REFUSED, 'DEADLINE_EXCEEDED']);
  });

  it('does not start a queued job after its deadline', () => {
    const rig = startSmall();
    run(rig, 1);
    run(rig, 2, { timeLeftUs: 2 * SECOND_US });
    rig.nowUs += 3 * SECOND_US;
    const refused = rig.wake('compute-1').find(({ kind, n }) => kind === kinds.REFUSED && n === 2);
    expect(codeOf(refused!)).to.equal('DEADLINE_EXCEEDED');
    rig.infer('compute-1');
    const sent = rig.deliver(rig.wire.at(-1)!);
    expect(sent.map(({ kind, n }) => [kind, n])).to.deep.equal([[kinds.ANSWER, 1]]);
    expect(rig.node('compute-1').compute!.jobs).to.deep.equal([]);
  });

  it('replies to a duplicate of a running job with a keep-alive only', () => {
    const rig = startSmall();
    run(rig, 1);
    expect(run(rig, 1).map(({ kind }) => kind)).to.deep.equal([kinds.WORKING]);
    expect(rig.node('compute-1').compute!.jobs).to.have.length(1);
  });

  it('sends each job’s queue position once a second until the job ends', () => {
    const rig = startSmall();
    run(rig, 1);
    run(rig, 2);
    rig.sent.length = 0;
    rig.advance(3 * SECOND_US);
    const sent = rig.sent.filter(
      ({ kind, from }) => kind === kinds.WORKING && from === rig.peer('compute-1'),
    );
    expect(
      sent
        .filter((one) => one.kind === kinds.WORKING)
        .flatMap(splitKeepAlive)
        .map(({ n, body }) => [n, body.ahead]),
    ).to.deep.equal(
      Array.from({ length: 3 }, () => [
        [1, 0],
        [2, 1],
      ]).flat(),
    );
    rig.infer('compute-1');
    rig.pump();
    rig.infer('compute-1');
    rig.pump();
    rig.sent.length = 0;
    rig.advance(3 * SECOND_US);
    expect(
      rig.sent.filter(({ kind, from }) => kind === kinds.WORKING && from === rig.peer('compute-1')),
    ).to.deep.equal([]);
  });

  it('reports an accelerator error and starts the next job', () => {
    const rig = startSmall();
    run(rig, 1);
    run(rig, 2);
    rig.advance(1_000);
    rig.infer('compute-1', 'out of memory');
    const [refused, next] = rig.deliver(rig.wire.at(-1)!);
    expect(inEnglish([codeOf(refused), (refused.body as kinds.Refused).detail])).to.deep.equal([
      'NO_CAPABLE_NODE',
      'accelerator: out of memory',
    ]);
    expect([next.kind, next.n]).to.deep.equal([kinds.INFER, 2]);
    expect(serviceUsOf(rig), 'failed jobs do not affect the service time').to.equal(0);
  });

  it('ignores accelerator results that are forged, duplicated or from an earlier boot', () => {
    const rig = startSmall();
    run(rig, 1);
    const { node } = rig.station('compute-1');
    const asked = rig.station('compute-1').inferring[0];
    rig.infer('compute-1');
    const inferred = rig.wire.at(-1)!;
    const { origin, originBoot, n } = asked;
    const forged = envelopeOf(kinds.INFERRED, rig.peer('mallory'), node.self, inferred.body, {
      origin,
      originBoot,
      n,
    });
    const impostors = countRefusals(node, 'of no device');
    const late = countRefusals(node, 'too late');
    expect(rig.deliver(forged)).to.deep.equal([]);
    expect([countRefusals(node, 'of no device'), node.compute!.jobs.length]).to.deep.equal([
      impostors + 1,
      1,
    ]);
    const ofBefore = envelopeOf(kinds.INFERRED, ACCELERATOR, node.self, inferred.body, {
      origin,
      originBoot: 0,
      n,
    });
    expect(rig.deliver(ofBefore)).to.deep.equal([]);
    expect(rig.deliver(inferred).map(({ kind }) => kind)).to.deep.equal([kinds.ANSWER]);
    expect(rig.deliver(inferred), 'duplicate result').to.deep.equal([]);
    expect(countRefusals(node, 'too late')).to.equal(late + 2);
  });

  it('keeps a moving average of its service time', () => {
    const rig = startSmall();
    const serve = (n: number, tookUs: number): number => {
      run(rig, n);
      rig.advance(tookUs);
      rig.infer('compute-1');
      rig.pump();
      return serviceUsOf(rig);
    };
    expect(serve(1, 800_000)).to.equal(800_000);
    expect(serve(2, 1_600_000)).to.equal(1_200_000);
    rig.advance(10 * SECOND_US);
    expect(serviceUsOf(rig), 'two samples are soon outdated').to.equal(0);
  });
});
