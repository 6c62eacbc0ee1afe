import { cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { cli, eventually, Hosts, must, type Host } from '../hosts.ts';

interface Pending {
  readonly fingerprint: string;
  readonly kind: string;
  readonly signers: readonly string[];
  readonly needed: number;
}

/** Two validators decide a vote that the other nodes miss, and are then lost. The second test builds on the first. */
describe('signing a recovery and a settlement with `cluster sign`', function () {
  this.timeout(180_000).bail(true);
  const hosts = new Hosts();
  let a: Host, b: Host, c: Host, d: Host;
  let keys: string[];
  const as = (number: number, at: Host): string[] => ['--key', keys[number - 1]!, ...at.gateway];
  const untilListed = (at: Host, text: RegExp): Promise<RegExpExecArray> =>
    eventually(`${at.name} lists ${text}`, async () => {
      const { output } = await must('decisions', ...as(1, at));
      expect(output).to.match(text);
      return text.exec(output)!;
    });
  const untilPending = (kind: string): Promise<Pending> =>
    eventually(`the ${kind}`, async () => {
      const { pending } = JSON.parse((await must('cluster', 'sign', '--json', ...as(2, c))).out);
      const found = (pending as Pending[]).filter((one) => one.kind === kind);
      expect(found).to.have.length(1);
      return found[0]!;
    });

  before(async () => {
    const nodes: Host[] = [];
    for (const name of 'abcd') nodes.push(await hosts.init(name, 'gateway,index'));
    [a, b, c, d] = nodes as [Host, Host, Host, Host];
    ({ keys } = await hosts.form('town', nodes, { operators: 2 }));
    const charter = join(hosts.root, 'charter.json');
    const terms = ['--ballot', '8s', '--validator', 'a', '--validator', 'b'];
    await eventually('the draft', () => must('charter', charter, ...terms, ...as(1, a)));
    for (const number of [1, 2]) await must('charter', charter, '--sign', ...as(number, a));
    for (const node of nodes) await untilListed(node, /Nothing has been proposed/);
    for (const key of keys) cpSync(key, `${key}.copy`, { recursive: true });
    for (const node of [c, d]) await node.stop('SIGKILL');
    await must('propose', 'Hidden', '--set', 'retries=5', ...as(1, a));
    for (const number of [1, 2]) await must('vote', 'Hidden', 'yes', ...as(number, a));
    await untilListed(a, /passed +Hidden/);
    for (const node of [a, b]) await node.stop('SIGKILL');
    // Key folders that had the decision would resubmit it.
    for (const key of keys) {
      rmSync(key, { recursive: true });
      cpSync(`${key}.copy`, key, { recursive: true });
    }
    await Promise.all([c, d].map((node) => node.start().until(true)));
  });
  after(() => hosts.close());
  afterEach(function () {
    if (this.currentTest?.state === 'failed') console.log(hosts.problems());
  });

  it('lists a recovery, and signs it only through a gateway', async () => {
    await eventually('the draft', () =>
      must('appoint', 'c', '--recover', '--with', '2=d', '--yes', ...as(1, c)),
    );
    const { fingerprint, signers, needed } = await untilPending('continuation');
    expect([signers.length, needed]).to.deep.equal([1, 2]);
    const local = ['cluster', 'sign', '--folder', c.folder, '--key', keys[1]!];
    expect((await must(...local)).output).to.match(/Recover the validators .* 1 of 2 signatures/);
    const refused = await cli(...local, '--approve', fingerprint);
    expect(refused.output).to.contain('only through a gateway');
    expect(refused.code).to.equal(1);
    const { output } = await must('cluster', 'sign', '--approve', fingerprint, ...as(2, c));
    expect(output).to.contain('Decision 1 continues the log');
  });

  it('settles the fork that the returning validators reveal', async () => {
    await Promise.all([a, b].map((node) => node.start().until(true)));
    const [, id] = await untilListed(c, /These decisions conflict.*?(\w{8}) +passed +Hidden/s);
    await must('settle', id!, ...as(1, c));
    const { fingerprint } = await untilPending('settlement');
    const { output } = await must('cluster', 'sign', '--approve', fingerprint, ...as(2, c));
    expect(output).to.contain(`The fork is settled: ${id}`);
    expect((await must('cluster', 'sign', ...as(2, c))).output).not.to.contain('Settle a fork');
  });
});
