import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { SAFEGUARDED_TRACKS } from '../../../core/governance/rules/safeguards.ts';
import { LiveIds } from '../../../live/base/identity.ts';
import { DecisionLog } from '../../../live/client/decision-log.ts';
import { statusOf } from '../../../live/host/status.ts';
import { itLong } from '../../support/long.ts';
import { approve, cli, eventually, Hosts, must, peer, type Cluster, type Host } from '../hosts.ts';

describe('a founder who has added two operators', function () {
  this.timeout(240_000);
  const RENEW = 'watershed cluster sign --approve renewal';
  const hosts = new Hosts();
  const bo = hosts.key('bo');
  const cy = hosts.key('cy');
  let ann: string;
  let paris: Host, lyon: Host, madrid: Host, rome: Host;
  let france: Cluster, spain: Cluster, italy: Cluster;
  after(() => hosts.close());

  const run = (key: string, ...words: string[]) => must(...words, ...paris.gateway, '--key', key);
  const findNote = async ({ folder }: Host) =>
    (await statusOf(folder)).notes.find(({ code }) => code === 'record-unsigned');

  async function decide(title: string, changes: string[], voters: string[]): Promise<void> {
    await run(voters[0]!, 'propose', title, ...changes);
    for (const key of voters) await run(key, 'vote', title, 'yes');
    await eventually(title, async () =>
      expect((await run(ann, 'decisions')).output).to.match(new RegExp(`passed +${title}`)),
    );
  }

  /** Returns the result of an offer that `from` makes with an invitation of `to`. */
  async function offer(from: Cluster, to: Cluster) {
    const { out: line } = await must('cluster', 'peer', '--invite', '--folder', to.hosts[0]!.folder);
    const where = ['--folder', from.hosts[0]!.folder, '--key', from.keys[0]!];
    return cli('cluster', 'peer', line, '--import', 'all', ...where);
  }

  before(async () => {
    paris = await hosts.init('paris', 'gateway,index,bridge');
    lyon = await hosts.init('lyon', 'index');
    madrid = await hosts.init('madrid', 'gateway,index,bridge');
    rome = await hosts.init('rome', 'gateway,index,bridge');
    const berlin = await hosts.init('berlin', 'index');
    for (const host of [paris, lyon, berlin, madrid, rome]) host.start();
    france = await hosts.form('france', [paris, lyon, berlin]);
    spain = await hosts.form('spain', [madrid]);
    italy = await hosts.form('italy', [rome]);
    ann = france.keys[0]!;
    await peer(france, spain, '--import', 'all');
    await run(ann, 'ledger', 'tariff', '--fixed', '3.50EUR');
    const waived = ['--rule', 'membership.endsEarly=yes', '--rule', 'membership.probation=0s'];
    await run(ann, 'cluster', 'sign', '--approve', 'charter', '--validator', 'paris', ...waived);
    const admissions: string[] = [];
    for (const [name, key, validator] of [
      ['Bo', bo, 'lyon'],
      ['Cy', cy, 'berlin'],
    ] as const) {
      const file = join(hosts.root, `${name}.json`);
      await run(key, 'apply', file, '--name', name, '--validator', validator);
      admissions.push('--admit', file);
    }
    const restored = ['--rule', 'membership.endsEarly=no', '--rule', 'membership.probation=30d'];
    await decide('Admit', [...admissions, ...restored], [ann]);
    france = { ...france, keys: [bo, cy], threshold: 2 };
  });

  it('R8.2-13: admits a node before the renewal, but only with two signatures', async () => {
    const nice = await hosts.init('nice', 'index');
    await must('node', 'join', nice.folder, (await must('cluster', 'invite', paris.folder)).out);
    const { output } = await run(ann, 'cluster', 'sign', '--approve', nice.fingerprint);
    expect(output).to.contain('1 more operator');
    await run(cy, 'cluster', 'sign', '--approve', nice.fingerprint);
    await nice.start().until(true);
  });

  itLong('agrees on new terms with an existing partner before the renewal', async () => {
    const { out } = await run(bo, 'cluster', 'peer', 'spain', '--export', 'all');
    const code = /^Signed (\S+)\./m.exec(out)![1]!;
    await run(cy, 'cluster', 'sign', '--approve', code);
    await approve(spain, code);
    await eventually('the new terms', async () =>
      expect((await run(ann, 'cluster', 'peer')).output).to.match(
        /spain: in force peering.*france exports all/,
      ),
    );
  });

  it('is refused by a new partner in both directions, with the renewal as the remedy', async () => {
    for (const { code, output } of [await offer(france, italy), await offer(italy, france)]) {
      expect(code, output).to.equal(1);
      expect(output).to.contain('report of cluster france is refused').and.contain(RENEW);
    }
  });

  it('gets a note in the status of every node, which leaves the exit code alone', async () => {
    for (const host of [paris, lyon])
      await eventually(`the note on ${host.name}`, async () =>
        expect((await findNote(host))?.remedy ?? '').to.contain(RENEW),
      );
    expect(await findNote(madrid)).to.equal(undefined);
    const { output } = await eventually('the status', () => must('node', 'status', paris.folder));
    expect(output).to.contain('note: New partners refuse to peer');
  });

  it('peers after a renewal, which ends the note', async () => {
    await approve(france, 'renewal');
    for (const host of [paris, lyon])
      await eventually('the end of the note', async () => (await findNote(host)) === undefined);
    await peer(france, italy, '--import', 'all');
  });

  itLong('has the default rules, under which all three vote', async () => {
    const file = join(hosts.root, 'log.json');
    await run(cy, 'decisions', '--export', file);
    const log = new DecisionLog(JSON.parse(readFileSync(file, 'utf8')), new LiveIds([]), file);
    expect(log.archive!.chain.rules.tracks).to.deep.equal(SAFEGUARDED_TRACKS);

    // An emergency vote ends as soon as two of the three have voted.
    await decide('Retries', ['--set', 'retries=5', '--track', 'emergency'], [bo, cy]);
  });
});
