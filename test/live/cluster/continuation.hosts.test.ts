import { cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { CURRENT } from '../../compat/release.ts';
import { itLong } from '../../support/long.ts';
import { cli, eventually, Hosts, must, type Host } from '../hosts.ts';

describe('R8.2-12: `appoint --recover`', function () {
  this.timeout(240_000);
  let hosts: Hosts;
  let keys: string[];
  beforeEach(() => void (hosts = new Hosts()));
  afterEach(() => hosts.close());

  const as = (number: number, at: Host): string[] => ['--key', keys[number - 1]!, ...at.gateway];
  const untilListed = (at: Host, text: RegExp, number = 1): Promise<string> =>
    eventually(`${at.name} lists ${text}`, async () => {
      const { output } = await must('decisions', ...as(number, at));
      expect(output).to.match(text);
      return output;
    });

  /** Starts a node for each letter. The first ones are the validators. */
  async function start(operators: number, names: string): Promise<Host[]> {
    const nodes: Host[] = [];
    for (const name of names) nodes.push(await hosts.init(name, 'gateway,index'));
    ({ keys } = await hosts.form('town', nodes, { operators }));
    const charter = join(hosts.root, 'charter.json');
    const validators = nodes.slice(0, operators).flatMap(({ name }) => ['--validator', name]);
    await eventually('the draft', () =>
      must('charter', charter, '--ballot', '8s', ...validators, ...as(1, nodes[0]!)),
    );
    for (const [i] of keys.entries()) await must('charter', charter, '--sign', ...as(i + 1, nodes[0]!));
    for (const node of nodes) await untilListed(node, /Nothing has been proposed/);
    return nodes;
  }

  /** Returns a function that makes the key folders forget what they have read since. */
  function copyKeyFolders(): () => void {
    for (const key of keys) cpSync(key, `${key}.copy`, { recursive: true });
    return () => {
      for (const key of keys) {
        rmSync(key, { recursive: true });
        cpSync(`${key}.copy`, key, { recursive: true });
      }
    };
  }

  /** Operators 2 and 3 remove operator 1 while `a` and `d` are off. Then only those two run, and operator 1 drafts a recovery. */
  async function loseRemoval(areRemembering: boolean): Promise<[Host, Host]> {
    const [a, b, c, d] = (await start(3, 'abcd')) as [Host, Host, Host, Host];
    const forget = copyKeyFolders();
    for (const node of [a, d]) await node.stop('SIGKILL');
    await must('propose', 'Removal', '--remove', '1', '--track', 'emergency', '--yes', ...as(2, b));
    for (const number of [2, 3]) await must('vote', 'Removal', 'yes', '--yes', ...as(number, b));
    await untilListed(b, /passed +Removal/, 2);
    for (const node of [b, c]) await node.stop('SIGKILL');
    if (!areRemembering) forget();
    for (const node of [a, d]) await node.start().until(true);
    await eventually('the draft', () =>
      must('appoint', 'a', '--recover', '--with', '2=d', '--yes', ...as(1, a)),
    );
    return [a, b];
  }

  /** Returns the output of the last vote. */
  async function voteOn(title: string, at: Host): Promise<string> {
    await must('propose', title, '--set', 'retries=5', ...as(1, at));
    await must('vote', title, 'yes', ...as(1, at));
    return (await must('vote', title, 'yes', ...as(2, at))).output;
  }

  it('two of three operators replace two lost validators, and their waiting vote is counted', async () => {
    const [a, b, c] = (await start(3, 'abcd')) as [Host, Host, Host];
    const refusal = async (...words: string[]): Promise<string> => {
      const { code, output } = await cli('appoint', ...words, '--recover', ...as(1, a));
      expect(code, output).to.be.oneOf([1, 64]);
      return output;
    };
    expect(await refusal('d')).to.contain('the validators can count votes');
    for (const node of [b, c]) await node.stop('SIGKILL');
    expect(await voteOn('Retries', a)).to.match(/your vote cannot be counted.*town\/b.*--recover/);
    expect((await must('appoint', 'd', ...as(2, a))).output).to.match(
      /no appointment can be recorded.*--recover/,
    );
    expect(await refusal('a')).to.contain('--with 2=town/d');
    expect(await refusal('a', '--with', '2=a')).to.contain('already the validator for operator 1');
    expect(await refusal('a', '--with', '2=b')).to.contain('not a running member');
    expect(await refusal('d', '--with', '2=d')).to.contain('a separate node');
    expect(await refusal('a', '--scope', 'council')).to.contain('found a new council');

    const sign = async (number: number, node: string): Promise<string> =>
      (await CURRENT.must(`appoint ${node} --recover ${as(number, a).join(' ')}`, { cwd: hosts.root }))
        .output;
    const first = await sign(2, 'd');
    const [description] = /Continue the decision log.*may be missing/.exec(first)!;
    expect(first).to.contain('Waiting for operator 1 to run: watershed appoint town/a --recover');
    expect(await sign(2, 'd')).to.contain('You have already signed this. 1 of 2 operators');
    await untilListed(a, /Waiting for signatures/);
    expect(await sign(1, 'town/a'))
      .to.contain(description)
      .and.contain('Decision 1 continues the log');
    await untilListed(a, /passed +Retries/);
    expect(await sign(2, 'd')).to.contain('Decision 1 has already continued the log');

    const file = join(hosts.root, 'log.json');
    await must('decisions', '--export', file, ...as(1, a));
    expect((await must('decisions', '--verify', file)).output).to.contain('continued by the operators');
  });

  itLong('two removed validators that return together report that the members refuse them', async () => {
    const [a, b, c] = (await start(3, 'abcd')) as [Host, Host, Host];
    for (const node of [b, c]) await node.stop('SIGKILL');
    await must('appoint', 'd', '--recover', '--yes', ...as(2, a));
    await must('appoint', 'a', '--recover', '--yes', ...as(1, a));
    await must('propose', 'Removal', '--remove-node', b.id, '--remove-node', c.id, '--yes', ...as(1, a));
    for (const number of [1, 2]) await must('vote', 'Removal', 'yes', '--yes', ...as(number, a));
    await untilListed(a, /passed +Removal/);
    for (const node of [b, c]) await node.start().until(true);
    await eventually('the report', async () => {
      const { output } = await cli('node', 'status', b.folder);
      expect(output).to.match(/refused by running members: [^.]*town\/a/);
      expect(output).to.include('stop it and erase its folder').and.not.include('reset-majority');
    });
  });

  itLong('two operators settle the fork that their returning validators reveal', async () => {
    const [a, b, c, d] = (await start(2, 'abcd')) as [Host, Host, Host, Host];
    const forget = copyKeyFolders();
    for (const node of [c, d]) await node.stop('SIGKILL');
    await voteOn('Hidden', a);
    await untilListed(a, /passed +Hidden/);
    forget();
    for (const node of [a, b]) await node.stop('SIGKILL');
    for (const node of [c, d]) await node.start().until(true);
    await eventually('the draft', () =>
      must('appoint', 'c', '--recover', '--with', '2=d', '--yes', ...as(1, c)),
    );
    await must('appoint', 'd', '--recover', '--yes', ...as(2, c));
    await voteOn('Later', c);
    await untilListed(c, /passed +Later/);

    for (const node of [a, b]) await node.start().until(true);
    await untilListed(a, /These decisions conflict/);
    const [, id] = /(\w{8}) +continued by/.exec(await untilListed(c, /These decisions conflict/))!;
    const branch = /continued by .* then \d+ +passed +Later/s;
    expect((await must('decisions', ...as(1, c))).output).to.match(branch);
    for (const number of [1, 2])
      expect((await must('settle', id!, ...as(number, c))).output).to.match(branch);
    // Until the settlement arrives, `a` lists both decisions as a conflict.
    await eventually('the settlement', async () =>
      expect(await untilListed(a, /passed +Later/)).to.not.contain('Hidden'),
    );
  });

  itLong('a recovery does not undo a removal that its second signer has read', async () => {
    const [a] = await loseRemoval(true);
    const { code, output } = await cli('appoint', 'd', '--recover', '--yes', ...as(2, a));
    expect(code, output).to.not.equal(0);
    expect(await untilListed(a, /passed +Removal/, 3)).to.not.match(/continued by|Waiting for signatures/);
    expect((await cli('trust', 'revoke', 'd', ...as(1, a))).code).to.not.equal(0);
  });

  itLong(
    'a returning node shows the conflict, and the others settle it there without the removed operator',
    async () => {
      const [a, b] = await loseRemoval(false);
      await must('appoint', 'd', '--recover', '--yes', ...as(2, a));
      await b.start().until(true);
      const listed = await untilListed(b, /conflicts with that of.*These decisions conflict/s, 3);
      const [, removal] = /(\w{8}) +passed +Removal/.exec(listed.slice(listed.indexOf('These decisions')))!;
      const [, recovery] = /(\w{8}) +continued by/.exec(listed)!;
      const { output: status } = await cli('node', 'status', b.folder);
      expect(status)
        .to.contain('contradicts')
        .and.not.match(/Recover the validators|run: watershed appoint/);

      await must('settle', recovery!, ...as(1, a));
      expect((await must('settle', removal!, ...as(2, b))).output).to.match(
        /not settled yet.*operator 3 must run/,
      );
      expect((await must('settle', removal!, ...as(3, b))).output).to.contain('The fork is settled');
      await eventually('the removal', async () =>
        expect(await untilListed(a, /passed +Removal/, 3)).to.not.contain('conflict'),
      );
      expect((await cli('trust', 'revoke', 'd', ...as(1, a))).code).to.not.equal(0);
    },
  );
});
