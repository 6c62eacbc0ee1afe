/** Agents that run a language model on an encrypted pod. */
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { hashBytes, openIdentity } from '../../../../live/base/identity.ts';
import { PodAgents, type AgentDetails } from '../../../../live/client/pod-agents.ts';
import { PodOwner } from '../../../../live/client/pod-owner.ts';
import { startFederation, type Federation } from '../../../../live/pilot/federation.ts';
import { AT_HOME } from '../../../support/pods.ts';
import {
  CHAT,
  chatTokens,
  ENDLESS,
  journalledBytes,
  MODEL_FILES,
  nodeNamed,
  runningJobs,
  waitUntilServed,
} from '../../support/chat-pilot.ts';
import {
  ask,
  expectReplays,
  makeFolder,
  metricsWhen,
  pilotNode,
  pilotOf,
  refusalOf,
  removeFolder,
  until,
  type Json,
} from '../../support/pilot.ts';

const QUICK = { podRenewUs: 400_000, podWarmUs: 1_000_000 };
const WORKER = 'france/worker';
const DIARY = 1;
const TEXT = 'Monday: the river rose by a metre, and I moved the boat.';
const SUMMARISE = 'Summarise my diary.';
const CONSENT = {
  proposal: 'Makes a short version of what I wrote.',
  understood: true,
  authorise: 'execute',
};

describe('agents with a language model', function () {
  this.timeout(120_000);
  const folder = makeFolder();
  let federation: Federation;
  let url: string;
  let ann: PodOwner;
  let agents: PodAgents;
  let summary: string;

  before(async () => {
    const pilot = pilotOf([
      pilotNode('france/home', 'eu/fr', ['gateway', 'index', 'pod-host']),
      pilotNode(WORKER, 'eu/fr', ['compute'], [CHAT]),
    ]);
    const scenario = { ...pilot, parameters: { ...pilot.parameters, ...QUICK } };
    federation = await startFederation(scenario, {
      folder: join(folder, 'live'),
      modelFiles: { [CHAT]: MODEL_FILES[CHAT] },
    });
    url = federation.gatewayUrls[0]!;
    await metricsWhen(federation.nodes, 'members', ({ alive }) => alive === 2, 20_000);
    await waitUntilServed(url, CHAT);
    ann = new PodOwner(openIdentity(join(folder, 'ann')), [url]);
    agents = new PodAgents(ann, [url]);
    await ann.write(
      ann.signPolicy(DIARY, 1, 'eu/fr', { ...AT_HOME, encryptionRequired: true }),
      Buffer.from(TEXT),
    );
  });
  after(async () => {
    await federation?.stop();
    removeFolder(folder);
  });

  async function ended(agent: string): Promise<AgentDetails> {
    await until(async () => (await agents.look(agent)).state !== 'begun', 60_000);
    return agents.look(agent);
  }

  async function answerTo(text: string): Promise<Json> {
    return (await ask(url, { model: CHAT, text, maxTokens: 20 })).body;
  }

  it('R4-6, R6.2-4: summarises an encrypted pod, passes the text on, counts real tokens and leaves a receipt', async () => {
    const steps = [
      { model: CHAT, text: SUMMARISE, pods: [DIARY], maxTokens: 20 },
      { model: CHAT, maxTokens: 20 },
    ];
    const begun = await agents.begin({ ...CONSENT, steps });
    const done = await ended(begun.agent);
    expect(done).to.include({ state: 'done', host: WORKER });
    const first = await answerTo(`${TEXT}\n${SUMMARISE}`);
    summary = first['answer'].text;
    const second = await answerTo(summary);
    expect(done.results).to.deep.equal([first['answer'], second['answer']]);
    expect(first['tokens'].context).to.equal(chatTokens(`${TEXT}\n${SUMMARISE}`));
    expect(done.spentTokens).to.equal(
      [first, second].reduce((sum, { tokens }) => sum + tokens.context + tokens.generated, 0),
    );
    expect(
      (await ann.look(DIARY)).receipts.filter(({ proposal }) => proposal === begun.consent),
    ).to.have.length(1);
  });

  it('R6.1-4: writes neither the pod nor its summary to any disk in plaintext', () => {
    const files = readdirSync(folder, { recursive: true, encoding: 'utf8' }).map((name) =>
      join(folder, name),
    );
    const holding = (text: string) =>
      files.filter(
        (path) => statSync(path, { throwIfNoEntry: false })?.isFile() && readFileSync(path).includes(text),
      );
    expect(holding(SUMMARISE), 'the search finds the stored plan').not.to.deep.equal([]);
    for (const text of [TEXT, summary, JSON.stringify(summary)]) expect(holding(text)).to.deep.equal([]);
  });

  it('R6.1-2: refuses to run outside the pod’s region', async () => {
    const order = {
      ...CONSENT,
      regions: ['eu/de'],
      steps: [{ model: CHAT, text: SUMMARISE, pods: [DIARY] }],
    };
    expect((await refusalOf(agents.begin(order))).code).to.equal('NO_ELIGIBLE_NODE');
  });

  it('R4-6: stops generating at the budget, and does not start a step whose prompt exceeds it', async () => {
    const steps = [{ model: CHAT, text: ENDLESS }, { model: CHAT }];
    const budgetTokens = chatTokens(ENDLESS) + 30;
    const capped = await ended((await agents.begin({ ...CONSENT, steps, budgetTokens })).agent);
    expect(capped).to.include({ state: 'exhausted', step: 1, spentTokens: budgetTokens });
    const small = await ended((await agents.begin({ ...CONSENT, steps, budgetTokens: 5 })).agent);
    expect(small).to.include({ state: 'exhausted', step: 0, spentTokens: 0 });
  });

  it('R6.2-4: stops when the owner withdraws consent', async () => {
    const steps = Array.from({ length: 30 }, () => ({
      model: CHAT,
      text: ENDLESS,
      pods: [DIARY],
      maxTokens: 3_900,
    }));
    const begun = await agents.begin({ ...CONSENT, steps });
    const worker = nodeNamed(federation, WORKER);
    expect(await until(async () => (await runningJobs(worker)) === 1, 20_000)).to.equal(true);
    await ann.withdraw(DIARY, begun.consent!);
    const stopped = await ended(begun.agent);
    expect(stopped.state).to.equal('revoked');
    expect(stopped.step).to.be.below(steps.length);
    expect(await until(async () => (await runningJobs(worker)) === 0, 1_000)).to.equal(true);
  });

  it('leaves journals that replay, and that do not hold the plain hash of the pod or of a prompt', async () => {
    expect((await ann.look(DIARY)).versions[0]!.content.hash, 'the owner sees the plain hash').to.equal(
      hashBytes(TEXT),
    );
    await federation.stop();
    expectReplays(federation);
    const journalled = journalledBytes(federation);
    for (const hash of [TEXT, SUMMARISE, summary].map(hashBytes))
      for (const trace of [Buffer.from(hash), Buffer.from(hash, 'hex')])
        expect(journalled.includes(trace)).to.equal(false);
  });
});
