import { expect } from 'chai';
import { Envelope } from '../../../core/kernel/envelope.ts';
import { POD_FOUND, POD_WRITTEN } from '../../../core/schema/kinds.ts';
import type { Node } from '../../../core/node/node-state.ts';
import type { Ref } from '../../../core/kernel/shape.ts';
import { Contents } from '../../../live/devices/contents.ts';
import { PodContexts } from '../../../live/node/pod-contexts.ts';
import { until } from '../support/pilot.ts';

interface WaitingJob {
  isStarted: boolean;
  readonly fetches: { readonly contents: Ref[] }[];
}

/** Builds a minimal compute node that has only jobs and contents. */
function stage() {
  const jobs: WaitingJob[] = [];
  const contents = new Contents();
  const contexts = new PodContexts({ compute: { jobs } } as unknown as Node, contents);
  const bring = (text: string, kind = POD_FOUND): Ref => {
    const content = contents.put(Buffer.from(text))!;
    const envelope = new Envelope();
    envelope.kind = kind;
    envelope.body = { copy: { versions: [{ content }] } };
    contexts.hear(envelope);
    return content;
  };
  const wait = (content: Ref): WaitingJob => {
    const job = { isStarted: false, fetches: [{ contents: [content] }] };
    jobs.push(job);
    return job;
  };
  return { jobs, contents, contexts, bring, wait };
}

describe('pod contents on a compute node', function () {
  this.timeout(20_000);

  it('R6.1-2: are dropped once the last job that needs them has started', async () => {
    const { contents, contexts, bring, wait } = stage();
    const diary = bring('a diary');
    const jobs = [wait(diary), wait(diary)];
    jobs[0]!.isStarted = true;
    contexts.used(diary.hash);
    await new Promise((resolve) => setImmediate(resolve));
    expect(contents.has(diary), 'another job still needs the contents').to.equal(true);
    jobs[1]!.isStarted = true;
    contexts.used(diary.hash);
    expect(contents.has(diary), 'a job that starts in the same step can still read the contents').to.equal(
      true,
    );
    expect(await until(() => !contents.has(diary), 1_000)).to.equal(true);
    contexts.close();
  });

  it('R6.1-2: are dropped soon after the job that needed them is abandoned', async () => {
    const { jobs, contents, contexts, bring, wait } = stage();
    const [dropped, awaited] = [bring('a diary'), bring('letters')];
    const written = bring('what an owner brings', POD_WRITTEN);
    const opened = contents.put(Buffer.from('what came sealed'))!;
    wait(dropped);
    wait(awaited);
    jobs.shift();
    jobs.push({ isStarted: false, fetches: [{ contents: [opened] }] });
    await new Promise((resolve) => setTimeout(resolve, 1_500));
    jobs.pop();
    expect([dropped, opened].map((content) => contents.has(content))).to.deep.equal([true, true]);
    expect(await until(() => !contents.has(dropped), 10_000)).to.equal(true);
    expect(await until(() => !contents.has(opened), 10_000), 'decrypted contents are dropped too').to.equal(
      true,
    );
    expect([awaited, written].map((content) => contents.has(content))).to.deep.equal([true, true]);
    contexts.close();
  });
});
