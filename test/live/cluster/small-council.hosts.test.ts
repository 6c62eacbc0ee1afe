/** Follows docs/guides/council.md with one-node clusters. Set SCREENSHOTS to a folder to keep pictures of the pages. */
import { execFile } from 'node:child_process';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect } from 'chai';
import type { Page } from 'playwright-core';
import { parseDocument } from 'yaml';
import { startBrowser } from '../../viz/support/browser.ts';
import { approve, cli, eventually, Hosts, must, peer, type Cluster, type Host } from '../hosts.ts';

const CHAT = 'pilot/chat-v1';
const SUMMARY = 'pilot/summary-v1';
const COUNCIL = ['--scope', 'council'];
const RECOVERING = 'counts votes only while both other clusters are up';
const WAIT_MS = 90_000;

const rules = (rule: string) => ['policy', 'membership'].flatMap((track) => ['--rule', `${track}.${rule}`]);
const as = ({ hosts, keys }: Cluster) => ['--key', keys[0], ...hosts[0].gateway];
const run = async (at: Cluster, ...words: string[]) =>
  (await must(...words, ...as(at))).output.replaceAll(/ +/g, ' ');
const retry = (at: Cluster, ...words: string[]) =>
  eventually(words.join(' '), () => run(at, ...words), WAIT_MS);
const status = async ({ hosts }: Cluster) => (await cli('node', 'status', hosts[0].folder)).output;
const shows = (at: Cluster, text: string) =>
  eventually(
    text,
    async () => {
      const output = await run(at, 'decisions', ...COUNCIL);
      if (!output.includes(text)) throw new Error(output);
    },
    WAIT_MS,
  );

/** Passes a council proposal, and returns the output of the commands. */
async function pass(voters: readonly Cluster[], title: string, ...changes: string[]): Promise<string[]> {
  const output = [await retry(voters[0], 'propose', title, ...changes, ...COUNCIL)];
  for (const at of voters) output.push(await retry(at, 'vote', title, 'yes', ...COUNCIL));
  for (const at of voters) await shows(at, `passed ${title} (`);
  return output;
}

async function restartWith(host: Host, setting: string[], value: unknown): Promise<void> {
  await host.stop();
  const file = join(host.folder, 'node.yaml');
  const settings = parseDocument(readFileSync(file, 'utf8'));
  settings.setIn(setting, value);
  writeFileSync(file, String(settings));
  await host.start().until(true);
}

async function checkWidths(page: Page, name: string): Promise<void> {
  for (const width of [375, 1_280]) {
    await page.setViewportSize({ width, height: 900 });
    await eventually(
      `${name} fits`,
      async () => (await page.evaluate('document.documentElement.scrollWidth')) === width,
      5_000,
    );
    const folder = process.env['SCREENSHOTS'];
    if (folder !== undefined)
      await page.screenshot({ path: join(folder, `${name}-${width}.png`), fullPage: true });
  }
}

describe('a council of three one-node clusters', function () {
  this.timeout(300_000);
  this.bail(true);
  const all: Cluster[] = [];
  let hosts: Hosts, france: Cluster, spain: Cluster, italy: Cluster;

  async function decideWithout(lost: Cluster, title: string): Promise<void> {
    await lost.hosts[0].stop('SIGKILL');
    await pass(
      all.filter((one) => one !== lost),
      title,
      '--limit',
      'retries.most=1',
    );
    await lost.hosts[0].start().until(true);
    await shows(lost, `passed ${title}`);
  }

  before(async () => {
    hosts = new Hosts();
    for (const [name, node] of Object.entries({ france: 'paris', spain: 'madrid', italy: 'rome' })) {
      const models = ['--model', `${CHAT}=built-in`, `${SUMMARY}=built-in`];
      all.push(await hosts.form(name, [await hosts.init(node, 'gateway,index,bridge,compute', ...models)]));
    }
    [france, spain, italy] = all;
    await retry(spain, 'ledger', 'tariff', '--fixed', '3EUR', '--block', '0.004EUR');
    for (const at of all) await approve(at, 'charter', ...rules('endsEarly=yes'));
    for (const at of [spain, italy]) await peer(france, at, '--export', 'none');
  });
  after(() => hosts.close());

  it('warns the founders that peer only with the drafter', async () => {
    const draft = 'cluster sign --approve charter --scope council --name pilot --seat spain --seat italy';
    const output = await retry(
      france,
      ...draft.split(' '),
      ...rules('endsEarly=yes'),
      ...rules('timelock=0s'),
    );
    expect(output).not.to.contain('has no peering');
    for (const at of [spain, italy])
      expect(await retry(at, 'cluster', 'sign', '--approve', /Signed (\S+)\./.exec(output)![1]))
        .to.contain(`${at.name} has no peering with`)
        .and.contain('watershed cluster peer LINE --export none');
    // A restart between the draft and the vote makes this validator run recovery.
    await restartWith(spain.hosts[0], ['users', 'memberPage'], true);
    for (const at of all) {
      await retry(at, 'propose', 'Join', '--join', /--join '(.+=on)'/.exec(output)![1]);
      await run(at, 'vote', 'Join', 'yes');
    }
    for (const at of all) await shows(at, 'Seats');
    expect(await status(spain)).to.contain('spain has no peering with italy');
    await shows(italy, 'italy has no peering with spain');
  });

  it('ends the recovery of a validator by the command that status prints', async () => {
    expect(await status(france)).not.to.contain(RECOVERING);
    for (const height of ['1', '2']) {
      const output = await status(spain);
      expect(output).to.contain(RECOVERING);
      await run(spain, .../appoint \S+ --scope council/.exec(output)![0].split(' '));
      await retry(spain, 'decisions', height, ...COUNCIL);
    }
    expect(await status(spain)).not.to.contain(RECOVERING);
  });

  it('decides after the loss of any one cluster, once the warnings are resolved', async () => {
    await peer(spain, italy, '--export', 'none');
    for (const at of all)
      await eventually('no warning', async () => !(await status(at)).includes('has no peering'));
    for (const lost of all) await decideWithout(lost, `Without ${lost.name}`);
  });

  it('replaces a lost seat key, which then decides with one other seat', async () => {
    rmSync(italy.keys[0], { recursive: true });
    italy.keys[0] = join(hosts.root, 'new-key');
    const { out } = await must('cluster', 'key', italy.keys[0]);
    const file = join(hosts.root, 'italy.json');
    expect((await cli('apply', file, ...COUNCIL, ...as(italy))).output).to.contain(
      '`admins` in its node.yaml',
    );
    await restartWith(italy.hosts[0], ['admins'], [out.trim()]);
    expect(await run(italy, 'apply', file, ...COUNCIL)).to.contain('rome as your validator');
    await pass([france, spain], 'New key', '--admit', file);
    await shows(italy, 'passed New key');
    await decideWithout(france, 'With the new key');
  });

  it('names the models that a proposal stops, and shows no bill from seconds of load', async () => {
    const changes = ['--set', 'modelApproval=1', '--model-version', `${CHAT}@local=on`];
    expect(await run(spain, 'propose', 'Review <b>all</b>', ...changes, ...COUNCIL)).to.contain(
      `including ${SUMMARY}.`,
    );
    for (let i = 0; i < 20; i++)
      await must(
        'ask',
        'river',
        '--model',
        i % 2 ? CHAT : SUMMARY,
        '--owner',
        spain.keys[0],
        ...spain.hosts[0].gateway,
      );
    const out = join(hosts.root, 'study');
    const words = [
      'cluster',
      'simulate',
      'Review <b>all</b>',
      '--seeds',
      '1..2',
      '--jobs',
      '1',
      '--out',
      out,
    ];
    // Studies start threads, which need the built command.
    const { stdout } = await promisify(execFile)(process.execPath, [
      spain.hosts[0].program,
      ...words,
      ...COUNCIL,
      ...as(spain),
    ]);
    expect(stdout.replace(/\s+/g, ' '))
      .to.contain(`spain would stop serving ${SUMMARY}, which 10 of the last 20 requests`)
      .and.contain("no forecast, because a gateway's requests cover only")
      .and.not.contain('monthly bill, EUR')
      .and.not.contain(CHAT);
    const { differences } = JSON.parse(readFileSync(join(out, 'study.json'), 'utf8')).variants[1];
    expect(differences['answered, %'].mean).to.be.closeTo(-50, 5);
  });

  it('shows its proposals on the member page and the dashboard @browser', async function () {
    const { browser, close } = await startBrowser(this);
    try {
      const page = await browser.newPage({ ignoreHTTPSErrors: true });
      const errors: Error[] = [];
      page.on('pageerror', (error) => errors.push(error));
      await page.goto((await must('ledger', 'invite', '--prepaid', '0', ...as(spain))).out.trim());
      for (const name of ['Create my account', 'Save recovery file', 'I have saved it'])
        await page.getByRole('button', { name }).click();
      await page.getByRole('link', { name: 'Community' }).click();
      await page.getByText('Council decisions').waitFor();
      expect(await page.innerText('body'))
        .to.match(/Review <b>all<\/b>\s+Council · Proposed/)
        .and.match(/Without spain\s+Council · Passed on .*2 for/)
        .and.match(/Join\s+Passed/);
      await checkWidths(page, 'community');

      await page.goto((await must('cluster', 'dashboard', ...as(spain))).out.trim());
      await page.click('[data-test="view-decisions"]');
      const table = page.getByRole('table', { name: 'Proposals of the council pilot' });
      await table.waitFor();
      await checkWidths(page, 'dashboard');
      expect(await table.innerText())
        .to.match(/Review <b>all<\/b>[^]*voting/)
        .and.match(/Without spain[^]*passed/);
      await page.getByText('With the new key (council)').click();
      await page.getByText('seated').waitFor();
      await checkWidths(page, 'council');
      expect(errors).to.deep.equal([]);
    } finally {
      await close();
    }
  });

  it('warns the applicant and the members of a missing peering on admission', async () => {
    await pass([france, spain], 'Evict', '--remove', 'italy');
    await run(spain, 'cluster', 'peer', 'italy', '--end');
    const file = join(hosts.root, 'return.json');
    await eventually('the warning', async () => {
      rmSync(file, { force: true });
      expect(await run(italy, 'apply', file, ...COUNCIL)).to.contain('italy has no peering with spain');
    });
    expect(await status(spain)).not.to.contain('has no peering');
    const output = await pass([spain, france], 'Return', '--admit', file);
    expect(output.map((one) => one.includes('spain has no peering with italy'))).to.deep.equal([
      true,
      true,
      false,
    ]);
  });
});
