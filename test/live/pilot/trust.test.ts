/** The trust commands against the node processes of `watershed live`. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { TRUST_LEVELS } from '../../../core/trust/attestation.ts';
import { hashBytes, openIdentity } from '../../../live/base/identity.ts';
import { startFederation, type Federation } from '../../../live/pilot/federation.ts';
import { viewStandings } from '../../../viz/data/standings.ts';
import { mergeFrames } from '../../../viz/data/frame-merge.ts';
import { startBrowser } from '../../viz/support/browser.ts';
import { writeModel, writeWrongModel } from '../support/model-cluster.ts';
import { ask, askUntil, makeFolder, pilotNode, pilotOf, removeFolder, until } from '../support/pilot.ts';
import { runCommandLine } from '../support/terminal.ts';
import { describeLong } from '../../support/long.ts';

const MODEL = 'watershed/hashed-ngrams-v1';
/** It names no trust level, so it needs the default, `community`. */
const PERSONAL = { model: MODEL, text: 'my diagnosis', regions: ['eu'] };

describeLong('trust in a live cluster', function () {
  this.timeout(120_000);
  const pilot = pilotOf([
    pilotNode('france/door', 'eu/fr', ['gateway']),
    pilotNode('france/index', 'eu/fr', ['index']),
    { ...pilotNode('france/gpu', 'eu/fr', ['compute'], [MODEL]), attestedTrust: 1 },
  ]);
  const scenario = {
    ...pilot,
    parameters: { ...pilot.parameters, risePeerUs: 1_000_000, modelRoundUs: 300_000, trialUs: 3_000_000 },
    clusters: pilot.clusters.map((one) => ({ ...one, operators: { count: 3, threshold: 2 } })),
  };
  let folder: string;
  let federation: Federation;

  before(async () => {
    folder = makeFolder();
    federation = await startFederation(scenario, { folder });
  });
  after(async () => {
    await federation?.stop();
    removeFolder(folder);
  });

  async function type(line: string, code = 0): Promise<string> {
    const ran = await runCommandLine(
      line.startsWith('trust vouch') ? line : `${line} --federation ~`,
      folder,
    );
    expect(ran.code, ran.output).to.equal(code);
    return ran.output;
  }

  /** Waits until the dashboard's Models or Trust list has a row with these fields. */
  async function expectListed(list: 'models' | 'trust', row: object): Promise<void> {
    const { source } = federation;
    const rows = () => viewStandings(source.header, mergeFrames(source.frames).standings ?? null)[list];
    const matches = (one: object) => JSON.stringify({ ...one, ...row }) === JSON.stringify(one);
    const isListed = await until(() => source.frames.length > 0 && rows().some(matches), 20_000);
    expect(isListed, JSON.stringify(rows())).to.equal(true);
  }

  async function expectLevel(level: string): Promise<void> {
    let nodes: { name: string; level: string }[] = [];
    const isReached = await until(async () => {
      ({ nodes } = JSON.parse(await type('trust show --json --key 2')));
      return nodes.find(({ name }) => name === 'france/gpu')?.level === level;
    }, 30_000);
    expect(isReached, JSON.stringify(nodes)).to.equal(true);
    await expectListed('trust', { node: 'france/gpu', level: TRUST_LEVELS.indexOf(level as 'peer') });
  }

  async function expectAnswer(code: string | undefined): Promise<void> {
    const { body } = await askUntil(
      federation.nodes[0]!.url,
      PERSONAL,
      (reply) => reply.body['code'] === code,
      30_000,
    );
    expect(body['code'], JSON.stringify(body)).to.equal(code);
  }

  let height = 0;
  async function decide(title: string, changes: string): Promise<string> {
    const output = await type(`propose ${title} ${changes} --key 2 --track emergency`);
    const voted = await type(`vote ${title} Yes --key 2`);
    expect(voted.includes('not audited'), 'the warning to a voter').to.equal(output.includes('not audited'));
    await type(`vote ${title} yes --key 3`);
    height++;
    const isDecided = async () =>
      (await runCommandLine(`decisions ${height} --federation ~`, folder)).code === 0;
    expect(await until(isDecided, 40_000)).to.equal(true);
    return output;
  }

  it("vouches for a node by order of the voucher's owner, and withdraws the vouch", async () => {
    const [door, , gpu] = federation.nodes;
    await expectLevel('experimental');
    expect(await type(`trust vouch ${gpu!.folder} door`, 1)).to.contain('this one is experimental');
    expect(await type(`trust vouch ${door!.folder} gpus`, 1)).to.contain('unknown node gpus');
    await type(`trust vouch ${door!.folder} gpu`);
    await expectLevel('peer');
    expect(await type('trust show')).to.contain('france/gpu: vouched for by france/door');
    await expectListed('trust', { node: 'france/gpu', why: 'vouched for by door' });
    await type(`trust vouch ${door!.folder} gpu --withdraw`);
    await expectLevel('experimental');
  });

  it('promotes a node and revokes it, and each change survives a restart', async () => {
    await expectAnswer('TRUST_TOO_LOW');
    expect(await type('trust attest gpu --level community')).to.contain('In force on 3 of 3 nodes');
    await expectAnswer(undefined);
    await federation.stop();
    federation = await startFederation(scenario, { folder });
    await expectLevel('community');
    await expectAnswer(undefined);
    await type('trust revoke france/gpu --key 2');
    await type('trust revoke index --key 2');
    expect((await ask(federation.nodes[0]!.url, PERSONAL)).body['code']).to.equal('TRUST_TOO_LOW');
    await expectListed('trust', { node: 'france/gpu', level: 1, why: 'revoked by an attestor' });
    await federation.stop();
    // The scenario still attests the index node, which must not undo its revocation.
    federation = await startFederation(scenario, { folder });
    await expectAnswer('TRUST_TOO_LOW');
    expect(await type('trust show')).to.match(/france\/index +experimental/);
  });

  it('refuses a stranger until a decision names it as an attestor', async () => {
    const { id } = openIdentity(join(folder, 'auditor'));
    expect(await type('trust attest index --level peer --key ~/auditor', 1)).to.contain('nor an attestor');
    await type('charter ~/charter');
    for (const key of [1, 2, 3]) await type(`charter ~/charter --sign --key ${key}`);
    await decide('Auditor', `--attestor ${id}=on --publisher ${id}=on`);
    await type('trust attest index --level community --key ~/auditor');
    expect(JSON.parse(await type('trust show --json')).publishers).to.include(id);
  });

  it('shows which nodes are audited, and needs an audit for a promotion once a vote requires it', async () => {
    const { id } = openIdentity(join(folder, 'court'));
    for (const name of ['report', 'accounts']) writeFileSync(join(folder, name), name);
    const audit = 'trust audit gpu --report ~/report --disclosure ~/accounts --key ~/court --uptime';
    await type(`${audit} 99.9%`, 1);
    await type('trust attest door --level verified --key 2');
    expect(await decide('Court', `--auditor ${id}=on --require-audits on`)).to.contain(
      'not audited: france/door',
    );
    expect(
      await until(async () => (await type('trust show')).includes('Audits are required'), 30_000),
    ).to.equal(true);
    expect(await type('trust attest gpu --level verified', 1)).to.contain('requires an audit');
    expect(await type(`${audit} 99%`, 64)).to.contain('at least 99.5%');
    expect(await type(`${audit} 99.9%`)).to.contain('france/gpu is audited until');
    await type('trust attest gpu --level verified');
    await expectLevel('verified');
    expect(await type('trust show')).to.match(
      /door +verified .* not audited\s+france\/gpu +verified .*\d +audited/,
    );
    const shown = JSON.parse(await type('trust show --json --key ~/court')).nodes[1].audit;
    expect(shown).to.include({
      auditor: id,
      report: hashBytes('report'),
      disclosure: hashBytes('accounts'),
      uptime: 0.999,
    });
    await expectListed('trust', { node: 'france/door', level: 4, why: 'set by an attestor; not audited' });
    const why = `set by an attestor; audited until ${shown.expires.slice(0, 10)}`;
    await expectListed('trust', { node: 'france/gpu', why });
    await type('trust audit gpu --withdraw --key ~/court');
    await expectLevel('community');
  });

  it('warns before the removal of an operator demotes a node, and restores its level afterwards', async () => {
    await type('trust attest gpu --level community --key 1');
    await type('trust revoke gpu --key 2');
    await type('trust attest gpu --level community --key 1');
    expect(await decide('Goodbye', '--remove 1')).to.contain('levels of france/gpu depend on a key');
    await expectLevel('experimental');
    await type('trust show --key 1', 1);
    expect(await type('trust show --key 2')).to.contain('operator 1 is no longer an attestor');
    await type('trust renew --from 1 --key 2');
    await expectAnswer(undefined);
  });

  it('lists a model as it is published, rolled out, rolled back and withdrawn', async () => {
    const model = 'my/model-v1';
    const publish = (file: string) => type(`model publish ~/${file} --name ${model} --regions eu`);
    writeModel(join(folder, 'good.onnx'), 1e6);
    writeWrongModel(join(folder, 'wrong.onnx'));
    await publish('good.onnx');
    await expectListed('models', { model, version: '1', nodes: [], note: 'stable version' });
    await type(`model pull ${model} --key ~/operators/france/2`);
    await expectListed('models', { model, version: '1', nodes: ['france/gpu'] });
    await publish('wrong.onnx');
    await expectListed('models', { model, version: '2', nodes: ['france/gpu'] });
    for (let i = 0; i < 30; i++) await ask(federation.nodes[0]!.url, { ...PERSONAL, model });
    await expectListed('models', {
      model,
      version: '2',
      nodes: [],
      note: 'failed its canary trial in france',
    });
    await expectListed('models', { model, version: '1', nodes: ['france/gpu'] });
    await type(`model revoke ${model} 1 --after 0`);
    await expectListed('models', { model, version: '1', nodes: [] });
  });

  it('runs no model without a vote once the cluster requires one', async () => {
    expect(await decide('Votes', '--set modelApproval=1')).to.contain(`including ${MODEL}`);
    await expectAnswer('NO_CAPABLE_NODE');
    await decide('Ngrams', `--model-version ${MODEL}@local=on`);
    await expectAnswer(undefined);
  });

  it('exports the history of both lists, without the ids of keys @browser', async function () {
    const chromium = await startBrowser(this);
    try {
      await expectListed('models', { model: MODEL, nodes: ['france/gpu'] });
      const { frames } = federation.source;
      expect(frames.filter(({ standings }) => standings !== undefined).length).to.be.below(frames.length - 3);
      expect(JSON.stringify(frames)).not.to.match(/(?=\d*[a-f])[0-9a-f]{8}/);
      await federation.stop();
      expect((await runCommandLine('view ~ --export ~/pilot.html', folder)).code).to.equal(0);
      const page = await chromium.browser.newPage({ offline: true });
      const entries = page.locator('[data-test="entries"]');
      await page.goto(`file://${folder}/pilot.html#t=9999&tab=models`);
      await entries.getByText('failed its canary trial in france').waitFor();
      await entries.getByText('revoked from').click();
      await page.getByText('was rolled back on france/gpu from version 2 to 1').waitFor();
      await page.click('[data-test="back"]');
      await page.click('[data-test="tab-trust"]');
      await entries.getByText('set by an attestor').first().waitFor();
      const revoked = frames.find(({ standings }) => standings?.nodes[2]?.why.startsWith('revoked'))!;
      await page.goto(`file://${folder}/pilot.html#t=${revoked.timeUs / 1e6 + 0.1}&tab=trust`);
      await entries.getByText('revoked by an attestor').first().waitFor();
    } finally {
      await chromium.close();
    }
  });
});

describeLong("a scenario's vouch in a live cluster", function () {
  this.timeout(120_000);

  it('raises the trust level, also after a restart, and `node status` shows its expiry', async () => {
    const pilot = pilotOf([
      pilotNode('france/door', 'eu/fr', ['gateway', 'index']),
      { ...pilotNode('france/gpu', 'eu/fr', ['compute'], [MODEL]), attestedTrust: 1 },
    ]);
    const dates = { fromUs: 0, untilUs: null, withdrawnUs: null };
    const scenario = {
      ...pilot,
      parameters: { ...pilot.parameters, risePeerUs: 1_000_000 },
      vouches: [{ by: 'france/door', subject: 'france/gpu', level: 2, ...dates }],
    };
    const folder = makeFolder();
    try {
      for (let start = 0; start < 2; start++) {
        const federation = await startFederation(scenario, { folder });
        try {
          const show = async () => (await runCommandLine('trust show --federation ~', folder)).output;
          expect(
            await until(async () => /france\/gpu +peer/.test(await show()), 30_000),
            await show(),
          ).to.equal(true);
          const { output } = await runCommandLine(`node status ${federation.nodes[0]!.folder}`, folder);
          expect(output).to.match(/the vouch for node \w{12} \(364 days\)/);
        } finally {
          await federation.stop();
        }
      }
    } finally {
      removeFolder(folder);
    }
  });
});
