/** Runs the commands of docs/guides/accounts.md on two nodes whose two operators must both sign. */
import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { readIdentity } from '../../../live/base/identity.ts';
import { redeemVoucher } from '../../../live/client/vouchers.ts';
import { cli, eventually, Hosts, type Host, type Ran } from '../../live/hosts.ts';
import { routeCalls, routesClosedTo } from '../../live/support/route-calls.ts';
import { runOnTerminal } from '../../support/terminal.ts';

const GUIDE = readFileSync(new URL('../../../docs/guides/accounts.md', import.meta.url), 'utf8');
const SHIFTED_CLOCK = fileURLToPath(new URL('../../real/pilot/shifted-clock.cjs', import.meta.url));

describe('the runbooks for accounts', function () {
  this.timeout(240_000);
  const hosts = new Hosts();
  const home = process.cwd();
  const clockFile = join(hosts.root, 'clock.json');
  const launcher = ['env', `PILOT_CLOCK=${clockFile}`, `NODE_OPTIONS=--require "${SHIFTED_CLOCK}"`];
  const remaining = new Map(
    GUIDE.split(/^### /m)
      .slice(1)
      .map((part) => [part.split('\n')[0], [...(part.match(/(?<=^watershed ).*/gm) ?? [])]]),
  );
  const variables: Record<string, string> = {};
  const { call, expectRefused, close } = routeCalls(() => paris);
  let paris: Host;
  let lyon: Host;
  let day = 0;

  const keyOf = (member: string) => readIdentity(hosts.key(member));

  function setDay(next: number): void {
    day = next;
    writeFileSync(
      `${clockFile}.new`,
      JSON.stringify({ afterMs: day * 86_400_000, jumpAtMs: 0, errorsMs: {} }),
    );
    renameSync(`${clockFile}.new`, clockFile);
  }

  /** After the first day, a command needs its own process with the nodes' clock. */
  async function run(words: string[]): Promise<Ran> {
    const all = [...words, ...paris.gateway];
    if (day === 0) return cli(...all);
    const command = [...launcher.slice(1), process.execPath, paris.program, ...all];
    const { status, stdout, stderr } = spawnSync('env', command, { encoding: 'utf8' });
    return { code: status ?? -1, out: stdout, output: stdout + stderr };
  }

  /** Runs a line for a member, who replaces the guide's Uma. The second operator signs whatever it drafts. */
  async function type(member: string, line: string, code = 0): Promise<string> {
    const words = line.match(/"[^"]*"|\S+/g)!.map((word) =>
      word
        .replaceAll('"', '')
        .replace(/^Uma$/, member)
        .replace(/^\$(\w+)/, (_, name: string) => variables[name]),
    );
    const ran = await run([
      ...words,
      ...(words[0] === 'ledger' ? ['--key', hosts.key('town-1')] : ['--owner', hosts.key(member)]),
    ]);
    expect(ran.code, `${line}: ${ran.output}`).to.equal(code);
    for (const [, draft] of ran.out.matchAll(/--approve (\S+)/g)) {
      const signed = await run(['cluster', 'sign', '--approve', draft, '--key', hosts.key('town-2')]);
      expect(signed.code, signed.output).to.equal(0);
    }
    return ran.output.replace(/\s+/g, ' ');
  }
  const soon = (member: string, line: string, code = 0) =>
    eventually(line, () => type(member, line, code), 90_000);

  /** Runs a runbook's next commands, by default all, and returns their output. */
  async function follow(runbook: string, member: string, count = Infinity): Promise<string> {
    let output = '';
    for (const line of remaining.get(runbook)!.splice(0, count)) output += await soon(member, line);
    return output;
  }

  async function enrol(member: string): Promise<void> {
    const [link] = /https\S+/.exec(await type(member, 'ledger invite Uma'))!;
    await redeemVoucher(keyOf(member), paris.url, link);
    await type(member, 'ledger pay Uma 10EUR');
  }

  /** Stores a file, and shares it with Reader as $CODE. */
  async function share(member: string, options = ''): Promise<void> {
    await soon(member, `pod create film --home eu/fr --encrypt ${options}`);
    await soon(member, 'pod write film file');
    variables['CODE'] = /\S{200,}/.exec(await soon(member, `pod grant film ${keyOf('Reader').id}`))![0];
    await soon('Reader', READ);
  }
  const READ = 'pod read $CODE --out copy --force';
  const createKey = async (member: string, name: string) =>
    /wsk_\w+/.exec(await soon(member, `key create ${name}`))![0];
  const statusOf = async (token: string) => (await call('GET /openai/v1/models', { token })).status;
  async function accountOf(member: string): Promise<unknown> {
    const { accounts } = JSON.parse(await soon('', 'ledger accounts --json')) as {
      accounts: { id: string }[];
    };
    return accounts.find(({ id }) => id === keyOf(member).id);
  }

  before(async () => {
    process.chdir(hosts.root);
    writeFileSync('file', 'by the river');
    setDay(0);
    paris = Object.assign(await hosts.init('paris', 'gateway,index,pod-host'), { launcher });
    lyon = Object.assign(await hosts.init('lyon', 'gateway,index,pod-host'), { launcher });
    await hosts.form('town', [paris, lyon], { operators: 2, threshold: 2 });
    paris.trust();
    await soon('', 'ledger tariff --fixed 3.50EUR');
    for (const member of ['Reader', 'Ada', 'Ben', 'Cleo', 'Dirk', 'Esmeralda', 'Finn', 'Gus'])
      await enrol(member);
  });
  after(async () => {
    process.chdir(home);
    close();
    await hosts.close();
  });

  it('a lock stops the key and its grants until it is lifted, and API keys permanently', async () => {
    await share('Ada');
    const token = await createKey('Ada', 'phone');
    await follow('Lost phone', 'Ada', 1);
    expect(await type('Ada', 'account', 1)).to.match(/ACCOUNT_LOCKED.*phone missing/);
    await expectRefused({ signer: keyOf('Ada') }, 403, routesClosedTo('locked'));
    expect((await call('GET /v1/account/standing', { signer: keyOf('Ada') })).text).to.contain(
      'phone missing',
    );
    expect(await type('Reader', READ, 1)).to.contain('locked');
    await type('', `ledger accounts --csv ${join(hosts.root, 'accounts.csv')}`);
    expect(readFileSync(join(hosts.root, 'accounts.csv'), 'utf8')).to.match(/,Ada,open,.*,true$/m);
    await follow('Lost phone', 'Ada');
    await soon('Reader', READ);
    expect(await statusOf(token)).to.equal(401);
    expect(await type('', 'ledger reverse')).to.match(/phone missing.*phone found/);
  });

  it('an operator revokes one API key, and reopening an account revives none', async () => {
    const stolen = await createKey('Ada', 'laptop');
    const other = await createKey('Ada', 'desk');
    expect(await follow('Stolen API key', 'Ada')).to.contain('desk');
    expect([await statusOf(stolen), await statusOf(other)]).to.deep.equal([401, 200]);
    expect((await call(`GET /v1/keys?owner=${keyOf('Ada').id}`, { signer: keyOf('Ben') })).status).to.equal(
      403,
    );
    await type('Ada', 'ledger subscribe Uma --end');
    await type('Reader', READ, 1);
    expect(await type('Ada', `pod grant film ${keyOf('Ben').id}`, 1)).to.contain('closed');
    await type('Ada', 'ledger subscribe Uma');
    expect(await statusOf(other)).to.equal(401);
  });

  for (const [runbook, member, isLocked] of [
    ['Lost key', 'Ben', false],
    ['Stolen key', 'Cleo', true],
  ] as const)
    it(`after a ${runbook.toLowerCase()}, the new account has the name and the credit, less one fee`, async () => {
      const next = `new-${member}`;
      variables['NEW_ID'] = keyOf(next).id;
      variables['OLD_ID'] = keyOf(member).id;
      if (isLocked)
        await redeemVoucher(
          keyOf(next),
          paris.url,
          /https\S+/.exec(await follow('Inviting a member again after a theft', member))![0],
        );
      await follow(runbook, member);
      await soon(member, `ledger replace ${keyOf(member).id} $NEW_ID`);
      expect(await accountOf(member)).to.include({ name: '', state: 'closed', balanceMicros: 0, isLocked });
      expect(await accountOf(next)).to.include({ name: member, state: 'open', balanceMicros: 6.5e6 });
      expect(await soon(next, 'account')).to.contain('balance 6.50');
    });

  it('a refund pays out the credit once, and can be reversed', async () => {
    await follow('Member does not pay', 'Dirk');
    expect(await type('Dirk', 'ledger refund Uma 6.51EUR', 1)).to.contain('too little credit');
    await soon('Dirk', 'ledger transfer Uma Reader 1EUR');
    await type('Dirk', 'ledger transfer Uma Reader 1EUR', 64);
    expect(await follow('Member leaves with credit', 'Dirk')).to.contain('5.50 EUR refunded');
    expect(await accountOf('Dirk')).to.include({ balanceMicros: 0, isLocked: true });
    await soon('', 'ledger --csv books.csv --force');
    expect(readFileSync('books.csv', 'utf8')).to.match(/refund,.*cash.*5\.5/);
    await type(
      '',
      `ledger reverse ${/(\w{8}) 5.50 EUR refunded/.exec(await type('', 'ledger reverse'))![1]}`,
    );
    expect(await accountOf('Dirk')).to.include({ balanceMicros: 5.5e6 });
  });

  it('a member takes her data away, and her name disappears', async () => {
    const member = 'Esmeralda';
    await share(member);
    await type(member, 'ledger invite Uma');
    expect(await follow('Request for a copy of all data', member)).to.contain('stored');
    expect(readdirSync('my-data')).to.not.deep.equal([]);
    await follow('Request for erasure', member);
    for (const line of ['ledger', 'ledger accounts', 'ledger invitations --json', 'ledger reverse --all'])
      await eventually(line, async () => expect(await type('', line)).to.not.contain(member));
    for (const [path, caller] of [
      ['ledger', 'town-1'],
      ['receipts', member],
      ['account/entries', member],
    ])
      expect((await call(`GET /v1/${path}`, { signer: keyOf(caller) })).text)
        .to.contain('invitee')
        .and.not.contain(member);
  });

  it('a block and a notice are shown to the owner, and erase nothing', async () => {
    await share('Gus', '--hold');
    await follow('Member has died', 'Gus', 2);
    await share('Finn');
    variables['POD'] = String(JSON.parse(await soon('Finn', 'ledger pods Uma --json')).pods[0].number);
    expect(await type('Finn', 'ledger notice Uma --reason why', 1)).to.contain('not closed');
    await follow('Unlawful file', 'Finn', 1);
    await type('Reader', READ, 1);
    await soon('Finn', 'ledger unblock Uma $POD');
    await soon('Reader', READ);
    await soon('Finn', 'ledger block Uma $POD --reason again');
    await follow('Unlawful file', 'Finn', 1);
    expect(await soon('Finn', 'pod read film --out copy --force')).to.match(
      /may erase film from .*court order 17/,
    );
    expect(await soon('Gus', 'account')).to.contain('may erase all your pods');
    expect(await type('Finn', 'ledger erase Uma $POD', 1)).to.contain('notice period ends');
    for (const member of ['Finn', 'Gus'])
      await eventually('the notice on both hosts', async () => {
        const { out } = await cli('ledger', 'pods', member, '--key', hosts.key('town-1'), ...lyon.gateway);
        const { output } = await cli('account', '--owner', hosts.key(member), ...lyon.gateway);
        return out.includes('Notice') && output.includes('may erase');
      });
  });

  it('an order erases the pods after 30 days, with certificates', async () => {
    setDay(31);
    await soon('Finn', 'pod read film --out copy --force');
    const erase = ['ledger', 'erase', 'Finn', variables['POD'], '--key', hosts.key('town-1')];
    await eventually('the first signature', async () => (await run([...erase, '--yes'])).code === 0, 90_000);
    expect(await follow('Unlawful file', 'Finn')).to.match(/already signed.*Nothing is erased yet/);
    const env = { ...process.env, PILOT_CLOCK: clockFile, NODE_OPTIONS: `--require "${SHIFTED_CLOCK}"` };
    const { screen } = await runOnTerminal([paris.program, ...erase, ...paris.gateway], ['n\n'], { env });
    expect(screen).to.match(/signed order.*\(Finn\).*covers 1 pod.*Nothing was changed/s);
    expect(await type('Finn', 'ledger erase Uma $POD', 64)).to.contain('add --yes');
    await soon('Finn', 'pod read film --out copy --force');
    expect(await soon('Finn', 'ledger erase Uma $POD --yes')).to.match(
      /erased from every pod host\. certified by/,
    );
    expect(await soon('Finn', 'pod list')).to.contain('film erased by the operators');
    expect(await type('Gus', 'ledger erase Uma', 1)).to.contain('--override-hold');
    expect(await soon('Gus', 'ledger erase Uma --override-hold --yes')).to.contain('overrides legal holds');
    expect(await follow('Member has died', 'Gus')).to.contain('certified by');
    expect([...remaining.values()].flat(), 'commands that were not run').to.deep.equal([]);
  });

  it('a repeated erasure prints its certificates, also if the notice is void or counted again', async () => {
    const certified = /already erased 1 pod of \w+ \(Gus\).*certified by/;
    await type('Gus', 'ledger subscribe Uma');
    expect(await type('Gus', 'ledger erase Uma')).to.match(certified);
    await type('Gus', 'ledger subscribe Uma --end');
    await type('Gus', 'ledger notice Uma --reason again');
    expect(await type('Gus', 'ledger erase Uma')).to.match(certified);
  });

  it('a lock names a node that is down', async () => {
    await lyon.stop('SIGKILL');
    expect(await type('Ada', 'ledger lock Uma --reason test', 75)).to.match(/Not confirmed by \S*lyon/);
    expect(await type('Ada', 'ledger refund Uma', 75)).to.contain('no credit was moved');
  });
});
