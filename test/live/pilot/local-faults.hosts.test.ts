/** Regression tests for `watershed live`: storage without an account, and the removal of a founder. */
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { openIdentity } from '../../../live/base/identity.ts';
import { startFederation, type Federation } from '../../../live/pilot/federation.ts';
import { eventually } from '../hosts.ts';
import { askUntil, makeFolder, metricsWhen, pilotNode, pilotOf, removeFolder } from '../support/pilot.ts';
import { runCommandLine } from '../support/terminal.ts';

const MODEL = 'watershed/hashed-ngrams-v1';
const TWO_DAYS_MS = 2 * 86_400_000;

describe('a local cluster with three operators and a tariff', function () {
  this.timeout(180_000).bail(true);
  const podStorage = { availableBytes: 4e6, maxPodBytes: 2e6, encryption: true };
  const pilot = pilotOf([
    { ...pilotNode('france/door', 'eu/fr', ['gateway', 'index', 'pod-host']), podStorage },
    pilotNode('france/index', 'eu/fr', ['index']),
    pilotNode('france/gpu', 'eu/fr', ['compute'], [MODEL]),
  ]);
  const scenario = {
    ...pilot,
    clusters: pilot.clusters.map((one) => ({ ...one, operators: { count: 3, threshold: 2 } })),
  };
  const folder = makeFolder();
  const ann = openIdentity(join(folder, 'ann'));
  const { now } = Date;
  let federation: Federation;

  const run = (line: string) => runCommandLine(`${line} --federation ~`, folder);
  async function succeed(line: string): Promise<string> {
    const { code, output } = await run(line);
    expect(code, `${line}: ${output}`).to.equal(0);
    return output;
  }

  before(async () => {
    federation = await startFederation(scenario, { folder });
    await succeed('ledger tariff --fixed 3.50EUR --storage 0.0001EUR --out ~/tariff.json');
    await succeed('ledger sign ~/tariff.json --key 2');
    await succeed(`ledger subscribe ${ann.id} --key 2`);
  });
  after(async () => {
    Date.now = now;
    delete process.env['NODE_OPTIONS'];
    await federation?.stop();
    removeFolder(folder);
  });

  it('lets all owners without an account share a tenth of a pod host, and does not limit a subscriber', async () => {
    async function store(owner: string, bytes: number) {
      writeFileSync(join(folder, 'data'), randomBytes(bytes));
      await succeed(`pod create notes --home eu/fr --owner ~/${owner}`);
      return run(`pod write notes ~/data --owner ~/${owner}`);
    }
    expect(await store('yan', 300_000)).to.include({ code: 0 });
    const refused = await store('zed', 300_000);
    expect(refused.code).not.to.equal(0);
    expect(refused.output).to.contain('ask an operator for an account');
    expect(await store('ann', 950_000)).to.include({ code: 0 });
  });

  it('shows no account to a founder who was voted out', async () => {
    const seesAnn = async (key: number) =>
      (await run(`ledger --key ${key}`)).output.includes(ann.id.slice(0, 8));
    await eventually('the founder sees the account', () => seesAnn(1));
    await succeed('charter ~/charter');
    for (const key of [1, 2, 3]) await succeed(`charter ~/charter --sign --key ${key}`);
    await eventually('proposing', () => succeed('propose Goodbye --remove 1 --track emergency --key 2'));
    for (const key of [2, 3]) await eventually('voting', () => succeed(`vote Goodbye yes --key ${key}`));
    await eventually('the decision', async () => /passed +Goodbye/.test(await succeed('decisions')), 90_000);
    expect([await seesAnn(1), await seesAnn(2)]).to.deep.equal([false, true]);
  });

  it('forms one cluster and answers when it is started two days after that vote', async () => {
    await federation.stop();
    Date.now = () => now() + TWO_DAYS_MS;
    const later = `const now = Date.now; Date.now = () => now() + ${TWO_DAYS_MS};`;
    process.env['NODE_OPTIONS'] = `--import=data:text/javascript,${encodeURIComponent(later)}`;
    federation = await startFederation(scenario, { folder });
    const members = await metricsWhen(federation.nodes, 'members', ({ alive }) => alive === 3, 30_000);
    expect(members.map(({ alive }) => alive)).to.deep.equal([3, 3, 3]);
    const question = { model: MODEL, text: 'Where is the river?' };
    const { body } = await askUntil(
      federation.gatewayUrls[0]!,
      question,
      ({ status }) => status === 200,
      30_000,
    );
    expect(body).to.include({ servedBy: 'france/gpu' });
  });
});
