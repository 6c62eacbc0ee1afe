/** Runs one row of the table: a loss, the recovery, and then everything that members and operators need. */
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { statusOf } from '../../../live/host/status.ts';
import { cli, eventually } from '../hosts.ts';
import { Operators, readStatus } from './operators.ts';
import { DIARY, type Pilot } from './pilot.ts';
import type { Loss } from './table.ts';

export async function runRow(pilot: Pilot, { gone, restored }: Loss): Promise<void> {
  const operators = new Operators(pilot, gone);
  await pilot.lose([...gone, ...restored]);
  try {
    for (const name of restored) await pilot.restore(name);
    await eventually('the failure detection', async () => {
      const { members } = await statusOf(pilot.front.folder);
      return members.filter(({ state }) => state === 'dead' || state === 'unknown').length === gone.length;
    });
    if (restored.length === 0) await checkOneProblem(pilot, gone);
    await operators.recover();
    checkResetCloses(operators.transcript.join('\n'));
    await checkFiles(pilot, gone);
    await checkBooks(pilot);
    await pilot.asMember('uma', 'key', 'create', 'phone', '--region', 'eu');
    for (const host of pilot.cluster.hosts)
      await eventually('a clean status', async () =>
        expect((await readStatus(host)).join('\n')).to.equal(''),
      );
    await checkVote(pilot);
  } catch (error) {
    const status = await readStatus(pilot.front);
    throw new Error([...operators.transcript, (error as Error).message, ...status].join('\n\n'), {
      cause: error,
    });
  }
}

async function checkOneProblem(pilot: Pilot, gone: readonly string[]): Promise<void> {
  await eventually('one problem', async () => {
    const printed = await readStatus(pilot.front);
    expect(printed).to.have.length(1);
    for (const name of gone) expect(printed[0].split('\n')[0]).to.include(name);
    expect(printed[0]).to.include('- Deletion certificates wait');
  });
}

function checkResetCloses(transcript: string): void {
  if (!transcript.includes('The majority was reset, and')) return;
  expect(transcript).to.match(/The majority was reset, and.*\$ watershed ledger accounts/s);
}

async function checkFiles(pilot: Pilot, gone: readonly string[]): Promise<void> {
  const { out: grant } = await pilot.asMember('uma', 'pod', 'grant', 'diary', pilot.idOf('vic'));
  const file = join(pilot.hosts.root, 'shared.txt');
  rmSync(file, { force: true });
  await pilot.asMember('vic', 'pod', 'read', grant.trim(), '--out', file);
  expect(readFileSync(file, 'utf8')).to.equal(DIARY);
  await pilot.asMember('uma', 'pod', 'delete', 'draft');
  const { output } = await pilot.asMember('uma', 'pod', 'certificate', 'draft');
  expect(output.includes('qualified'), output).to.equal(gone.length > 0);
}

async function checkBooks(pilot: Pilot): Promise<void> {
  const uma = pilot.idOf('uma');
  const readBalance = async (): Promise<number> => {
    const { out } = await pilot.asOperator(pilot.cluster.keys[0], 'ledger', 'accounts', '--json');
    const { accounts } = JSON.parse(out) as { accounts: { id: string; balanceMicros: number }[] };
    return accounts.find(({ id }) => id === uma)!.balanceMicros;
  };
  const before = await readBalance();
  await pilot.enter('refund', uma, '5EUR');
  await eventually('the refund', async () => expect(await readBalance()).to.equal(before - 5e6));
  expect((await pilot.asMember('uma', 'bill')).output).not.to.include('incomplete');
  await pilot.enter('refund', uma);
  const again = await cli('ledger', 'refund', uma, '--key', pilot.cluster.keys[0], ...pilot.front.gateway);
  expect(again.code).to.equal(1);
  expect(again.output).to.include('Already entered').and.not.include('too little credit');
}

/** Only the emergency track ends early. */
async function checkVote(pilot: Pilot): Promise<void> {
  const { keys } = pilot.cluster;
  await pilot.asOperator(keys[0], 'propose', 'Retries', '--set', 'retries=5', '--track', 'emergency');
  for (const key of keys.slice(-2)) await pilot.asOperator(key, 'vote', 'Retries', 'yes');
  await eventually('the count', async () =>
    expect((await pilot.asOperator(keys[0], 'decisions')).output).to.match(/passed +Retries/),
  );
}
