import { expect } from 'chai';
import { ACCELERATOR } from '../../../../core/kernel/peers.ts';
import {
  ANSWER,
  ASK,
  FIND,
  FOUND,
  INFER,
  INFERRED,
  NOTED,
  NOTE_OPENED,
  NOTE_OUTCOME,
  REFUSED,
  RUN,
  WAITING,
  type Candidate,
} from '../../../../core/schema/kinds.ts';
import { OVERLOADED, NO_CAPABLE_NODE, OK, UNKNOWN_MODEL } from '../../../../core/schema/outcomes.ts';
import { because, type Reason } from '../../../../core/wording/reason.ts';
import { WALL_EPOCH_US } from '../../../../sim/base/clocks.ts';
import { DeadlinesCheck } from '../../../../sim/invariants/requests/deadlines.ts';
import type { Invariant } from '../../../../sim/invariants/support/invariant.ts';
import { SingleOutcomeCheck } from '../../../../sim/invariants/requests/single-outcome.ts';
import { RejectionCauseCheck } from '../../../../sim/invariants/requests/rejection-cause.ts';
import { DuplicateExecutionCheck } from '../../../../sim/invariants/requests/duplicate-execution.ts';
import {
  FRANCE_COMPUTE,
  FRANCE_FRONT,
  sent,
  createStage,
  US_COMPUTE,
  US_FRONT,
  type Stage,
} from '../stage.ts';

const outcome = (code: number) => ({ note: NOTE_OUTCOME, code });
const answer = (hash: string) => ({ answer: { hash, sizeBytes: 1, keyId: 0 }, servedBy: US_COMPUTE });

describe('request invariants', () => {
  let stage: Stage;
  before(() => (stage = createStage()));

  function violationsOf(invariant: Invariant): string[] {
    return invariant.breaches.map(({ what }) => what);
  }

  describe('one-outcome', () => {
    it('detects an answer released by two gateways, or by one gateway across a restart', () => {
      for (const second of [US_FRONT, FRANCE_FRONT]) {
        const { world, lineage, unrestricted } = createStage();
        const invariant = new SingleOutcomeCheck(lineage);
        invariant.onNoted(world, sent(unrestricted, { kind: NOTED, from: FRANCE_FRONT, body: outcome(OK) }));
        world.machines[FRANCE_FRONT].startCount++;
        invariant.onNoted(world, sent(unrestricted, { kind: NOTED, from: second, body: outcome(OK) }));
        expect([invariant.checked, invariant.violated]).to.deep.equal([2, 1]);
        expect(violationsOf(invariant)[0]).to.match(
          /a second answer released by .* after one by france\/front/,
        );
      }
    });

    it('detects an answer and a rejection for one request, but allows a repeated answer', () => {
      const { world, lineage, unrestricted } = stage;
      const invariant = new SingleOutcomeCheck(lineage);
      const tell = (kind: number, body: unknown) =>
        invariant.onSent(
          world,
          sent(unrestricted, { kind, from: FRANCE_FRONT, to: unrestricted.user, body }),
        );
      tell(ANSWER, answer('x'));
      tell(ANSWER, answer('x'));
      expect([invariant.checked, invariant.violated]).to.deep.equal([2, 0]);
      tell(REFUSED, { code: NO_CAPABLE_NODE });
      expect(invariant.violated).to.equal(1);
    });

    it('detects a gateway that reopens a request while it still remembers rejecting it', () => {
      const { world, lineage, unrestricted } = createStage();
      const invariant = new SingleOutcomeCheck(lineage);
      const open = (): number => {
        invariant.onNoted(
          world,
          sent(unrestricted, { kind: NOTED, from: FRANCE_FRONT, body: { note: NOTE_OPENED } }),
        );
        return invariant.violated;
      };
      expect(open()).to.equal(0);
      const refused = {
        kind: REFUSED,
        from: FRANCE_FRONT,
        to: unrestricted.user,
        body: { code: NO_CAPABLE_NODE },
      };
      invariant.onSent(world, sent(unrestricted, refused));
      expect(open()).to.equal(1);
      world.nowUs += 120_000_000;
      expect(open()).to.equal(1);
    });
  });

  describe('refused-for-cause', () => {
    const load = { room: 4, draining: false };
    const eligible = {
      peer: US_COMPUTE,
      region: 'americas/us-east',
      trust: 4,
      gpuMemoryBytes: 24e9,
      isOffered: true,
    };
    const candidate = (changes: object = {}) => ({ ...eligible, load, ...changes }) as unknown as Candidate;

    /** A gateway looks up candidates, calls one if `asks` is set, and then rejects the request. */
    function play(
      candidates: Candidate[],
      { asks = false, heardAttempt = 1, code = NO_CAPABLE_NODE, detail = '' as Reason } = {},
    ) {
      const { world, lineage, unrestricted } = stage;
      const invariant = new RejectionCauseCheck(lineage);
      const by = { from: US_FRONT, to: FRANCE_FRONT };
      invariant.onSent(world, sent(unrestricted, { kind: FIND, ...by, attempt: 1, body: {} }));
      const found = { candidates, bridges: [], isModelKnown: true };
      invariant.onHandled(
        world,
        sent(unrestricted, { kind: FOUND, to: US_FRONT, attempt: heardAttempt, body: found }),
      );
      if (asks)
        invariant.onSent(
          world,
          sent(unrestricted, { kind: RUN, ...by, to: US_COMPUTE, body: unrestricted.want }),
        );
      invariant.onHandled(world, sent(unrestricted, { kind: WAITING, from: by.to, to: by.from, body: {} }));
      invariant.onSent(world, sent(unrestricted, { kind: REFUSED, ...by, body: { code, detail } }));
      return [invariant.checked, invariant.violated];
    }

    it('detects a request that is abandoned although its caller is waiting', () =>
      expect(play([candidate()], { detail: because('request-abandoned') })).to.deep.equal([1, 1]));

    it('detects a rejection although an eligible candidate was not tried', () => {
      expect(play([candidate()])).to.deep.equal([1, 1]);
      expect(play([candidate()], { code: OVERLOADED })).to.deep.equal([1, 1]);
    });

    it('accepts a rejection if the candidates were tried, are ineligible or arrived too late', () => {
      expect(play([candidate()], { asks: true })).to.deep.equal([2, 0]);
      expect(play([candidate()], { heardAttempt: 0 })).to.deep.equal([0, 0]);
      const ineligible = [
        { region: 'asia-pac/japan' },
        { trust: 0 },
        { gpuMemoryBytes: 1 },
        { isOffered: false },
        { load: { ...load, room: 0 } },
        { load: { ...load, draining: true } },
      ];
      expect(play(ineligible.map(candidate))).to.deep.equal([1, 0]);
    });

    it('accepts a rejection by a gateway that tried itself and found no other candidate', () => {
      const { world, lineage, unrestricted } = stage;
      const invariant = new RejectionCauseCheck(lineage);
      const say = (kind: number, to: number, body: object) =>
        invariant.onSent(world, sent(unrestricted, { kind, from: US_FRONT, to, attempt: 1, body }));
      say(RUN, US_FRONT, unrestricted.want);
      say(REFUSED, US_FRONT, { code: NO_CAPABLE_NODE });
      say(FIND, FRANCE_FRONT, {});
      const found = { candidates: [candidate({ peer: US_FRONT })], bridges: [], isModelKnown: true };
      invariant.onHandled(world, sent(unrestricted, { kind: FOUND, to: US_FRONT, attempt: 1, body: found }));
      say(REFUSED, unrestricted.user, { code: NO_CAPABLE_NODE });
      expect([invariant.checked, invariant.violated]).to.deep.equal([2, 0]);
    });

    it('detects UNKNOWN_MODEL for a model that exists', () => {
      expect(play([], { code: UNKNOWN_MODEL })).to.deep.equal([1, 1]);
    });
  });

  describe('work-once', () => {
    /** A node receives the given attempts and runs the job `runs` times. The first `failed` runs fail. */
    function play(attempts: number[], runs: number, failed = 0) {
      const { world, lineage, unrestricted } = stage;
      const invariant = new DuplicateExecutionCheck(lineage);
      const to = US_COMPUTE;
      for (const attempt of attempts) {
        const run = { kind: RUN, from: US_FRONT, to, attempt, body: unrestricted.want };
        invariant.onHandled(world, sent(unrestricted, run));
      }
      for (let n = 1; n <= runs; n++) {
        invariant.onSent(world, sent(unrestricted, { kind: INFER, from: to, n, body: unrestricted.want }));
        if (n > failed) continue;
        const body = { answer: null };
        invariant.onHandled(world, sent(unrestricted, { kind: INFERRED, from: ACCELERATOR, to, n, body }));
      }
      return [invariant.checked, invariant.violated];
    }

    it('detects a duplicate request that runs again', () => expect(play([1, 1], 2)).to.deep.equal([2, 1]));

    it('detects a job that starts after its deadline', () => {
      const { world, lineage, unrestricted } = createStage();
      const invariant = new DuplicateExecutionCheck(lineage);
      const run = { kind: RUN, from: US_FRONT, to: US_COMPUTE, body: unrestricted.want };
      invariant.onHandled(world, sent(unrestricted, run));
      const beginAfter = (us: number): number => {
        world.nowUs += us;
        invariant.onSent(
          world,
          sent(unrestricted, { kind: INFER, from: US_COMPUTE, n: 1, body: unrestricted.want }),
        );
        return violationsOf(invariant).filter((what) => what.includes('after its deadline')).length;
      };
      expect([beginAfter(unrestricted.want.timeLeftUs), beginAfter(10_000)]).to.deep.equal([0, 1]);
    });

    it('accepts one run per attempt, and a rerun after a failure', () => {
      expect(play([1, 2], 2)).to.deep.equal([2, 0]);
      expect(play([1, 1], 1)).to.deep.equal([1, 0]);
      expect(play([1], 2, 1)).to.deep.equal([2, 0]);
    });

    it('accepts a second run of an attempt only after a restart', () => {
      const { world, lineage, unrestricted } = stage;
      const invariant = new DuplicateExecutionCheck(lineage);
      const run = (): number => {
        invariant.onHandled(
          world,
          sent(unrestricted, { kind: RUN, from: US_FRONT, to: US_COMPUTE, body: unrestricted.want }),
        );
        invariant.onSent(
          world,
          sent(unrestricted, { kind: INFER, from: US_COMPUTE, body: unrestricted.want }),
        );
        return invariant.violated;
      };
      expect(run()).to.equal(0);
      world.machines[US_COMPUTE].startCount++;
      expect([run(), run()]).to.deep.equal([0, 1]);
    });
  });

  describe('deadlines-kept', () => {
    it('detects a late answer only when it is more than 30 s past the deadline', () => {
      const { world, lineage, unrestricted } = createStage();
      const invariant = new DeadlinesCheck(lineage);
      const release = () =>
        invariant.onNoted(world, sent(unrestricted, { kind: NOTED, from: FRANCE_FRONT, body: outcome(OK) }));
      world.nowUs = unrestricted.askedUs + unrestricted.want.timeLeftUs + 30_000_000;
      release();
      expect([invariant.checked, invariant.violated]).to.deep.equal([1, 0]);
      world.nowUs++;
      release();
      expect(violationsOf(invariant)[0]).to.match(/released an answer 30000001 µs after the deadline/);
    });

    it('detects a premature deadline error, unless it is relayed from the callee', () => {
      const TOO_LATE = 4;
      for (const [afterUs, isReported, violated] of [
        [1_000_000, false, 1],
        [1_000_000, true, 0],
        [60_000_000, false, 0],
      ] as const) {
        const { world, lineage, unrestricted } = createStage();
        const invariant = new DeadlinesCheck(lineage);
        const { user, askedUs } = unrestricted;
        const want = { ...unrestricted.want, notAfterWallUs: WALL_EPOCH_US * 2 };
        world.nowUs = askedUs;
        const refused = { kind: REFUSED, body: { code: TOO_LATE } };
        invariant.onHandled(
          world,
          sent(unrestricted, { kind: ASK, from: user, to: FRANCE_FRONT, body: want }),
        );
        world.nowUs += afterUs;
        if (isReported)
          invariant.onHandled(
            world,
            sent(unrestricted, { ...refused, from: FRANCE_COMPUTE, to: FRANCE_FRONT }),
          );
        invariant.onSent(world, sent(unrestricted, { ...refused, from: FRANCE_FRONT, to: user }));
        expect([invariant.checked, invariant.violated]).to.deep.equal([1, violated]);
        if (violated > 0)
          expect(violationsOf(invariant)[0]).to.match(/front reports the deadline as exceeded \d+ µs early/);
      }
    });

    it('detects an answer released after the gateway’s own deadline, even if the request was resent', () => {
      for (const [lateUs, violated] of [
        [0, 0],
        [10_000, 1],
      ]) {
        const { world, lineage, unrestricted } = createStage();
        const invariant = new DeadlinesCheck(lineage);
        const take = () =>
          invariant.onHandled(
            world,
            sent(unrestricted, {
              kind: ASK,
              from: unrestricted.user,
              to: FRANCE_FRONT,
              body: unrestricted.want,
            }),
          );
        const tell = (kind: number) =>
          invariant.onSent(
            world,
            sent(unrestricted, { kind, from: FRANCE_FRONT, to: unrestricted.user, body: {} }),
          );
        take();
        world.nowUs += unrestricted.want.timeLeftUs + lateUs;
        take();
        tell(ANSWER);
        expect([invariant.checked, invariant.violated]).to.deep.equal([1, violated]);
        // A request that is resent after an answer or a rejection gets a new deadline.
        for (const first of [ANSWER, REFUSED]) {
          take();
          tell(first);
        }
        expect(invariant.violated).to.equal(violated);
      }
    });
  });
});
