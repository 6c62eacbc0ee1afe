import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect } from 'chai';
import type { Ref } from '../../../core/kernel/shape.ts';
import { Contents, MAX_CONTENT_BYTES } from '../../../live/devices/contents.ts';
import { encodeAnswer, encodeTask } from '../../../live/devices/payloads.ts';
import { ResultRoom } from '../../../live/devices/result-room.ts';

const answerOf = (dimensions: number): Buffer =>
  encodeAnswer({ model: 'm', output: { kind: 'embeddings', vectors: [new Float32Array(dimensions)] } });

describe("the memory for a compute node's results", () => {
  // With the clock stopped, only a download frees a result.
  beforeEach(() => {
    const nowMs = performance.now();
    performance.now = () => nowMs;
  });
  afterEach(() => void Reflect.deleteProperty(performance, 'now'));

  it('makes a job wait until an earlier result has been downloaded, and leaves room for prompts', async () => {
    const contents = new Contents();
    const room = new ResultRoom(contents);
    const results: Ref[] = [];
    const run = async (controller = new AbortController()): Promise<void> => {
      const settle = await room.reserve(MAX_CONTENT_BYTES, controller.signal);
      if (controller.signal.aborted) return settle(null);
      results.push(contents.putResult(answerOf(1_000_000)));
      settle(results.at(-1)!);
    };
    for (let i = 0; i < 8; i++) await run();
    const controller = new AbortController();
    const cancelled = run(controller);
    const waiting = run();
    await nextTurn();
    controller.abort();
    await cancelled;
    expect(results).to.have.length(8);
    expect(contents.put(encodeTask({ kind: 'text', text: 'a'.repeat(16e6) }))).not.to.equal(null);
    contents.noteDelivered(results[0]!.hash);
    await waiting;
    expect(results).to.have.length(9);
  });

  it('keeps a result even if prompts fill the buffer', () => {
    const contents = new Contents(1_000);
    contents.put(encodeTask({ kind: 'text', text: 'a'.repeat(900) }));
    expect(contents.has(contents.putResult(answerOf(100)))).to.equal(true);
  });
});
