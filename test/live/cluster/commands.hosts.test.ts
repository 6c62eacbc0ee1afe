import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { admit, approve, cli, eventually, Hosts, must, type Cluster, type Host } from '../hosts.ts';

const LOCAL = 'lifeos/local-v1';
const FOREIGN = 'lifeos/foreign-v1';
const PRIVATE = 'lifeos/private-v1';

/** The tests follow the lifecycle of one cluster, so each depends on the previous ones. */
describe('a cluster of separately configured nodes', function () {
  this.timeout(180_000).bail(true);
  const hosts = new Hosts();
  const keys = ['ann', 'bo', 'cy'].map((name) => join(hosts.root, name));
  const [ann, bo, cy] = keys as [string, string, string];
  let paris: Host, lyon: Host, nice: Host, rio: Host;
  let france: Cluster, brazil: Cluster;
  after(() => hosts.close());
  afterEach(function () {
    if (this.currentTest?.state === 'failed') console.log(hosts.problems());
  });

  const as = (key: string, host = paris): string[] => [...host.gateway, '--key', key];
  const documentsOf = ({ folder }: Host) => JSON.parse(readFileSync(join(folder, 'documents.json'), 'utf8'));
  const ask = (model: string) =>
    cli('ask', 'river', '--model', model, '--region', 'eu', 'americas', ...paris.gateway, '--owner', cy);
  const answered = (model: string) =>
    eventually(`${model} answers`, async () => {
      const ran = await ask(model);
      expect(ran.code, ran.output).to.equal(0);
      return ran.output;
    });
  const served = (name: string) => eventually(name, () => paris.log.includes(`"server":"${name}"`));
  const waits = (key: string, host: Host, text: string) =>
    eventually(`${text} waits`, async () => {
      const { output } = await must('cluster', 'sign', ...as(key, host));
      expect(output).to.contain(text);
      return output;
    });

  async function decide(height: number, voters: string[], ...change: string[]): Promise<string> {
    const { output } = await must('propose', `Change ${height}`, ...change, ...as(voters[0]!));
    for (const key of voters)
      await eventually('voting', () => must('vote', `Change ${height}`, 'yes', ...as(key)));
    await eventually('the decision', () => must('decisions', `${height}`, ...as(voters[0]!)), 90_000);
    return output;
  }

  it('is founded by three operators who exchange only public keys and a file', async () => {
    paris = await hosts.init('paris', 'gateway,index,bridge');
    const lines: string[] = [];
    for (const key of keys) lines.push((await must('cluster', 'key', key)).out.trim());
    const found = [
      'cluster',
      'found',
      paris.folder,
      '--name',
      'france',
      '--set',
      'heartbeat=300ms',
      '--set',
      'offers=500ms',
    ];
    expect((await cli(...found, '--operators', lines[0]!.slice(0, -1))).output).to.contain('the whole line');
    expect((await cli(...found, '--operators', ...lines, '--threshold', '4')).output).to.contain(
      'threshold must be',
    );
    expect((await must(...found, '--operators', ...lines, '--key', ann)).output).to.contain(
      '2 of 3 operators',
    );
    expect((await cli(...found, '--key', ann)).output).to.contain('already belongs');
    const file = join(hosts.root, 'founding.json');
    await must('cluster', 'sign', '--folder', paris.folder, '--export', file);
    const stranger = await cli(
      'cluster',
      'sign',
      file,
      '--key',
      hosts.key('x'),
      '--approve',
      paris.fingerprint,
    );
    expect(stranger.output).to.contain('not belong to a current operator');
    await must('cluster', 'sign', file, '--key', bo, '--approve', paris.fingerprint);
    await paris.start().until(false);
    expect((await cli('cluster', 'peer', '--invite', '--folder', paris.folder)).output).to.contain(
      'not a member',
    );
    await must('cluster', 'sign', file, ...as(bo));
    await paris.until(true);
    france = { name: 'france', hosts: [paris], keys, threshold: 2 };
  });

  it('admits a running node once two operators have signed, across a crash of the sponsor', async () => {
    lyon = (await hosts.init('lyon', 'compute,gateway', '--model', `${LOCAL}=built-in`)).start();
    nice = await hosts.init('nice', 'index');
    expect((await cli('cluster', 'invite', ...as(hosts.key('x')))).code).to.equal(1);
    const { out: line } = await must('cluster', 'invite', ...as(ann));
    expect((await must('node', 'join', lyon.folder, line)).output).to.contain(lyon.fingerprint);
    expect((await cli('node', 'join', nice.folder, line)).output).to.contain('already used');
    await waits(ann, paris, `${lyon.fingerprint}  Admit a node`);
    const first = await must(
      'cluster',
      'sign',
      ...as(ann),
      '--approve',
      lyon.fingerprint,
      '--trust',
      'community',
    );
    expect(first.output).to.contain('1 more operator');
    await paris.stop('SIGKILL');
    await paris.start().until(true);
    await lyon.until(false);
    expect(await waits(cy, paris, '1 of 2 signatures (operator 1)')).to.contain('trust level community');
    await must('cluster', 'sign', ...as(cy), '--approve', lyon.fingerprint);
    await lyon.until(true);
    france.hosts.push(lyon);
    expect(documentsOf(lyon).parameters)
      .to.deep.equal(documentsOf(paris).parameters)
      .and.include({ heartbeatUs: 300_000 });
    expect(paris.log + lyon.log).not.to.contain(line.slice(20, 60));
  });

  it('routes to the model of the later node, and calls that node by its name', async () => {
    await answered(LOCAL);
    await served('france/lyon');
  });

  it('renews all nodes at once, with signatures given at different gateways', async () => {
    await admit(france, nice);
    const untilOf = (host: Host): number[] =>
      [documentsOf(host).certificate, documentsOf(host).attestations[0]].map((one) => one.untilWallUs);
    const before = await eventually('documents', () => france.hosts.flatMap(untilOf));
    await nice.stop();
    await must('cluster', 'sign', ...as(ann), '--approve', 'renewal');
    await waits(bo, lyon, 'renewal  Renew all documents');
    await must('cluster', 'sign', ...as(bo, lyon), '--approve', 'renewal');
    nice.start();
    await eventually('renewed', () => france.hosts.flatMap(untilOf).every((until, i) => until > before[i]!));
    await waits(ann, paris, 'Nothing needs');
  });

  it('peers with another cluster once both have signed, for the exported models only', async () => {
    const models = [FOREIGN, PRIVATE].map((name) => `${name}=built-in`);
    rio = await hosts.init(
      'rio',
      'gateway,index,bridge,compute',
      '--region',
      'americas/br',
      '--model',
      ...models,
    );
    brazil = await hosts.form('brazil', [rio]);
    const { out: line } = await must('cluster', 'peer', '--invite', ...as(brazil.keys[0]!, rio));
    const terms = ['--import', FOREIGN, '--export', LOCAL, '--max-in-flight', '8'];
    const offered = await must('cluster', 'peer', line, ...as(ann, lyon), ...terms, '--price', '0.002EUR');
    const code = /Signed (\S+)\./.exec(offered.output)![1]!;
    await waits(brazil.keys[0]!, rio, 'Nothing needs');
    await eventually('signing', () => must('cluster', 'sign', ...as(bo), '--approve', code));
    expect(await waits(brazil.keys[0]!, rio, code)).to.contain(`brazil exports ${FOREIGN}, at 0.002 EUR`);
    expect((await ask(FOREIGN)).output).to.contain('UNKNOWN_MODEL');
    await approve(brazil, code);
    await answered(FOREIGN);
    await served('brazil/rio');
    expect((await ask(PRIVATE)).output).to.contain('UNKNOWN_MODEL');
  });

  it('adopts a charter and removes an operator, who can then sign nothing', async () => {
    const file = join(hosts.root, 'charter.json');
    const validators = [lyon, paris, nice].flatMap(({ name }) => ['--validator', name]);
    await must('charter', file, ...validators, ...as(ann));
    for (const key of keys) await must('charter', file, '--sign', ...as(key));
    await decide(1, [bo, cy], '--remove', '1', '--track', 'emergency');
    await eventually('refusal', async () =>
      /current operator|not an operator/.test((await cli('cluster', 'sign', ...as(ann))).output),
    );
    const local = await cli(
      'cluster',
      'sign',
      '--folder',
      paris.folder,
      '--key',
      ann,
      '--approve',
      'renewal',
    );
    expect(local.output).to.contain('not belong to a current operator');
    await waits(bo, paris, 'because the operators have changed');
    france.keys = [bo, cy];
    await approve(france, 'renewal');
    const versionOf = (record: { version: object }): string => JSON.stringify(record.version);
    await eventually('the partner takes the record of the new operators', () => {
      const [{ report, sinceWallUs }] = JSON.parse(readFileSync(join(rio.folder, 'cluster.json'), 'utf8'))
        .board.partners;
      return sinceWallUs > 0 && versionOf(report.record) === versionOf(documentsOf(paris).record);
    });
    await paris.stop();
    await paris.start().until(true);
    await answered(FOREIGN);
  });

  it('admits a node under the new operators, which leaves and returns', async () => {
    const metz = await hosts.init('metz', 'compute', '--address', 'none');
    await admit(france, metz);
    expect((await must('node', 'leave', metz.folder)).output).to.contain('has left');
    await metz.stop();
    await metz.start().until(false);
    const { output } = await must('cluster', 'sign', ...as(bo), '--approve', 'renewal');
    expect(output).to.contain('lyon').and.not.to.contain('metz');
    await must('cluster', 'sign', ...as(cy), '--approve', 'renewal');
    await must('node', 'join', metz.folder, (await must('cluster', 'invite', nice.folder)).out);
    await metz.until(true);
    await metz.stop();
  });

  it('expels a node by an emergency decision, and does not let it apply again', async () => {
    await answered(LOCAL);
    expect(await decide(2, [bo, cy], '--remove-node', 'lyon', '--temporary'))
      .to.contain('france/lyon is no longer a member')
      .and.contain('lapses after 30d');
    await eventually('no answer', async () => (await ask(LOCAL)).code !== 0);
    const again = await cli('node', 'join', lyon.folder, (await must('cluster', 'invite', paris.folder)).out);
    expect(again.output).to.contain('have removed this node');
    expect((await must('propose', 'Again', '--remove-node', 'lyon', ...as(bo))).output).to.match(
      /already removed france\/lyon.*--confirm 2/s,
    );
  });

  it('ends the peering from one side', async () => {
    await answered(FOREIGN);
    await must('cluster', 'peer', 'france', '--end', ...as(brazil.keys[0]!, rio));
    await eventually('ended', async () =>
      (await must('cluster', 'peer', ...as(bo))).output.includes('brazil: ended'),
    );
    // A node passes its board's documents to the core on the next tick.
    await eventually('the refusal', async () => (await ask(FOREIGN)).code !== 0);
  });
});
