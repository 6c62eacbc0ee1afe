import { expect } from 'chai';
import type { Node } from '../../../core/node/node-state.ts';
import { RUN } from '../../../core/schema/kinds.ts';
import { Contents } from '../../../live/devices/contents.ts';
import { encodeTask } from '../../../live/devices/payloads.ts';
import { IdempotencyKeys } from '../../../live/http/base/idempotency-keys.ts';
import { OpenPrompts } from '../../../live/node/open-prompts.ts';
import { testEnvelope } from '../../support/test-envelope.ts';

describe('the memory of a long request', () => {
  let nowMs = 0;
  const task = (): Uint8Array => encodeTask({ kind: 'text', text: 'x'.repeat(600) });
  beforeEach(() => void (performance.now = () => nowMs));
  afterEach(() => void Reflect.deleteProperty(performance, 'now'));

  it('keeps the prompt in the inbox and in the queue, and releases it when the job ends', () => {
    const jobs: object[] = [];
    const contents = new Contents(1_000);
    const driver = { node: { compute: { jobs } } as unknown as Node, waiting: 1 };
    const prompts = new OpenPrompts(driver, contents);
    const want = { prompt: contents.put(task())!, pods: [] };
    prompts.track(testEnvelope({ kind: RUN, body: want }));
    expect(contents.put(task())).to.equal(null);
    driver.waiting = 0;
    jobs.push({ want });
    for (const passedMs of [100_000, 500_000]) {
      nowMs += passedMs;
      expect(contents.put(task())).to.equal(null);
    }
    expect(contents.has(want.prompt)).to.equal(true);
    jobs.pop();
    expect(contents.put(task())).not.to.equal(null);
    expect(contents.has(want.prompt)).to.equal(false);
    prompts.close();
  });

  it('keeps the idempotency key and the answer for a late retry, and then forgets both', () => {
    const contents = new Contents();
    const keys = new IdempotencyKeys(120_000);
    const answer = contents.put(Buffer.from('answer'))!;
    contents.prolong(answer.hash, 540_000);
    keys.remember('long', 1, {}, 540_000);
    keys.remember('short', 2, {});
    const afterTenMinutes = (): unknown[] => {
      nowMs += 600_000;
      contents.put(task());
      return [contents.has(answer), keys.find('long', {}), keys.find('short', {})];
    };
    expect(afterTenMinutes()).to.deep.equal([true, 1, undefined]);
    expect(afterTenMinutes()).to.deep.equal([false, undefined, undefined]);
  });
});
