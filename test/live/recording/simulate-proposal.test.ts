/** Compares the prediction for a proposal with what `node start` nodes show after it has passed. */
import { execFile } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { readIdentity } from '../../../live/base/identity.ts';
import { cli, eventually, Hosts, must, peer, type Host } from '../hosts.ts';
import { describeLong } from '../../support/long.ts';

const COMMAND = fileURLToPath(new URL('../../../cli/watershed.js', import.meta.url));
const NEAR = 'pilot/near-v1';
const FAR = 'pilot/far-v1';

describeLong('simulating a proposal on separate hosts', function () {
  this.timeout(300_000);
  let hosts: Hosts, paris: Host;
  let operator: string[], user: string[];

  const ask = async (model: string) =>
    (await cli('ask', 'Why?', '--model', model, '--region', 'eu', ...user)).code === 0;
  /** Sends 120 requests, a third of them for the partner's model, and returns the percentage answered. */
  async function load() {
    let answered = 0;
    for (let i = 0; i < 120; i++) {
      const [isAnswered] = await Promise.all([ask(i % 3 === 1 ? FAR : NEAR), sleep(120)]);
      answered += Number(isAnswered);
    }
    return answered / 1.2;
  }

  before(async () => {
    hosts = new Hosts();
    paris = await hosts.init(
      'paris',
      'gateway,index,bridge,compute',
      '--model',
      `${NEAR}=built-in`,
      `${FAR}=remote`,
    );
    const bonn = await hosts.init(
      'bonn',
      'index,bridge,compute',
      '--region',
      'eu/de',
      '--model',
      `${FAR}=built-in`,
    );
    const france = await hosts.form('france', [paris]);
    await peer(france, await hosts.form('germany', [bonn]), '--import', 'all');
    paris.trust();
    operator = [...paris.gateway, '--key', france.keys[0]!];
    const key = hosts.key('user');
    user = [...paris.gateway, '--owner', key];
    await must('ledger', 'tariff', '--fixed', '3EUR', '--block', '0.004EUR', ...operator);
    await must('ledger', 'subscribe', readIdentity(key).id, ...operator);
    const charter = join(hosts.root, 'charter.json');
    await must('charter', charter, ...operator);
    await must('charter', charter, '--sign', ...operator);
    const changes = ['--peering', 'germany=off', '--model-export', `${NEAR}=off`];
    await eventually('the proposal', () =>
      must('propose', 'Go alone', ...changes, '--track', 'emergency', ...operator),
    );
    await must('propose', 'Shorter votes', '--rule', 'policy.ballot=6d', ...operator);
  });
  after(() => hosts.close());

  it('refuses before there is any load', async () => {
    const { code, output } = await cli('cluster', 'simulate', 'Go alone', ...operator);
    expect(code, output).to.equal(1);
    expect(output).to.contain('no load to simulate');
  });

  it('predicts the loss from ending a needed peering within 5 points', async () => {
    // Both models get the same mix while the peering starts, because the export includes these requests.
    await eventually(
      'both models',
      async () => ![await ask(NEAR), await ask(FAR), await ask(NEAR)].includes(false),
    );
    const before = await load();
    const out = join(hosts.root, 'study');
    // Studies start threads, which need the built command.
    const words = ['cluster', 'simulate', 'Go alone', '--seeds', '1..3', '--jobs', '1', '--out', out];
    const { stdout } = await promisify(execFile)(process.execPath, [COMMAND, ...words, ...operator]);
    const output = stdout.replace(/\s+/g, ' ');
    expect(output).to.contain('Modelled: the peering with germany is suspended');
    expect(output).to.contain(`Not modelled: the model ${NEAR} is not exported`);
    expect(existsSync(join(out, 'report.html'))).to.equal(true);
    const again = await promisify(execFile)(process.execPath, [
      COMMAND,
      ...words.slice(0, 3),
      '--seeds',
      '1..2',
      '--out',
      `${out}-json`,
      '--json',
      ...operator,
    ]);
    expect(JSON.parse(again.stdout)).to.have.property('variants');
    const study = JSON.parse(readFileSync(join(out, 'study.json'), 'utf8'));
    expect(JSON.stringify(study)).to.contain('Not modelled').and.not.contain(paris.url);
    const { differences } = study.variants[1];
    expect(differences['monthly bill, EUR'].mean).to.be.below(0);

    await must('vote', 'Go alone', 'Yes', ...operator);
    await eventually('the decision', async () => !(await ask(FAR)));
    const change = (await load()) - before;
    expect(change).to.be.below(-25);
    expect(differences['answered, %'].mean).to.be.closeTo(change, 5);
  });

  it('warns of a misspelt model in a proposal', async () => {
    const { output } = await must('propose', 'Typo', '--model-export', 'pilot/naer-v1=off', ...operator);
    expect(output).to.contain('no reachable node of france has the model pilot/naer-v1');
  });

  it('writes no report for a proposal that it cannot model', async () => {
    const out = join(hosts.root, 'nothing');
    const { code, output } = await cli('cluster', 'simulate', 'Shorter votes', '--out', out, ...operator);
    expect(code, output).to.equal(1);
    expect(output).to.contain('Not modelled: ballot of the track policy');
    expect(existsSync(out)).to.equal(false);
  });
});
