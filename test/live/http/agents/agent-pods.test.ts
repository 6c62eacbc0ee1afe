import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { runPodVerb } from '../../../../cli/federation/pods/pod.ts';
import { locksOf } from '../../../../core/consent/agent-proposal.ts';
import type { Receipt } from '../../../../core/schema/pod-records.ts';
import { hashNgrams } from '../../../../live/devices/embedding-model.ts';
import { startFederation, type Federation, type RunningNode } from '../../../../live/pilot/federation.ts';
import { openIdentity, signHash } from '../../../../live/base/identity.ts';
import { PodAgents, type StartedAgent, type AgentDetails } from '../../../../live/client/pod-agents.ts';
import { PodOwner, GatewayRefused } from '../../../../live/client/pod-owner.ts';
import {
  askUntil,
  expectReplays,
  type Json,
  makeFolder,
  metricsWhen,
  pilotNode,
  pilotOf,
  readMetric,
  refusalOf,
  removeFolder,
  SHORT_JOURNALS,
  sleep,
  until,
} from '../../support/pilot.ts';
import { AT_HOME } from '../../../support/pods.ts';
import { writeSlowModel } from '../../support/slow-model.ts';
import { reportError } from '../../../../cli/terminal/failure.ts';
import { describeLong } from '../../../support/long.ts';

/** These settings make a step take about a second, and keep leases short. */
const PRODUCTS = 70;
const QUICK = { podLeaseUs: 1_500_000, podRenewUs: 400_000, podWarmUs: 1_000_000, podSilenceUs: 700_000 };
/** On a busy machine, heartbeats can take over three seconds to reach a restarted index node. */
const WARM_US = 5_000_000;
const HOSTS = ['france/paris', 'france/lyon'];
const WORKER = 'france/worker';
const DIARY = 1;
const LETTERS = 2;
const UNKNOWN = 99;
/** Enough steps that the agent is still running when consent is withdrawn. */
const MANY = 30;
const LOCKS = { understood: true, authorise: 'execute' };
const PROPOSAL = 'Reads my diary, to find out what I think of rivers.';
const WITHDRAWN = 'the second consent check (authorisation) failed: the owner has withdrawn consent';

describeLong("agents that read their owner's pods, over HTTP", function () {
  this.timeout(90_000);
  const folder = makeFolder();
  const diary = 'What I wrote by the river, and showed to nobody.';
  let federation: Federation;
  let ann: PodOwner;
  let agents: PodAgents;
  let questions = 0;
  /** Number of results that the worker had stored when the test began. */
  let kept = 0;

  before(async () => {
    const slow = join(folder, 'slow.onnx');
    writeSlowModel(slow, PRODUCTS);
    const pilot = pilotOf([
      pilotNode('france/front', 'eu/fr', ['gateway', 'index']),
      ...HOSTS.map((name) => pilotNode(name, 'eu/fr', ['gateway', 'pod-host'])),
      pilotNode(WORKER, 'eu/fr', ['compute'], ['near', 'slow']),
    ]);
    const scenario = { ...pilot, parameters: { ...pilot.parameters, ...QUICK, warmUs: WARM_US } };
    federation = await startFederation(scenario, { folder, modelFiles: { slow }, journals: SHORT_JOURNALS });
    await metricsWhen(federation.nodes, 'members', ({ alive }) => alive === 4, 20_000);
    const { url } = nodeOf('france/front');
    await askUntil(url, { model: 'near', text: 'Is it there?' }, ({ status }) => status === 200);
    ann = ownerCalled('ann');
    agents = new PodAgents(ann, [url]);
    for (const number of [DIARY, LETTERS])
      await ann.write(ann.signPolicy(number, 1, 'eu/fr', AT_HOME), textOf(number));
  });

  beforeEach(() => {
    kept = resultsKept().length;
  });

  after(async () => {
    await federation?.stop();
    removeFolder(folder);
  });

  function textOf(number: number): Buffer {
    return Buffer.from(number === DIARY ? diary : `Letter ${number}: ${diary}`);
  }

  function ownerCalled(name: string): PodOwner {
    return new PodOwner(openIdentity(join(folder, 'people', name)), [nodeOf('france/front').url]);
  }

  function nodeOf(name: string): RunningNode {
    return federation.nodes.find((node) => node.name === name)!;
  }

  function orderOf(pods: number[], model = 'near', steps = 1): Json {
    // Distinct texts give every step a distinct result.
    const texts = Array.from({ length: steps }, () => `Question ${++questions}?`);
    return { proposal: PROPOSAL, steps: texts.map((text) => ({ model, text, pods })), ...LOCKS };
  }

  /** Signs another user's plan that names Ann's diary. */
  async function withPodOf({ ids, identity, peer }: PodOwner, by: PodAgents): ReturnType<PodAgents['sign']> {
    const { plan: own, ...texts } = await by.sign(orderOf([]));
    const pods = [{ owner: ids.peerOf(ann.id), number: DIARY }];
    const plan = { ...own.plan, steps: own.plan.steps.map((step) => ({ ...step, pods })) };
    const { terms, understanding, authorisation } = locksOf(ids, plan, peer);
    const understood = signHash(identity, understanding);
    const consent = { ...terms, understood, authorised: signHash(identity, authorisation) };
    return { plan: { ...own, plan, consent }, ...texts };
  }

  /** Polls an agent until the predicate holds or the wait times out. Tolerates an unreachable host. */
  async function lookWhen(agent: string, isHopedFor: (look: AgentDetails) => boolean): Promise<AgentDetails> {
    const endMs = performance.now() + 40_000;
    for (;;) {
      try {
        const look = await agents.look(agent);
        if (isHopedFor(look) || performance.now() > endMs) return look;
      } catch (error) {
        if (!(error instanceof GatewayRefused) || performance.now() > endMs) throw error;
      }
      await sleep(50);
    }
  }

  /** Returns the pod's access receipts for this agent only. */
  async function receiptsOf({ consent }: StartedAgent, number = DIARY): Promise<Receipt[]> {
    return (await ann.look(number)).receipts.filter(({ proposal }) => proposal === consent);
  }

  /** Starts a slow agent, and waits until a step after the first is processing the diary. */
  async function atWork(): Promise<StartedAgent> {
    const begun = await agents.begin(orderOf([DIARY], 'slow', MANY));
    const { step } = await lookWhen(begun.agent, (look) => look.step >= 1);
    const endMs = performance.now() + 10_000;
    while ((await receiptsOf(begun)).length <= step && performance.now() < endMs) await sleep(20);
    // The pod host stores the receipt before it releases the contents, so also wait for the job.
    const isRunning = async (): Promise<boolean> =>
      (await readMetric(nodeOf(WORKER).url, 'jobs_running'))[''] === 1;
    while (!(await isRunning()) && performance.now() < endMs) await sleep(20);
    return begun;
  }

  /** Returns the node's files that contain the text, either plain or in base64 as in a journal. */
  function filesWith(name: string, wanted: string): string[] {
    const { folder: own } = nodeOf(name);
    // Encode the middle of the text at each of the three base64 alignments.
    const coded = [0, 1, 2].map((skip) => Buffer.from(wanted).subarray(skip).toString('base64').slice(4, -8));
    return (readdirSync(own, { recursive: true }) as string[])
      .map((file) => join(own, file))
      .filter((file) => existsSync(file) && statSync(file).isFile())
      .filter((file) => [wanted, ...coded].some((text) => readFileSync(file).includes(text)));
  }

  /** Asserts that the worker stores neither the diary nor the results of discarded steps. */
  async function expectNothingLeft(stepsKept: number): Promise<void> {
    expect(filesWith(HOSTS[0]!, diary), 'the search finds the diary on a pod host').not.to.deep.equal([]);
    expect(filesWith(WORKER, diary)).to.deep.equal([]);
    // The reported state is already on disk, but superseded files are deleted a moment later.
    await until(() => resultsKept().length === kept + stepsKept, 5_000);
    expect(resultsKept(), 'stored results').to.have.length(kept + stepsKept);
  }

  function resultsKept(): string[] {
    const contents = join(nodeOf(WORKER).folder, 'contents');
    if (!existsSync(contents)) return [];
    return readdirSync(contents).filter((file) =>
      /"keys":|"kind":"embeddings"/.test(readIfThere(join(contents, file)).toString()),
    );
  }

  it('R4-6, R6.2-4: each step reads the pods in the plan, and each receipt names the consent', async () => {
    const order = orderOf([DIARY, LETTERS], 'slow', 2);
    const begun = await agents.begin(order);
    expect(begun).to.include({ state: 'begun', steps: 2, host: WORKER });
    const done = await lookWhen(begun.agent, ({ state }) => state !== 'begun');
    expect(done).to.include({ state: 'done', step: 2 });
    const used = [1, 2].flatMap((step) =>
      [DIARY, LETTERS].map((number) => ({ step, pod: { owner: ann.id, number }, consent: begun.consent })),
    );
    expect(done.used).to.deep.equal(used);
    (done.results as { embedding: number[] }[]).forEach(({ embedding }, i) => {
      const given = [textOf(DIARY), textOf(LETTERS), order['steps'][i].text].join('\n');
      hashNgrams(given).forEach((value, k) => expect(embedding[k], given).to.be.closeTo(value, 1e-3));
    });
    for (const number of [DIARY, LETTERS]) {
      const receipts = await receiptsOf(begun, number);
      expect(receipts).to.have.length(2);
      const { names } = await ann.look(number);
      for (const { reader, asker, purpose } of receipts) {
        expect([ann.ids.idOf(reader), names[ann.ids.idOf(asker)]]).to.deep.equal([ann.id, WORKER]);
        expect(purpose).to.equal(PROPOSAL);
      }
    }
    const { agents: all, silent } = await agents.list();
    expect([all.map(({ agent }) => agent), silent]).to.deep.equal([[begun.agent], []]);
    await expectNothingLeft(2);
  });

  it('R6.2-4: a plan with an inaccessible pod is refused with the reason before the agent starts', async () => {
    const { url } = nodeOf('france/front');
    const unsigned = await fetch(`${url}/v1/agents`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(orderOf([DIARY])),
    });
    expect([unsigned.status, ((await unsigned.json()) as Json)['code']]).to.deep.equal([401, 'NOT_SIGNED']);
    const ben = ownerCalled('ben');
    const bens = new PodAgents(ben, [url]);
    const signed = await agents.sign(orderOf([DIARY]));
    const { plan } = signed;
    const [given] = plan.permissions;
    const unread = { ...given!, permission: { ...given!.permission, understood: null } };
    const cases: [() => Promise<unknown>, string, RegExp][] = [
      [
        () => agents.begin(orderOf([UNKNOWN])),
        'NO_CAPABLE_NODE',
        /^pod 99 of yours: this host does not know/,
      ],
      [() => bens.begin(orderOf([DIARY])), 'NO_CAPABLE_NODE', /^pod 1 of yours: this host does not know/],
      [
        async () => bens.send(await withPodOf(ben, bens)),
        'CONSENT_REQUIRED',
        /^pod 1 of [0-9a-f]{64}: .* not asked/,
      ],
      [
        () => agents.send({ ...signed, plan: { ...plan, permissions: [] } }),
        'CONSENT_REQUIRED',
        /was not asked/,
      ],
      [
        () => agents.send({ ...signed, plan: { ...plan, permissions: [unread] } }),
        'CONSENT_REQUIRED',
        /first consent check/,
      ],
      [() => agents.send({ ...signed, plan: { ...plan, consent: null } }), 'CONSENT_REQUIRED', /the owner/],
      [
        () => agents.send({ ...signed, texts: [] }),
        'BAD_REQUEST',
        /texts: a text that the plan refers to is missing/,
      ],
      [
        () => agents.begin({ ...orderOf([DIARY]), understood: false }),
        'CONSENT_REQUIRED',
        /"understood": true/,
      ],
      [() => agents.begin(orderOf([DIARY, DIARY])), 'BAD_REQUEST', /steps\[0\].pods/],
    ];
    // Some refusals need a reply from every possible pod host, so send the requests concurrently.
    const refusals = await Promise.all(cases.map(([asked]) => refusalOf(asked())));
    for (const [i, [, code, detail]] of cases.entries()) {
      const refused = refusals[i]!;
      expect([refused.code, refused.definite], detail.source).to.deep.equal([code, true]);
      expect(refused.message).to.match(detail);
    }
    expect((await bens.list()).agents).to.deep.equal([]);
    const { agents: all } = await agents.list();
    expect(all).to.have.length(1);
    expect((await refusalOf(bens.look(all[0]!.agent))).code).to.equal('NOT_FOUND');
  });

  it('R5.3-2: an Idempotency-Key starts one agent, and cannot be reused for another plan', async () => {
    const signed = await agents.sign(orderOf([DIARY]));
    const both = await Promise.all([agents.send(signed, 'once'), agents.send(signed, 'once')]);
    expect(both[0].agent).to.equal(both[1].agent);
    await lookWhen(both[0].agent, ({ state }) => state === 'done');
    expect((await agents.send(signed, 'once')).agent).to.equal(both[0].agent);
    expect((await refusalOf(agents.begin(orderOf([LETTERS]), 'once'))).code).to.equal('KEY_REUSED');
    expect(await receiptsOf(both[0])).to.have.length(1);
    await expectNothingLeft(1);
  });

  it('the command line starts an agent with named pods, shows its state and reads, and stops it', async () => {
    const owner = join(folder, 'people', 'ann');
    const type = async (verb: string, ...words: unknown[]): Promise<[number, string[]]> => {
      const output: string[] = [];
      const { log, error } = console;
      console.log = console.error = (line: string) => void output.push(line);
      try {
        return [
          await runPodVerb(verb, { federation: nodeOf('france/front').url, owner }, words).catch(reportError),
          output,
        ];
      } finally {
        Object.assign(console, { log, error });
      }
    };
    const file = (name: string, text: string | object): string => {
      const path = join(folder, name);
      writeFileSync(path, typeof text === 'string' ? text : JSON.stringify(text));
      return path;
    };
    expect((await type('create', 'notes', { home: 'eu/fr' }))[0]).to.equal(0);
    expect((await type('write', 'notes', file('notes.txt', diary), { owner }))[0]).to.equal(0);
    const order = orderOf([]);
    const named = { ...order, steps: [{ ...order['steps'][0], pods: ['notes'] }] };
    const [begun, [first, second]] = await type('agent', file('order.json', named), undefined);
    expect(begun, first).to.equal(0);
    expect(first).to.match(/^\d+-\d+ {2}begun, 0 of 1 steps, at france\/worker$/);
    expect(second).to.match(/^it may read your pods under consent [0-9a-f]{64}$/);
    const agent = first!.split(' ')[0]!;
    await lookWhen(agent, ({ state }) => state === 'done');
    const [, shown] = await type('agents', agent);
    expect(shown.slice(0, 2)).to.deep.equal([
      `${agent}  done, 1 of 1 steps, at ${WORKER}`,
      `  step 1 read notes under consent ${second!.split(' ').at(-1)}`,
    ]);
    expect(shown[2]).to.match(/^\{"model":"near","embedding":/);
    expect((await type('agents', undefined))[1]).to.include(shown[0]);
    expect(await type('stop', agent, true)).to.deep.equal([0, [shown[0]]]);
    const wrong = { ...named, steps: [{ ...named.steps[0], pods: ['letters'] }] };
    const [code, [why]] = await type('agent', file('wrong.json', wrong), undefined);
    expect([code, why]).to.deep.equal([
      1,
      'UNKNOWN_POD: there is no pod named letters; there are notes, pod-1, pod-2',
    ]);
    expect((await type('agent', file('text.json', 'Read it.'), undefined))[0]).to.equal(64);
    await expectNothingLeft(1);
  });

  it("R4-6, R6.2-4: revoking an agent in mid-step discards that step's result, but keeps its receipt", async () => {
    const begun = await atWork();
    const { state: reported, step } = await agents.stop(begun.agent, true);
    expect(reported).to.equal('revoked');
    const receipts = await receiptsOf(begun);
    expect(receipts, 'one receipt per finished step, and one for the interrupted step').to.have.length(
      step + 1,
    );
    // Run another agent, to give the interrupted step time to finish.
    await agents
      .begin(orderOf([], 'slow'))
      .then(({ agent }) => lookWhen(agent, ({ state }) => state === 'done'));
    const later = await agents.look(begun.agent);
    expect(later).to.include({ state: 'revoked', step });
    expect([later.results.length, later.used.length]).to.deep.equal([step, step]);
    expect(await receiptsOf(begun)).to.deep.equal(receipts);
    await expectNothingLeft(step + 1);
  });

  it('R6.2-4: withdrawing consent in mid-step refuses the next step and any later agent under that consent', async () => {
    const order = await agents.sign(orderOf([DIARY], 'slow', MANY));
    const begun = await agents.send(order);
    await lookWhen(begun.agent, ({ step }) => step >= 1);
    await ann.withdraw(DIARY, begun.consent!);
    const receipts = await receiptsOf(begun);
    const ended = await lookWhen(begun.agent, ({ state }) => state !== 'begun');
    expect(ended).to.include({ state: 'revoked', code: 'CONSENT_REQUIRED', detail: WITHDRAWN });
    // A step that already has the pod finishes. There may be one extra receipt for a read that was then
    // refused.
    expect(receipts.length - ended.step).to.be.within(0, 1);
    expect(ended.step).to.be.within(1, MANY - 1);
    expect(ended.used).to.have.length(ended.step);
    expect(await receiptsOf(begun), 'no reads after the withdrawal').to.deep.equal(receipts);
    const again = await refusalOf(agents.send(order));
    expect(again).to.include({ code: 'CONSENT_REQUIRED', definite: true });
    expect(again.message).to.equal(`pod 1 of yours: ${WITHDRAWN}`);
    await expectNothingLeft(ended.step);
  });

  /** Withdraws consent while the agent's host is unreachable. */
  async function withdrawWithout(leave: () => unknown, comeBack: () => unknown): Promise<void> {
    const begun = await atWork();
    await leave();
    await ann.withdraw(DIARY, begun.consent!);
    const receipts = await receiptsOf(begun);
    await comeBack();
    const ended = await lookWhen(begun.agent, ({ state }) => state !== 'begun');
    expect(ended).to.include({ state: 'revoked', code: 'CONSENT_REQUIRED', detail: WITHDRAWN });
    // The running step either finishes or is lost, and the next one may have been about to start.
    expect(receipts.length - ended.step).to.be.within(0, 1);
    expect([ended.results.length, ended.used.length]).to.deep.equal([ended.step, ended.step]);
    expect(await receiptsOf(begun)).to.deep.equal(receipts);
    await expectNothingLeft(ended.step);
  }

  it("R6.2-4: a withdrawal takes effect while the agent's host is paused, and the host later reports the reason", async () => {
    await withdrawWithout(
      () => signal('SIGSTOP'),
      () => signal('SIGCONT'),
    );
  });

  it("R6.2-4: a withdrawal takes effect while the agent's host is down, and the host later reports the reason", async () => {
    // The step that the crash interrupted is not restarted.
    await withdrawWithout(
      () => federation.kill(WORKER),
      () => federation.restart(WORKER),
    );
  });

  it('an agent starts right after a restart of the only index node', async () => {
    const plan = await agents.sign(orderOf([]));
    await federation.kill('france/front');
    const restarted = federation.restart('france/front');
    // The first attempts reach a gateway whose directory is still empty.
    await until(
      () =>
        fetch(`${nodeOf('france/front').url}/v1/node`).then(
          ({ ok }) => ok,
          () => false,
        ),
      30_000,
    );
    const begun = await agents.send(plan).finally(() => restarted);
    expect(begun.agent).to.be.a('string');
  });

  function signal(name: NodeJS.Signals): void {
    process.kill(nodeOf(WORKER).pid, name);
  }

  it('the journals of every boot replay with identical outputs', async () => {
    await federation.stop();
    expectReplays(federation);
  });
});

function readIfThere(path: string): Buffer {
  return existsSync(path) ? readFileSync(path) : Buffer.alloc(0);
}
