/** Runs the real clients of release 0.2.0, and the nodes of 0.5.0, against this checkout's nodes. */
import { cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { clientFetch, trustCertificates } from '../../live/base/http-client.ts';
import type { Client, GatewayRefused } from '../../live/index.ts';
import { IN_THE_EU, Pilot, type PilotNode } from '../compat/pilot.ts';
import {
  CURRENT,
  RELEASE_0_2,
  RELEASE_0_1,
  RELEASE_0_5,
  ROOT,
  type Daemon,
  type Release,
  type Shell,
} from '../compat/release.ts';
import { eventually } from '../live/hosts.ts';
import { describeLong } from '../support/long.ts';

const EMBED = 'watershed/hashed-ngrams-v1';
const ALL_ROLES = '--roles gateway,index,bridge,compute,pod-host --pod-storage 100MB';
const MODELS = `--model ${EMBED}=built-in test/chat=./tiny-chat`;
const TOO_LONG = 'Where does the water go? '.repeat(1_000);

/** A user's access to a cluster. */
interface Session {
  readonly shell: Shell;
  readonly client: Client;
  readonly url: string;
  /** The region of the node that is to compute the requests. */
  readonly region: string;
}

async function expectRefusal(call: Promise<unknown>, code: string, reason: RegExp): Promise<void> {
  const error = await call.then(
    () => expect.fail('the request was served'),
    (refusal: GatewayRefused) => refusal,
  );
  expect(error, error.message).to.include({ name: 'GatewayRefused', code, definite: true });
  // The user must get a sentence, and not the encoding of a reason.
  expect(error.message)
    .to.match(reason)
    .and.match(/\w+ \w+ \w+/)
    .and.not.match(/[{}\p{Cc}]/u);
}

let sessionCount = 0;

function itServesUsers(release: Release, nodeCount: number, open: () => Promise<Session>): void {
  const n = ++sessionCount;
  let shell: Shell, client: Client, url: string, region: string;
  const must = (line: string) => release.must(line, shell);
  const ask = (model: string, text = 'Where?') =>
    client.ask({ model, text, regions: [region], maxTokens: 4 });

  before(async () => {
    ({ shell, client, url, region } = await open());
    writeFileSync(join(shell.cwd, 'page.txt'), 'By the river.\n');
    for (const model of [EMBED, 'test/chat']) await eventually(model, () => ask(model));
  });

  it('streams answers, and lists members and clusters', async () => {
    let text = '';
    const question = { model: 'test/chat', text: 'Hello', regions: [region], maxTokens: 8 };
    const reply = await client.ask(question, (piece) => (text += piece));
    expect(text).not.to.equal('');
    expect(reply).to.nested.include({ region, 'answer.text': text });
    expect((await must(`ask Where? --model ${EMBED} --region ${region}`)).out).to.match(/\[-?\d/);
    expect(await client.members()).to.have.length(nodeCount);
    expect((await client.discoverClusters()).map(({ name }) => name)).to.include('europe');
  });

  it('explains refusals of the gateway and of the compute node', async () => {
    await expectRefusal(ask('no/such'), 'UNKNOWN_MODEL', /model/);
    await expectRefusal(ask('test/chat', TOO_LONG), 'INVALID_REQUEST', /\d+ tokens/);
    const { code, output } = await release.run(`ask Where? --model ${EMBED} --region sa/br`, shell);
    expect(code, output).to.equal(1);
    expect(output).to.match(/NO_ELIGIBLE_NODE: \w+ \w+ \w+/);
  });

  it("creates an API key, whose errors have OpenAI's codes", async () => {
    const key = (await must(`key create key-${n} --region ${region}`)).out.trim();
    const response = await clientFetch(`${url}/openai/v1/completions`, {
      method: 'POST',
      headers: { Authorization: `Bearer ${key}`, 'Content-Type': 'application/json' },
      body: JSON.stringify({ model: 'test/chat', prompt: TOO_LONG }),
    });
    expect(await response.json()).to.have.nested.property('error.code', 'context_length_exceeded');
    await must(`key revoke key-${n}`);
  });

  it('replicates an encrypted pod, runs agents on it, and deletes it', async () => {
    const pod = `diary-${n}`;
    await must(`pod create ${pod} --home eu/fr --allow eu --encrypt`);
    await must(`pod write ${pod} page.txt`);
    expect((await must(`pod read ${pod}`)).out).to.equal('By the river.\n');
    expect((await must(`pod where ${pod}`)).output.match(/1 version/g)).to.have.length(nodeCount);
    for (const [budgetTokens, ending] of [
      [1_000, 'done'],
      [2, 'exhausted'],
    ] as const) {
      const steps = [{ model: EMBED, text: 'Where does the water go?', pods: [pod] }];
      const order = { proposal: 'Reads.', steps, regions: [region], budgetTokens };
      const consent = { understood: true, authorise: 'execute' };
      writeFileSync(join(shell.cwd, 'order.json'), JSON.stringify({ ...order, ...consent }));
      const [agent] = (await must('pod agent order.json')).out.split(' ');
      await eventually(ending, async () =>
        expect((await must(`pod agents ${agent}`)).out).to.contain(ending),
      );
    }
    // The certificate waits while an agent's job may still be using the contents.
    await eventually('the certificate', () => must(`pod delete ${pod}`));
    expect((await release.run(`pod read ${pod}`, shell)).code).to.equal(1);
  });

  it('explains refusals of a pod host', async () => {
    const { pods } = client;
    const held = { ...IN_THE_EU, allowedRegions: [region], retention: { maxDays: null, legalHold: true } };
    await pods.setPolicy(pods.signPolicy(n, 2, region, held));
    await expectRefusal(pods.remove(n), 'NO_ELIGIBLE_NODE', /hold/);
    await expectRefusal(
      pods.setPolicy(pods.signPolicy(n, 1, region, held)),
      'NO_ELIGIBLE_NODE',
      /polic|version/,
    );
  });

  it('verifies the bill', async () => {
    await eventually('the bill', async () => {
      expect((await must('receipts --fetch')).output).to.match(/recorded [1-9]\d* answers/);
      expect((await must('bill')).output).to.contain('bill matches');
    });
  });
}

describe(`release ${RELEASE_0_2.version}`, function () {
  this.timeout(300_000);
  let pilot: Pilot;
  const createPilot = (): void => {
    pilot = new Pilot();
    for (const name of ['tiny-chat', 'tiny-embed'])
      cpSync(join(ROOT, 'test/tiny-models', name), join(pilot.cwd, name), { recursive: true });
  };
  afterEach(function () {
    if (this.currentTest?.state === 'failed') pilot.printProblems();
  });

  async function passVote(
    proposer: Release,
    voter: Release,
    shell: Shell,
    retries: number,
    nodes = ['paris', 'berlin'],
  ): Promise<void> {
    await proposer.must(`propose Retries-${retries} --set retries=${retries} --track emergency`, shell);
    await voter.must(`vote Retries-${retries} yes`, shell);
    for (const name of nodes)
      await eventually(`the setting at ${name}`, async () =>
        expect((await voter.must(`settings ${name}`, shell)).output).to.match(
          RegExp(`retries\\D+${retries}`),
        ),
      );
    expect((await proposer.must('decisions', shell)).output).to.contain(`passed Retries-${retries}`);
  }

  describe('as a client of a cluster with nodes of 0.5.0 and this release', () => {
    let paris: PilotNode, berlin: PilotNode;

    before(async () => {
      createPilot();
      const options = `${ALL_ROLES} ${MODELS}`;
      paris = await pilot.init(RELEASE_0_5, 'paris', `--region eu/fr ${options}`);
      berlin = await pilot.init(CURRENT, 'berlin', `--region eu/de ${options}`);
      await pilot.found(paris, 'europe');
      await pilot.admit(berlin, paris);
      await pilot.openAccount(RELEASE_0_2, berlin);
    });
    after(() => pilot.close());

    for (const [client, gateway, host, define] of [
      [RELEASE_0_2, CURRENT, RELEASE_0_5, describe],
      [RELEASE_0_2, RELEASE_0_5, CURRENT, describeLong],
      [CURRENT, RELEASE_0_5, CURRENT, describe],
    ] as const)
      define(`client ${client.version}, gateway ${gateway.version}, host ${host.version}`, () =>
        itServesUsers(client, 2, async () => {
          const node = gateway === RELEASE_0_5 ? paris : berlin;
          trustCertificates(pilot.certificateOf(node), node.url);
          const region = host === RELEASE_0_5 ? 'eu/fr' : 'eu/de';
          return {
            shell: pilot.at(node),
            client: await pilot.connect(client, node),
            url: node.url,
            region,
          };
        }),
      );

    it("explains why it refuses a stranger's commands", async () => {
      await RELEASE_0_2.must('cluster key stranger', pilot);
      for (const line of [`ask Where? --model ${EMBED} --owner stranger`, 'cluster invite --key stranger']) {
        const { code, output } = await RELEASE_0_2.run(line, pilot.at(berlin));
        expect(code, output).not.to.equal(0);
        expect(output).to.match(/account|operator/);
      }
    });

    it("manages the other release's node, which pulls a model from its peer", async () => {
      for (const [from, to] of [
        [paris, berlin],
        [berlin, paris],
      ]) {
        const model = `test/from-${from.name}`;
        await to.release.must(
          `model publish tiny-embed --name ${model} --regions eu --node europe/${from.name}`,
          pilot.at(from),
        );
        await eventually(model, () => from.release.must(`model pull ${model} --node ./${to.name}`, pilot));
        const node = await (await from.release.library()).connectNode(join(pilot.cwd, to.name));
        expect(await node.checkVersion(model)).to.include({ installedVersion: 1 });
        const { out } = await from.release.run(`node status ${to.name} --json`, pilot);
        expect(JSON.parse(out)).to.include({ release: to.release.version });
      }
    });

    it('peers with a current cluster, which a node of 0.5.0 has joined', async () => {
      const gpu = await pilot.init(CURRENT, 'gpu', '--region eu/nl --roles gateway,index,bridge');
      const spare = await pilot.init(
        RELEASE_0_5,
        'spare',
        '--region eu/nl --roles compute --model lab/chat=./tiny-chat',
      );
      await pilot.found(gpu, 'lab');
      await pilot.admit(spare, gpu);
      const { out: invitation } = await RELEASE_0_2.must('cluster peer --invite', pilot.at(gpu));
      const { output } = await RELEASE_0_2.must(
        `cluster peer "${invitation.trim()}" --import lab/chat`,
        pilot.at(paris),
      );
      const sign = `cluster sign --approve ${/Signed (\S+)\./.exec(output)![1]}`;
      await eventually('the signature', () => CURRENT.must(sign, pilot.at(gpu)));
      for (const gateway of [paris, berlin]) {
        const client = await pilot.connect(RELEASE_0_2, gateway);
        const ask = (text: string) => client.ask({ model: 'lab/chat', text, regions: ['eu'], maxTokens: 4 });
        expect(await eventually('an answer from lab', () => ask('Hello'))).to.include({ cluster: 'lab' });
        // One answer does not show that both bridges have received the offer.
        await eventually('the refusal', () => expectRefusal(ask(TOO_LONG), 'INVALID_REQUEST', /\d+ tokens/));
      }
    });

    it('adopts a charter, and applies decisions on both nodes', async () => {
      // The old client signs a charter with the majority rule.
      await CURRENT.must('charter charter.json --validator berlin', pilot.at(berlin));
      await RELEASE_0_2.must('charter charter.json --sign', pilot.at(berlin));
      await passVote(RELEASE_0_2, CURRENT, pilot.at(berlin), 4);
      await passVote(CURRENT, RELEASE_0_2, pilot.at(paris), 5);
    });
  });

  describeLong('as a client of the current watershed live', () => {
    let live: Daemon;
    let shell: Shell;

    before(async () => {
      createPilot();
      shell = { cwd: pilot.cwd, env: { WATERSHED_AT: 'federation', WATERSHED_OWNER: 'user' } };
      const scenario = join(ROOT, 'test/compat/two-nodes.yaml');
      live = CURRENT.start(
        `live "${scenario}" --federation federation --port 0 --model test/chat=./tiny-chat`,
        pilot,
      );
      await live.waitFor('Ctrl-C');
      const { out: id } = await RELEASE_0_2.must('pod key', shell);
      await RELEASE_0_2.must('ledger tariff --fixed 3EUR --block 1EUR', shell);
      await RELEASE_0_2.must(`ledger subscribe ${id}`, shell);
    });
    after(async () => {
      await live?.stop();
      await pilot.close();
    });

    itServesUsers(RELEASE_0_2, 2, async () => {
      const url = /paris.*(http:\S+)/.exec(live.log)![1];
      const client = await (
        await RELEASE_0_2.library()
      ).connect({ gateway: url, key: join(pilot.cwd, 'user') });
      return { shell, client, url, region: 'eu/de' };
    });

    it('tells a client of 0.1.0 that its default budget omits pods, and runs its agent with a larger one', async () => {
      await RELEASE_0_1.must('pod create notes --home eu/fr', shell);
      await RELEASE_0_1.must('pod write notes page.txt', shell);
      const start = (budget: object) => {
        const steps = [{ model: EMBED, text: 'Where?', pods: ['notes'] }];
        const order = { proposal: 'Reads.', steps, understood: true, authorise: 'execute', ...budget };
        writeFileSync(join(pilot.cwd, 'order.json'), JSON.stringify(order));
        return RELEASE_0_1.run('pod agent order.json', shell);
      };
      expect((await start({})).output).to.contain('Upgrade your client, or set a larger budgetTokens');
      const [agent] = (await start({ budgetTokens: 100 })).out.split(' ');
      await eventually('the agent', async () =>
        expect((await RELEASE_0_1.must(`pod agents ${agent}`, shell)).out).to.contain('done'),
      );
    });

    it('publishes and pulls a model', async () => {
      await RELEASE_0_2.must('model publish tiny-embed --name test/embed --regions eu', shell);
      await eventually('the pull', () =>
        RELEASE_0_2.must('model pull test/embed --node europe/berlin-1', shell),
      );
      await eventually('an answer', () =>
        RELEASE_0_2.must('ask Where? --model test/embed --region eu/de', shell),
      );
    });

    it('adopts a charter, and passes a vote', async () => {
      await RELEASE_0_2.must('charter charter.json', shell);
      await RELEASE_0_2.must('charter charter.json --sign', shell);
      await passVote(RELEASE_0_2, RELEASE_0_2, shell, 4, ['europe/paris-1', 'europe/berlin-1']);
    });
  });

  describeLong('as a client of one current node that has all roles', () => {
    let node: PilotNode;

    before(async () => {
      createPilot();
      node = await pilot.init(CURRENT, 'paris', `--region eu/fr ${ALL_ROLES} ${MODELS}`);
      await pilot.found(node, 'europe');
      await pilot.openAccount(RELEASE_0_2, node);
      trustCertificates(pilot.certificateOf(node), node.url);
    });
    after(() => pilot.close());

    itServesUsers(RELEASE_0_2, 1, async () => {
      const shell = pilot.at(node);
      const client = await pilot.connect(RELEASE_0_2, node);
      return { shell, client, url: node.url, region: 'eu/fr' };
    });
  });
});
