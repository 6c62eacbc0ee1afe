import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { readIdentity } from '../../../live/base/identity.ts';
import { redeemVoucher } from '../../../live/client/vouchers.ts';
import { statusOf } from '../../../live/host/status.ts';
import { cli, eventually, Hosts, must, type Host, type Ran } from '../hosts.ts';

describe('a sole host with two operators, which goes back in time', function () {
  this.timeout(120_000).bail(true);
  const hosts = new Hosts();
  const at = (name: string): string => join(hosts.root, name);
  const idOf = (member: string): string => readIdentity(hosts.key(member)).id;
  const secret = ['--passphrase-file', at('passphrase.txt')];
  let paris: Host;
  let operators: string[];
  let grant: string;

  const asOperator = (number: number, ...words: string[]): Promise<Ran> =>
    cli(...words, '--key', operators[number - 1], ...paris.gateway);
  const asMember = (name: string, ...words: string[]): Promise<Ran> =>
    cli(...words, '--owner', hosts.key(name), ...paris.gateway);
  const promote = (): Promise<Ran> => asOperator(1, 'trust', 'attest', 'paris', '--level', 'verified');
  const readAs = (name: string, pod: string): Promise<Ran> => {
    rmSync(at('read.txt'), { force: true });
    return asMember(name, 'pod', 'read', pod, '--out', at('read.txt'));
  };
  const succeeds = (run: () => Promise<Ran>): Promise<Ran> =>
    eventually('the command', async () => {
      const ran = await run();
      expect(ran.code, ran.output).to.equal(0);
      return ran;
    });
  const readStatus = async (): Promise<string> => {
    const { problems, notes } = await statusOf(paris.folder);
    return [...problems, ...notes].map(({ message }) => message).join('\n');
  };

  async function invite(member: string): Promise<void> {
    const [link] = /https\S+/.exec((await succeeds(() => asOperator(1, 'ledger', 'invite', member))).out)!;
    await redeemVoucher(readIdentity(hosts.key(member)), paris.url, link);
  }

  async function balanceOf(member: string): Promise<number | undefined> {
    const { out } = await asOperator(1, 'ledger', 'accounts', '--json');
    const { accounts } = JSON.parse(out) as { accounts: { id: string; balanceMicros: number }[] };
    return accounts.find(({ id }) => id === idOf(member))?.balanceMicros;
  }

  async function copyFolder(): Promise<void> {
    await paris.stop();
    cpSync(paris.folder, `${paris.folder}-copy`, { recursive: true });
    paris.folder += '-copy';
  }

  before(async () => {
    paris = await hosts.init('paris', 'gateway,index,pod-host', '--pod-storage', '100MB');
    operators = (await hosts.form('town', [paris], { operators: 2 })).keys;
    paris.trust();
    writeFileSync(at('passphrase.txt'), 'a passphrase for the town');
    writeFileSync(at('diary.txt'), 'by the river');
    await succeeds(() => asOperator(1, 'ledger', 'tariff', '--fixed', '0EUR', '--block', '0.004EUR'));
    for (const member of ['uma', 'vic']) {
      await succeeds(() => asOperator(2, 'ledger', 'subscribe', idOf(member)));
      await succeeds(() => asMember(member, 'pod', 'create', 'diary', '--home', 'eu/fr'));
      await succeeds(() => asMember(member, 'pod', 'write', 'diary', at('diary.txt')));
    }
    grant = (await succeeds(() => asMember('uma', 'pod', 'grant', 'diary', idOf('vic')))).out.trim();
  });
  after(() => hosts.close());

  it('does not start from a copied folder, but closes and voids nothing once the move is confirmed', async () => {
    await copyFolder();
    paris.start();
    await eventually('the refusal', () => paris.log.includes('node confirm-move'));
    await paris.stop();
    expect((await cli('node', 'confirm-move', paris.folder)).code).to.equal(1);
    await must('node', 'confirm-move', paris.folder, '--yes');
    await paris.start().until(true);
    await succeeds(() => readAs('vic', grant));
    expect(readFileSync(at('read.txt'), 'utf8')).to.equal('by the river');
  });

  it('is closed after a restore, and names the operators that it waits for', async () => {
    await must('node', 'backup', paris.folder, at('night.backup'), ...secret);
    await succeeds(() => asOperator(1, 'ledger', 'lock', idOf('uma'), '--reason', 'key stolen'));
    await invite('wen');
    // The first operator reads this payment with its next command, but never the later entries.
    await succeeds(() => asOperator(2, 'ledger', 'pay', idOf('vic'), '2EUR'));
    await succeeds(() => asOperator(1, 'ledger', 'pay', idOf('wen'), '10EUR'));
    await succeeds(() => asOperator(2, 'ledger', 'pay', idOf('vic'), '3EUR'));
    await succeeds(() => asOperator(2, 'ledger', 'lock', idOf('vic'), '--reason', 'a mistake'));
    await succeeds(() => asOperator(2, 'ledger', 'unlock', idOf('vic'), '--reason', 'a mistake'));
    await paris.stop('SIGKILL');
    rmSync(paris.folder, { recursive: true });
    await must('node', 'restore', at('night.backup'), paris.folder, ...secret);
    expect((await cli('node', 'confirm-move', paris.folder, '--yes')).output).to.include(
      'is a restored backup',
    );
    await paris.start().until(true);
    await eventually('the closure', async () =>
      expect(await readStatus()).to.include('resubmissions of operator 1, operator 2.'),
    );
    expect((await asMember('uma', 'key', 'list')).output).to.include('is closed until its operators');
  });

  it('lets only unlocked owners read once the first operator has run a command', async () => {
    const { output } = await succeeds(() => asOperator(1, 'ledger', 'accounts'));
    expect(output).to.include('its balances lack the resubmitted entries');
    await succeeds(() => readAs('vic', 'diary'));
    expect((await readAs('uma', 'diary')).output).to.include('key stolen');
    expect((await asOperator(1, 'ledger', 'pay', idOf('vic'), '1EUR')).output).to.include('is closed until');
  });

  it('accepts a node’s revocation, but no promotion', async () => {
    expect((await promote()).output).to.include('is closed until');
    await succeeds(() => asOperator(1, 'trust', 'revoke', 'paris'));
  });

  it('opens without the second operator only with --yes, and applies its entries later', async () => {
    const preview = await cli('node', 'acknowledge-restore', paris.folder);
    expect(preview.code).to.equal(1);
    expect(preview.output).to.include('resubmissions of operator 2.');
    await must('node', 'acknowledge-restore', paris.folder, '--yes');
    await succeeds(promote);
    expect(await readStatus()).to.include('opened without the resubmissions of operator 2.');
    expect(await balanceOf('vic')).to.equal(2e6);
    const { output } = await succeeds(() => asOperator(2, 'ledger', 'accounts'));
    expect(output).to.include('has everything in your key folder').and.not.include('refuses');
    await eventually('the payment', async () => expect(await balanceOf('vic')).to.equal(5e6));
    expect(await readStatus()).not.to.include('resubmissions');
  });

  it('counts a payment to a lost account when that member joins again', async () => {
    expect((await asMember('wen', 'account')).output).to.include('no account');
    await invite('wen');
    await eventually('the balance', async () => expect(await balanceOf('wen')).to.equal(10e6));
  });

  it('refuses a grant from before the restore, and accepts a new one', async () => {
    await succeeds(() => asOperator(1, 'ledger', 'unlock', idOf('uma'), '--reason', 'key found'));
    const { out: fresh } = await succeeds(() => asMember('uma', 'pod', 'grant', 'diary', idOf('vic')));
    await succeeds(() => readAs('vic', fresh.trim()));
    expect((await readAs('vic', grant)).output).to.include('CONSENT_REQUIRED');
  });
});
