import { expect } from 'chai';
import type { Answer } from '../../../core/schema/kinds.ts';
import { OVERLOADED } from '../../../core/schema/outcomes.ts';
import { because } from '../../../core/wording/reason.ts';
import { CapacityLog } from '../../../live/ops/capacity-log.ts';

const MINUTE_MS = 60_000;
const ANSWERED = { answer: { computedUs: 2e6 } as Answer, refused: null };
const refusedFor = (reason: 'queue-full' | 'guest-quota') => ({
  answer: null,
  refused: { code: OVERLOADED, retryAfterUs: 1, detail: because(reason), rejected: [] },
});

describe('the capacity log', () => {
  let log: CapacityLog;
  beforeEach(() => void (log = new CapacityLog((person) => ['ann', 'bob'][person] ?? null)));

  it('lists the heaviest account first, and callers without accounts together', () => {
    for (const person of [0, 1, 1, 7, 8, 9]) log.add({ person, ...ANSWERED }, 0);
    const jobs = [true, false, false].map((isStarted) => ({ origin: 1, isStarted }));
    expect(log.report(jobs, 0).accounts).to.deep.equal([
      { account: 'bob', answered: 2, refused: 0, computeMs: 4_000, running: 1, queued: 2 },
      { account: null, answered: 3, refused: 0, computeMs: 6_000, running: 0, queued: 0 },
      { account: 'ann', answered: 1, refused: 0, computeMs: 2_000, running: 0, queued: 0 },
    ]);
    expect(log.report([], 10 * MINUTE_MS).accounts).to.deep.equal([]);
  });

  it('warns from the third minute with refusals, until they are old', () => {
    log.add({ person: 0, ...ANSWERED }, 0);
    for (const minute of [0, 0, 0, 1, 2]) {
      expect(log.check(minute * MINUTE_MS)).to.deep.equal([]);
      log.add({ person: 1, ...refusedFor('queue-full') }, minute * MINUTE_MS);
    }
    expect(log.check(3 * MINUTE_MS)[0].message).to.match(/refused 5 of 6 .* 5 of them from account bob/);
    expect(log.check(10 * MINUTE_MS)).to.deep.equal([]);
  });

  it("does not warn of rare refusals or of the guests' quota", () => {
    for (const nowMs of [0, MINUTE_MS, 2 * MINUTE_MS]) {
      for (let i = 0; i < 20; i++) log.add({ person: 0, ...ANSWERED }, nowMs);
      log.add({ person: 0, ...refusedFor('queue-full') }, nowMs);
      log.add({ person: 9, ...refusedFor('guest-quota') }, nowMs);
    }
    expect(log.check(3 * MINUTE_MS)).to.deep.equal([]);
  });
});
