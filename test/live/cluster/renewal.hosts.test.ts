import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { readIdentity } from '../../../live/base/identity.ts';
import { DAY_MS } from '../../../live/client/expiry.ts';
import { statusOf } from '../../../live/host/status.ts';
import { admit, approve, eventually, Host, Hosts, must, peer, type Cluster } from '../hosts.ts';

const wordsOf = (line: string): string[] =>
  line.match(/'[^']*'|\S+/g)!.map((word) => word.replaceAll("'", ''));

describe('deadlines and renewals on shifted clocks', function () {
  this.timeout(300_000);
  const hosts = new Hosts();
  const { now } = Date;
  let france: Cluster, spain: Cluster;
  let paris: Host, gpu: Host, old: Host, madrid: Host;
  let ann: string, bo: string, cy: string;
  after(async () => {
    Date.now = now;
    await hosts.close();
  });
  afterEach(function () {
    if (this.currentTest?.state === 'failed') console.log(hosts.problems());
  });

  const run = async (key: string, line: string): Promise<string> =>
    (await must(...wordsOf(line), ...paris.gateway, '--key', key)).output;
  const renew = (key: string): Promise<string> => run(key, 'cluster sign --approve renewal');

  async function goToDay(day: number): Promise<void> {
    const all = [paris, gpu, old, madrid];
    await Promise.all(all.map((host) => host.stop()));
    const clock = join(hosts.root, 'clock.cjs');
    writeFileSync(clock, `const { now } = Date; Date.now = () => now() + ${day * DAY_MS};`);
    Date.now = () => now() + day * DAY_MS;
    for (const host of all) host.launcher = ['env', `NODE_OPTIONS=--require "${clock}"`];
    await Promise.all(all.map((host) => host.start().until(true)));
  }

  /** Expects exactly one expiry problem for each pattern. */
  const expectProblems = (patterns: RegExp[], host = paris) =>
    eventually('the problems', async () => {
      const found = (await statusOf(host.folder)).problems
        .filter(({ area }) => area === 'expiry')
        .map(({ severity, message, remedy }) => `${severity}: ${message} ${remedy}`);
      expect(found, found.join('\n')).to.have.length(patterns.length);
      for (const pattern of patterns) expect(found.join('\n')).to.match(pattern);
    });

  const expectLevels = (levels: Record<string, string>) =>
    eventually('the levels', async () => {
      const { nodes } = JSON.parse(await run(ann, 'trust show --json')) as {
        nodes: Record<string, string>[];
      };
      expect(Object.fromEntries(nodes.map(({ name, level }) => [name!.split('/')[1], level]))).to.include(
        levels,
      );
    });

  async function decide(height: number, change: string): Promise<void> {
    await run(ann, `propose change-${height} ${change}`);
    for (const key of [ann, bo]) await eventually('voting', () => run(key, `vote change-${height} yes`));
    await eventually('the decision', async () =>
      expect(await run(ann, `decisions ${height}`)).to.contain('passed'),
    );
  }

  async function admitAsPeer(name: string): Promise<Host> {
    const host = await hosts.init(name, 'compute');
    await admit(france, host, 'peer');
    return host;
  }

  before(async () => {
    paris = await hosts.init('paris', 'gateway,index,bridge');
    madrid = await hosts.init('madrid', 'gateway,index,bridge');
    france = await hosts.form('france', [paris], { operators: 3, threshold: 2, set: ['risePeer=1s'] });
    spain = await hosts.form('spain', [madrid]);
    [ann, bo, cy] = france.keys as [string, string, string];
    gpu = await admitAsPeer('gpu');
    old = await admitAsPeer('old');
    await peer(france, spain, '--export', 'all');
    await expectLevels({ gpu: 'peer', old: 'peer' });
  });

  it('warns once at the gateway of promotions, which `trust renew` restores after they have lapsed', async () => {
    for (const name of ['gpu', 'old']) await run(ann, `trust attest ${name} --level verified --expires 2d`);
    await expectProblems([]);
    await goToDay(3);
    await expectLevels({ gpu: 'peer', old: 'peer' });
    await expectProblems([/^error: The promotion of gpu.* to verified expired.*--approve renewal/]);
    const metrics = await (await fetch(`http://127.0.0.1:${paris.ports.metrics}/metrics`)).text();
    expect(metrics).to.contain('watershed_expiry_timestamp_seconds{document="promotion of gpu');
    await run(bo, 'trust renew');
    await expectLevels({ gpu: 'verified', old: 'verified' });
    await expectProblems([]);
  });

  it('restores lapsed promotions offline, and renews a peering in both clusters', async () => {
    await goToDay(190);
    await expectLevels({ gpu: 'peer', old: 'peer' });
    await expectProblems([
      /^error: The promotion.*Also due: .*the admission of gpu, old.*the peering with spain/,
    ]);
    const file = join(hosts.root, 'waiting.json');
    await run(ann, `cluster sign --export ${file}`);
    for (const key of [ann, bo])
      expect((await must('cluster', 'sign', file, '--approve', 'renewal', '--key', key)).output).to.match(
        /gpu: trust level verified restores the promotion by operator 2.*spain must sign.*Signed/,
      );
    await run(ann, `cluster sign ${file}`);
    await expectLevels({ gpu: 'verified', old: 'verified' });
    await expectProblems([/^warning: The peering with spain.*Ask the operators of spain/]);
    await eventually('the offer', async () =>
      (await must('cluster', 'sign', '--folder', madrid.folder)).output.includes('Renew a peering'),
    );
    await approve(spain, 'renewal');
    for (const host of [paris, madrid]) await expectProblems([], host);
  });

  it('keeps a demotion that is made between two signatures', async () => {
    await renew(ann);
    for (const name of ['gpu', 'old']) await run(bo, `trust attest ${name} --level peer`);
    expect(await renew(bo)).to.match(/level of gpu has changed.*gpu: trust level peer.*1 more operator/);
    await renew(ann);
    await expectLevels({ gpu: 'peer', old: 'peer' });
  });

  it('names a vouch, and does not turn it into an attestation', async () => {
    const guest = await hosts.init('guest', 'compute');
    guest.launcher = paris.launcher;
    await admit(france, guest, 'experimental');
    await eventually('vouching', () => must('trust', 'vouch', paris.folder, 'guest'));
    await expectLevels({ guest: 'peer' });
    expect(await run(ann, 'trust renew')).not.to.contain('guest is');
    for (const key of [ann, bo])
      expect(await renew(key)).to.match(
        /guest: trust level experimental.*not extend these: The vouch of paris for guest/,
      );
    await must('trust', 'vouch', paris.folder, 'guest', '--withdraw');
    await expectLevels({ guest: 'experimental' });
    await guest.stop();
  });

  it('ratifies no emergency decision, and extends no level from a removed or temporary attestor', async () => {
    gpu.program = old.program = new Host().program;
    await goToDay(191);
    for (const key of france.keys)
      await run(
        key,
        'cluster sign --approve charter --ballot 8s --rule membership.swing=0s --rule emergency.lasts=30d',
      );
    const deputy = hosts.key('deputy');
    await expectLevels({ gpu: 'peer', old: 'peer' });
    await run(cy, 'trust attest gpu --level verified');
    await decide(1, `--attestor ${readIdentity(deputy).id}=on --track emergency`);
    await decide(2, '--remove 3 --track emergency --temporary');
    await run(deputy, 'trust attest old --level community');
    for (const key of [ann, bo])
      expect(await renew(key)).to.match(
        /gpu: trust level peer old: trust level peer.*not extend these.*--confirm 2/,
      );
    for (const command of ['decisions', 'settings'])
      expect(await run(ann, command)).to.match(
        /unconfirmed decision 2 \(change-2\) expires on \S+ in 29 days/,
      );
    await expectProblems([/--confirm 1/, /--confirm 2/, /gpu to verified by a former attestor expired/]);
    expect(await run(ann, 'trust renew --from 3')).to.contain('france/old is not renewed');
    await expectLevels({ gpu: 'verified', old: 'community' });
    await decide(3, '--confirm 1');
    await expectProblems([/--confirm 2/]);
  });

  it('reports a removal that has lapsed, until it is repeated and confirmed', async () => {
    await goToDay(222);
    await expectProblems([/^warning: The unconfirmed decision 2 .* expired.*--track emergency/]);
    await decide(4, '--remove 3 --track emergency --temporary');
    await decide(5, '--threshold 2');
    await decide(6, '--confirm 4');
    await expectProblems([]);
  });

  it('keeps only audited nodes verified once audits are required, and leaves audits to the auditor', async () => {
    const auditor = hosts.key('auditor');
    const audit = (name: string, lifetime: string) =>
      run(
        auditor,
        `trust audit ${name} --report ${paris.ca} --disclosure ${paris.ca} --uptime 99.9% --expires ${lifetime}`,
      );
    await renew(ann);
    await decide(7, `--auditor ${readIdentity(auditor).id}=on --require-audits on`);
    await audit('gpu', '2d');
    await expectProblems([/^warning: The audit exemption of paris/]);
    expect(await renew(bo)).to.match(/now requires audits.*The audit of gpu expires.*1 more operator/);
    await renew(ann);
    await goToDay(372);
    await expectLevels({ paris: 'community', gpu: 'community', old: 'community' });
    await expectProblems([/error: The audit exemption of paris expired/, /error: The audit of gpu expired/]);
    await audit('gpu', '300d');
    await run(ann, 'trust attest paris --level community');
    await expectLevels({ gpu: 'verified' });
    await expectProblems([]);
  });

  it('lists the deadline of a council’s emergency decision in each cluster', async () => {
    const inSpain = (line: string) =>
      eventually(line, () => must(...wordsOf(line), ...madrid.gateway, '--key', spain.keys[0]!));
    await inSpain('cluster sign --approve charter --ballot 8s --rule membership.swing=0s');
    const output = await run(ann, 'cluster sign --approve charter --scope council --name eu --seat spain');
    await inSpain(`cluster sign --approve ${/Signed (\S+)\./.exec(output)![1]}`);
    const [joining] = /--join '.+=on'/.exec(output)!;
    await inSpain(`propose Join ${joining}`);
    await inSpain('vote Join yes');
    await decide(8, joining);
    await inSpain('propose Stop --scope council --track emergency --limit retries.most=3');
    await inSpain('vote Stop yes --scope council');
    await eventually('voting', () => run(ann, 'vote Stop yes --scope council'));
    for (const host of [paris, madrid])
      await expectProblems([/decision 1 of council eu \(Stop\).*--confirm 1 --scope council/], host);
    expect(await run(ann, 'settings')).to.contain('unconfirmed decision 1 of council eu');
    await run(ann, 'propose Confirm --confirm 1 --scope council');
    await expectProblems([/Vote on its confirmation/]);
  });
});
