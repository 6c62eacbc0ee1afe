import { join } from 'node:path';
import { expect } from 'chai';
import type { NodeStatus } from '../../../live/host/status.ts';
import { cli, eventually, Hosts, must, type Host } from '../hosts.ts';

describe('a cluster of three operators with one node each', function () {
  this.timeout(240_000);
  const hosts = new Hosts();
  const fresh = join(hosts.root, 'fresh-key');
  let paris: Host;
  let ann = '';
  let bo = '';
  let cy = '';
  let freshKey = '';
  const as = (key: string) => ['--key', key, ...paris.gateway];
  const status = async () => (await cli('node', 'status', paris.folder)).output;
  const governance = async () =>
    (JSON.parse((await cli('node', 'status', paris.folder, '--json')).out) as NodeStatus).governance!;
  const warnings = async () => (await governance()).warnings.map(({ code }) => code);
  const metrics = async () => (await fetch(`http://127.0.0.1:${paris.ports.metrics}/metrics`)).text();

  async function pass(title: string, voters: readonly string[]) {
    for (const key of voters) await eventually('voting', () => must('vote', title, 'yes', ...as(key)));
    await eventually(
      `${title} passes`,
      async () => new RegExp(`passed +${title}`).test((await must('decisions', ...as(ann))).output),
      120_000,
    );
  }

  before(async () => {
    paris = await hosts.init('paris', 'gateway,index');
    const all = [paris, await hosts.init('lyon', 'index'), await hosts.init('nice', 'index')];
    [ann, bo, cy] = (await hosts.form('france', all, { operators: 3, threshold: 2 })).keys;
    freshKey = (await must('cluster', 'key', fresh)).out.trim();
  });
  after(() => hosts.close());

  it('warns that a lost key cannot be replaced without a charter', async () => {
    expect(await status()).to.contain('a lost operator key cannot be replaced');
  });

  it('warns about a charter without the majority rule, and prints an amendment that can be proposed', async () => {
    const file = join(hosts.root, 'charter.json');
    const options = [
      ...['paris', 'lyon', 'nice'].flatMap((name) => ['--validator', name]),
      ...['yes=0%', 'endsEarly=yes', 'probation=0s'].flatMap((rule) => ['--rule', `membership.${rule}`]),
    ];
    const { output } = await eventually('the draft', () => must('charter', file, ...options, ...as(ann)));
    expect(output).to.contain('lets a minority');
    for (const key of [ann, bo, cy]) await must('charter', file, '--sign', ...as(key));
    expect(await warnings()).to.deep.equal(['minority-control']);
    const [, command] = /watershed (propose .*%)/.exec(await status())!;
    await must(...command.split(' '), ...as(ann));
  });

  it('shows an open vote in the status, the log and the metrics until it is counted', async () => {
    expect(await status()).to.match(/Majority proposed by operator 1: track 0 yes, 0 no, of 3; voting until/);
    expect(await metrics()).to.match(
      /^watershed_vote_deadline_timestamp_seconds\{.*track="membership".*\} \d{10}$/m,
    );
    await eventually('the log line', () => /"title":"Majority".*a vote is open/.test(paris.log));
    await pass('Majority', [ann, bo]);
    await eventually('the log line', () => paris.log.includes('vote counted: passed'));
    expect(await metrics())
      .to.contain('watershed_votes_open 0')
      .and.not.contain('proposal=');
    expect(await governance()).to.deep.equal({ votes: [], warnings: [] });
  });

  it('refuses proposals that contradict themselves', async () => {
    const refusals: [string, RegExp][] = [
      ['--set retries=5 --set retries=6', /“retries is 5” conflicts with “retries is 6”/],
      ['--peering spain=on --peering spain=off', /contradicts itself/],
      ['--rule policy.ballot=1d --rule policy.ballot=2d', /contradicts itself/],
      ['--rule policy.passes=70% --rule policy.passesUnheard=10%', /contradicts itself/],
      ['--remove 3 --threshold 3', /requires 3 signatures, but leaves only 2/],
      [`--replace-key 3=${freshKey} --remove 3`, /both removed and given a new key/],
      [`--replace-key 3=${freshKey} --remove 2`, /too few validators/],
      [`--replace-key 3=${freshKey.slice(0, -1)}`, /expected OPERATOR=KEY/],
    ];
    for (const [options, error] of refusals) {
      const { code, output } = await cli('propose', 'Muddle', ...options.split(' '), ...as(ann));
      expect(output, options).to.match(error);
      expect(code, options).to.equal(64);
    }
    const twice = cli('propose', 'Muddle', '--threshold', '1', '--threshold', '2', ...as(ann));
    expect(await twice.catch(String)).to.contain('already set to 1');
    expect((await governance()).votes).to.deep.equal([]);
  });

  it('warns the proposer and the voters if a lost key would become final', async () => {
    const warning = 'if this passes: Changing the operators needs all 2 votes';
    expect((await must('propose', 'Two', '--remove', '3', ...as(ann))).output).to.contain(warning);
    expect((await must('decisions', ...as(bo))).output).to.contain(warning);
  });

  it('replaces a lost key by vote, without a spare node', async () => {
    const { output } = await must('propose', 'Rekey', '--replace-key', `3=${freshKey}`, ...as(ann));
    expect(output).to.contain(`the key of operator 3 is replaced by`).and.contain('watershed appoint');
    await pass('Rekey', [ann, bo]);
    await eventually('the new key invites', () => must('cluster', 'invite', ...as(fresh)));
    await eventually(
      'the old key is refused',
      async () => (await cli('cluster', 'invite', ...as(cy))).code !== 0,
    );
    expect(await warnings()).to.include('validator-missing');
    await eventually('appointing', () => must('appoint', 'nice', ...as(fresh)));
    await eventually('the appointment', async () => (await warnings()).length === 0, 120_000);
    for (const key of [ann, fresh])
      await eventually('renewing', () => must('cluster', 'sign', '--approve', 'renewal', ...as(key)));
    expect((await must('delegate', '3', ...as(bo))).output).to.contain('operator 3 votes for you');
  });

  it('warns about an unknown council, before and after the vote', async () => {
    const { output } = await must(
      'propose',
      'Join',
      '--join',
      `council a b c@${'0'.repeat(64)}=on`,
      ...as(fresh),
    );
    expect(output).to.contain('warning: council a b c is unknown');
    await pass('Join', [ann, fresh]);
    await eventually('the warning', async () => (await warnings()).includes('log-missing'));
  });
});
