import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { FULL_TRACES, withFastMode } from '../../sim/base/fast-mode.ts';
import { simulate } from '../../sim/run/simulate.ts';
import { RunFolder } from '../../sim/record/files.ts';
import type { RequestTrace } from '../../sim/record/frame.ts';
import { headerOf } from '../../sim/record/recorder.ts';
import { openRun } from '../../viz/data/run-folder.ts';
import { explainRequest } from '../../viz/why/request.ts';
import { tinyScenario } from '../sim/support/tiny-scenario.ts';

/** Records many requests, then a success, a success after a timeout and a failure, and reads those three back. */
async function recordLast(isFast: boolean): Promise<RequestTrace[]> {
  const scenario = withFastMode(tinyScenario(), isFast);
  const traces: RequestTrace[] = [];
  const ignore = (): void => undefined;
  const run = simulate(scenario, {
    reel: { frame: ignore, fact: ignore, story: (one) => traces.push(one) },
  });
  const plain = traces.find(({ servedBy }) => servedBy === 'cluster')!;
  const timeout = { ...plain.steps[1], what: 'struck', about: 'france/compute', refusal: null } as const;
  const last = [plain, { ...plain, steps: [timeout, ...plain.steps] }, { ...plain, outcome: 'OVERLOADED' }];
  const path = mkdtempSync(join(tmpdir(), 'watershed-brief-'));
  try {
    const folder = new RunFolder(path, scenario, headerOf(scenario), false);
    for (let i = 0; i < FULL_TRACES; i++) folder.story(plain);
    for (const trace of last) folder.story(trace);
    folder.close(run.summary());
    const view = await openRun(path);
    const read: RequestTrace[] = [];
    for await (const trace of view.traces()) read.push(trace);
    await view.close();
    expect(read[FULL_TRACES - 1]).to.deep.equal(plain);
    return read.slice(FULL_TRACES);
  } finally {
    rmSync(path, { recursive: true });
  }
}

describe('the request traces of a long run', function () {
  this.timeout(60_000);

  it('omit only the steps of first-attempt successes in fast mode, and say so', async () => {
    const traces = await recordLast(true);
    expect(traces.map(({ steps }) => steps.length > 0)).to.deep.equal([false, true, true]);
    expect(explainRequest(traces[0]).at(-1)).to.include('fast mode did not record the steps');
  });

  it('have all steps in the full simulation', async () => {
    const traces = await recordLast(false);
    expect(traces.map(({ steps }) => steps.length > 0)).to.deep.equal([true, true, true]);
  });
});
