import { expect } from 'chai';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { runScenario } from '../../../cli/simulation/run.ts';
import type { Fact, PodTrace, RequestTrace } from '../../../sim/record/frame.ts';
import { traceBack, traceForward } from '../../../viz/data/trace.ts';
import { ViewError } from '../../../viz/data/view.ts';
import { explain, type Reasons, type Subject } from '../../../viz/why/why.ts';

describe('explanations of requests, agents and events', function () {
  this.timeout(60_000);
  const run = join(mkdtempSync(join(tmpdir(), 'watershed-why-')), 'run');
  const linesOf = <T>(name: string): T[] =>
    readFileSync(join(run, name), 'utf8')
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line) as T);

  before(async () => {
    const options = { until: '70s', out: run, trace: true, quiet: true };
    await runScenario('scenarios/small-world.yaml', options);
  });
  after(() => rmSync(join(run, '..'), { recursive: true }));

  async function why(subject: Subject, name: string): Promise<string> {
    const reasons = await explain({ run, subject, name, atUs: null });
    return (reasons as { lines: string[] }).lines.join('\n');
  }

  it('a request’s explanation names its gateway, server and outcome', async () => {
    const traces = linesOf<RequestTrace>('requests.jsonl');
    const served = traces.find(({ servedBy }) => servedBy === 'cluster')!;
    const reported = await why('request', served.id);
    expect(reported).to.include(`A user of ${served.cluster} asked ${served.gateway} for ${served.model}`);
    expect(reported).to.include(`by ${served.server}, in the home cluster.`);
    const refused = traces.find(({ outcome, steps }) => outcome !== 'OK' && steps.length > 0)!;
    expect(await why('request', refused.id)).to.include(` s with ${refused.outcome}: `);
    expect(await explain({ run, subject: 'request', name: 'r0', atUs: null })).to.have.property('names');
  });

  it('a pod request’s explanation names its host or refusal, and the pod lists the request', async () => {
    const traces = linesOf<PodTrace>('pod-requests.jsonl');
    const written = traces.find(({ outcome, steps }) => outcome === 'written' && steps.length > 2)!;
    const host = written.steps.findLast(({ what }) => what === 'asked')!.about ?? 'itself';
    const reported = await why('request', written.id);
    expect(reported).to.include(`The owner asked ${written.gateway} to write pod ${written.pod} at `);
    expect(reported).to.include(`${written.gateway} asks ${host === 'itself' ? host : `host ${host}`} (`);
    const refused = traces.find(({ outcome, detail }) => outcome === 'NO_ELIGIBLE_NODE' && detail !== '')!;
    expect(await why('request', refused.id)).to.include(`s with NO_ELIGIBLE_NODE: ${refused.detail}.`);
    const ofPod = await explain({ run, subject: 'pod', name: written.pod, atUs: written.endedUs });
    const { asked } = ofPod as Extract<Reasons, { lines: unknown }>;
    expect(asked!.at(-1)!.id).to.equal(written.id);
  });

  it('an agent’s explanation names its host, and a pod’s names the agent or request that read it', async () => {
    const facts = linesOf<Fact>('facts.jsonl');
    const agent = facts.find(({ what }) => what === 'agent-begun')!;
    expect(await why('agent', agent.subject)).to.include(`It is running on ${agent.about}: `);
    const given = facts.find(
      ({ what, why }) => what === 'pod-given' && /^(agent a|request r)\d+,/.test(why),
    )!;
    expect(await why('pod', given.subject)).to.include(
      `from host ${given.node}, through ${given.about}: ${given.why.split(',')[0]}, with the owner’s consent.`,
    );
  });

  it('a pod’s explanation lists a request that was open at the given time', async () => {
    const { id, pod, askedUs } = linesOf<PodTrace>('pod-requests.jsonl').find(
      ({ outcome }) => outcome === 'written',
    )!;
    const reasons = await explain({ run, subject: 'pod', name: pod, atUs: askedUs + 1 });
    expect('asked' in reasons && reasons.asked?.find((one) => one.id === id)?.text).to.include(
      'write, still open',
    );
  });

  it('a node’s explanation states whether an index node lists it', async () => {
    const facts = linesOf<Fact>('facts.jsonl');
    const { subject, node } = facts.find(({ what }) => what === 'joined')!;
    expect(await why('node', subject)).to.match(new RegExp(`(listed by .*${node}|${node} does not list it)`));
  });

  it('an event’s causal chain is unbroken back to its first message', async () => {
    const lines = linesOf<{ event: number | null; kind: string; account: string | null }>('trace.jsonl');
    const last = lines.findLast(({ event, account }) => event !== null && account?.startsWith('request r'))!;
    const chain = await traceBack(run, last.event!);
    expect(chain.length).to.be.greaterThan(2);
    chain.slice(1).forEach(({ cause }, i) => expect(cause).to.equal(chain[i].event));
    expect(
      lines.some(({ event }) => event === chain[0].cause),
      'the first event has no recorded cause',
    ).to.equal(false);
    expect(await traceBack(run, chain[0].cause), 'an event without a message').to.deep.equal([]);
    expect(await traceForward(run, chain[0].cause)).to.deep.include(chain[0]);
    const error: unknown = await traceBack(run, 1e9).catch((caught: unknown) => caught);
    expect(error).to.be.instanceOf(ViewError);
  });
});
