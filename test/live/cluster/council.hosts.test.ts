import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { fingerprintOf } from '../../../core/board/shapes.ts';
import { readIdentity } from '../../../live/base/identity.ts';
import { approve, cli, eventually, Hosts, must, peer, type Cluster } from '../hosts.ts';
import { Partition } from '../partition.ts';

const GOOD = 'pilot/good-v1';
const BAD = 'pilot/bad-v1';
const COUNCIL = ['--scope', 'council'];
const WAIT_MS = 120_000;

const rules = (...all: string[]): string[] => all.flatMap((rule) => ['--rule', rule]);
const as = ({ hosts, keys }: Cluster, key = keys[0]): string[] => ['--key', key, ...hosts[0].gateway];
const run = async (at: Cluster, ...words: string[]): Promise<string> =>
  (await must(...words, ...as(at))).output;
const status = async ({ hosts }: Cluster): Promise<string> =>
  (await cli('node', 'status', hosts[0].folder)).output;

/** Waits until a command's output contains a text. */
function shows(at: Cluster, text: string, ...words: string[]): Promise<void> {
  const check = async (): Promise<void> => {
    const { output } = await cli(...words, ...as(at));
    if (!output.replaceAll(/ +/g, ' ').includes(text)) throw new Error(output);
  };
  return eventually(`${at.name} shows "${text}"`, check, WAIT_MS);
}

const councilShows = (at: Cluster, text: string) => shows(at, text, 'decisions', ...COUNCIL);
const propose = (at: Cluster, ...words: string[]) => run(at, 'propose', ...words, ...COUNCIL);

async function vote(title: string, voters: readonly Cluster[], choice = 'yes'): Promise<void> {
  for (const at of voters)
    await eventually('a vote', () => run(at, 'vote', title, choice, ...COUNCIL), WAIT_MS);
}

/** Passes a proposal within one cluster. */
async function decide(at: Cluster, title: string, ...changes: string[]): Promise<void> {
  await run(at, 'propose', title, ...changes);
  for (const key of at.keys) await must('vote', title, 'yes', ...as(at, key));
  await shows(at, `passed ${title}`, 'decisions');
}

function answers(at: Cluster, model: string, isAnswered: boolean): Promise<void> {
  const check = async (): Promise<void> => {
    const { code, output } = await cli(
      'ask',
      'river',
      '--model',
      model,
      ...at.hosts[0].gateway,
      '--owner',
      at.keys[0],
    );
    if (isAnswered ? code !== 0 : !output.includes('NO_CAPABLE_NODE')) throw new Error(output);
  };
  return eventually(`${at.name} ${isAnswered ? 'runs' : 'refuses'} ${model}`, check, WAIT_MS);
}

describe('a council of three peered clusters', function () {
  this.timeout(300_000);
  this.bail(true);
  const hosts = new Hosts();
  const all: Cluster[] = [];
  let france: Cluster, spain: Cluster, italy: Cluster;
  let partition: Partition;
  let joining = '';

  before(async () => {
    const models = ['--model', `${GOOD}=built-in`, `${BAD}=built-in`];
    const init = (name: string) => hosts.init(name, 'gateway,index,bridge,compute', ...models);
    const rome = await init('rome');
    partition = new Partition(rome);
    france = await hosts.form('france', [await init('paris'), await hosts.init('lyon', 'index')], {
      operators: 2,
    });
    spain = await hosts.form('spain', [await init('madrid')]);
    italy = await hosts.form('italy', [rome]);
    all.push(france, spain, italy);
    for (const [i, at] of all.entries()) {
      await approve(
        { ...at, threshold: at.keys.length },
        'charter',
        ...rules('policy.endsEarly=yes', 'membership.endsEarly=yes'),
      );
      await peer(at, all[(i + 1) % all.length], '--export', 'all', '--import', 'all');
    }
  });
  after(() => hosts.close());

  it('refuses an invalid charter, and council commands outside a council', async () => {
    const draft = 'cluster sign --approve charter --scope council --name pilot --seat';
    for (const [command, error] of [
      [`${draft} japan`, 'no peering with this cluster'],
      [`${draft} spain --seat spain`, 'each with one seat'],
      [`${draft} spain=nonsense`, 'a current operator of spain'],
      [`${draft} spain --rule policy.yes=50%`, 'more than half of all seats'],
      [`${draft} spain --implementations 3`, 'implementations must be between 1 and 2'],
      ['cluster sign --seat spain', 'add --approve charter --scope council'],
      ['decisions --scope council', 'belongs to no council'],
      ['propose Seat --seat 2', 'belongs to no council'],
      ['propose Overflow --rfc overflow', 'add --scope council'],
    ]) {
      const { code, output } = await cli(...command.split(' '), ...as(france));
      expect(output, command).to.contain(error);
      expect(code, command).not.to.equal(0);
    }
  });

  it('is founded by the signatures of its seat holders and the vote of each cluster', async () => {
    const draft = [
      'cluster',
      'sign',
      '--approve',
      'charter',
      ...COUNCIL,
      '--name',
      'pilot',
      '--seat',
      'spain',
      '--seat',
      'italy',
      '--reviewers',
      '1',
      '--implementations',
      '1',
      ...['policy', 'membership'].flatMap((track) => rules(`${track}.endsEarly=yes`, `${track}.timelock=0s`)),
      ...rules('protocol.endsEarly=yes', 'protocol.discussion=2s', 'protocol.timelock=35s'),
      ...rules('models.ballot=35s', 'models.swing=0s', 'models.timelock=2s'),
    ];
    const output = await eventually('the draft', () => run(france, ...draft));
    const [, code] = /Signed (\S+)\. 2 more seat holders/.exec(output)!;
    [, joining] = /--join '(.+=on)'/.exec(output)!;
    expect(await run(france, ...draft)).to.contain(`Signed ${code}`);
    expect(
      (await cli('cluster', 'sign', '--approve', code, ...as(france, france.keys[1]))).output,
    ).to.contain('only the seat holders sign');
    await decide(france, 'Join', '--join', joining);
    await councilShows(france, 'charter has not arrived');
    for (const at of [spain, italy]) await approve(at, code);
    await councilShows(france, 'validator italy/rome');
    await councilShows(spain, 'belongs to no council');
    for (const at of [spain, italy]) await decide(at, 'Join', '--join', joining);
    for (const at of all)
      await councilShows(at, 'a model has up to 1 reviewer; an RFC needs 1 implementation');
  });

  it('passes a policy while one cluster is partitioned, which then catches up', async () => {
    for (const at of all) await answers(at, GOOD, true);
    await shows(
      france,
      'until the council requires it',
      'propose',
      'Early',
      '--release',
      `${GOOD}@local`,
      ...COUNCIL,
    );
    await propose(france, 'Careful', '--set', 'modelApproval=1', '--limit', 'retries.most=1');
    await councilShows(italy, 'Careful');
    expect(await status(italy)).to.match(
      /Open council votes .* Careful proposed by france: parameter, limit 0 yes, 0 no, of 3/,
    );
    await partition.start();
    await vote('Careful', [france, spain]);
    const limit =
      'retries is at most 1, unless a cluster has decided otherwise: by decision 1 of council pilot';
    for (const at of [france, spain]) await shows(at, limit, 'settings');
    await shows(france, limit, 'settings', 'lyon');
    expect(await run(italy, 'settings', '--all')).to.contain('retries is 2: as configured');
    await answers(italy, GOOD, true);
    partition.heal();
    await shows(italy, limit, 'settings');
    for (const at of all) await answers(at, GOOD, false);
  });

  it('suspends the final comment on an RFC while an objection stands', async () => {
    expect(await propose(france, 'Overflow', '--rfc', 'overflow')).to.contain('Discussion lasts until');
    await eventually('a comment', () => run(spain, 'discuss', 'Overflow', 'Who pays?', ...COUNCIL));
    await councilShows(italy, 'spain: “Who pays?”');
    await vote('Overflow', all);
    await councilShows(spain, 'overflow: signed off');
    await propose(spain, 'Prices are unclear', '--object', 'overflow');
    await councilShows(france, 'suspended by an objection from spain');
    await propose(france, 'Ours', '--implements', 'overflow=watershed-0.3.0');
    for (const at of all) await decide(at, 'Ready', '--ready', 'overflow');
    await councilShows(spain, 'objection from spain implementations (1 needed): watershed-0.3.0');
    await propose(spain, 'Resolved', '--object', 'overflow=off');
  });

  it('runs the model that its reviewer approves, and not the one that its reviewer rejects', async () => {
    for (const [model, choice] of [
      [GOOD, 'yes'],
      [BAD, 'no'],
    ]) {
      const [, name] = /reviewers: (spain|italy) Voting/.exec(
        await propose(france, model, '--release', `${model}@local`),
      )!;
      // Two seats of three vote against the reviewer, without effect.
      for (const at of all) await vote(model, [at], (at.name === name) === (choice === 'yes') ? 'yes' : 'no');
      await answers(france, model, false);
    }
    for (const at of all) {
      await councilShows(at, `rejected ${BAD} (0 yes, 1 no, of 1)`);
      await answers(at, GOOD, true);
      await answers(at, BAD, false);
    }
  });

  it('adopts the RFC after the objection is withdrawn', async () => {
    for (const at of all) await shows(at, 'RFC overflow is adopted, so leaveAfter is 500ms', 'settings');
    await councilShows(italy, 'overflow: adopted');
  });

  it('audits a node', async () => {
    const auditor = hosts.key('auditor');
    const report = join(hosts.root, 'report.txt');
    writeFileSync(report, 'No findings.');
    const terms = ['--report', report, '--disclosure', report, '--uptime', '99.9%'];
    const early = await cli('trust', 'audit', 'madrid', ...terms, ...as(spain, auditor));
    expect(early.output).to.contain('not an accredited auditor');
    await decide(spain, 'Accredit', '--auditor', `${readIdentity(auditor).id}=on`);
    await eventually(
      'the auditor',
      async () => !(await run(spain, 'trust', 'show')).includes('Auditors: none'),
    );
    await eventually('the audit', () => must('trust', 'audit', 'madrid', ...terms, ...as(spain, auditor)));
    const { nodes } = JSON.parse((await must('trust', 'show', '--json', ...as(spain))).out) as {
      nodes: { audit: unknown }[];
    };
    expect(nodes[0].audit).to.include({ auditor: readIdentity(auditor).id });
  });

  it('seats the holder that a cluster appoints', async () => {
    await decide(france, 'Seat', '--seat', '2');
    for (const at of all)
      await councilShows(at, `france: key ${fingerprintOf(readIdentity(france.keys[1]).id)}`);
    await shows(france, 'holds no seat', 'propose', 'Late', '--set', 'retries=0', ...COUNCIL);
    france.keys.reverse();
  });

  it('evicts a cluster, except from a cluster that refuses the eviction', async () => {
    await decide(spain, 'Keep', '--peering', 'italy=on');
    await propose(france, 'Evict', '--remove', 'italy', '--peering', 'italy=off');
    for (let i = 0; i < 10; i++) await answers(spain, GOOD, true);
    await shows(
      spain,
      'own decision takes precedence',
      'cluster',
      'simulate',
      'Evict',
      '--out',
      hosts.root,
      ...COUNCIL,
    );
    await vote('Evict', [france, spain]);
    await shows(france, 'the peering with italy is suspended: by decision', 'settings');
    await shows(spain, 'uses its own: the peering with italy is in force', 'settings');
    await eventually('the warning', async () => (await status(italy)).includes('has no seat there'), WAIT_MS);
  });

  it('lets a cluster leave by its own decision, and return by a vote of the council', async () => {
    await decide(spain, 'Leave', '--join', 'council=off');
    await councilShows(france, 'spain has left the council');
    await answers(spain, BAD, true);
    await decide(spain, 'Return', '--join', joining);
    await councilShows(spain, 'spain has left the council');
    const file = join(hosts.root, 'spain.json');
    await run(spain, 'apply', file, ...COUNCIL);
    await propose(france, 'Admit', '--admit', file);
    await vote('Admit', [france]);
    await councilShows(spain, 'validator spain/madrid');
  });

  it('exports a log that verifies offline', async () => {
    const file = join(hosts.root, 'council.json');
    await run(france, 'decisions', '--export', file, ...COUNCIL);
    expect((await must('decisions', '--verify', file)).output).to.match(
      /^council pilot, charter .* counts are valid/,
    );
  });
});
