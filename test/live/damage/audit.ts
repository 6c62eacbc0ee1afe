/** Judges a row as members and the operator would: by what still works, and by what the operator was told. */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import { statusOf } from '../../../live/host/status.ts';
import { WAIT_MS, type Asset, type Pilot } from './pilot.ts';

/** Returns the words that report an asset's loss. */
function reportOf(asset: Asset): RegExp {
  if (asset === 'payments') return /may be missing:.* Payments/;
  if (asset === 'receipts')
    return /Usage records, so|may lack usage records|bills may be incomplete|changes to accounts/;
  if (asset === 'API key') return /API keys are|voids earlier grants and API keys|refuses \d+ API key/;
  if (asset === 'grant')
    return new RegExp(`grants and API keys are (now )?void|voids earlier grants|${reportOf('pod 1').source}`);
  if (asset.startsWith('model ')) return new RegExp(`${asset.slice(6)}|published models`);
  return new RegExp(`${asset} of |no key file was given|Lost, because|in data: `);
}

/** Returns the errors in the victim's status, and its warnings about stored data. */
export async function readProblems({ victim }: Pilot): Promise<string> {
  const { problems } = await statusOf(victim.folder);
  return problems
    .filter(({ severity, area }) => severity === 'error' || ['data', 'disk', 'billing'].includes(area))
    .map(({ severity, area, message, remedy }) => `${severity} in ${area}: ${message} ${remedy}\n`)
    .join('');
}

export async function checkRevocations(pilot: Pilot): Promise<void> {
  const checks = [...pilot.revoked].map(async ([name, works]) =>
    expect(await works(), `the ${name} works again`).to.equal(false),
  );
  await Promise.all(checks);
}

/** Waits until each asset works, or matches `mayLose` and is reported as lost. Nothing revoked may work meanwhile. */
export async function audit(pilot: Pilot, mayLose: RegExp | undefined, reported: string): Promise<void> {
  const pending = new Map(pilot.assets);
  for (const endMs = Date.now() + WAIT_MS; pending.size > 0; await sleep(200)) {
    const probes = [...pending].map(async ([name, works]) => (await works()) && pending.delete(name));
    await Promise.all([...probes, checkRevocations(pilot)]);
    if (pending.size === 0) break;
    const reports = `${reported}\n${await readProblems(pilot)}`;
    for (const name of pending.keys())
      if (mayLose?.test(name) && reportOf(name).test(reports)) pending.delete(name);
    if (Date.now() > endMs) expect([...pending.keys()].join(), `lost, after ${reports}`).to.equal('');
  }
  // A node that is still starting refuses everything, so only this last check is conclusive.
  await checkRevocations(pilot);
}
