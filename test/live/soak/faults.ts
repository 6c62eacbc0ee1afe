/** The soak's schedule of faults and price changes. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { must, type Host } from '../hosts.ts';
import { changePrice, PRICES, type Trade } from './clusters.ts';

/** Longer than the timeout for failover, and than the time after which a member is suspected. */
const FAULT_MS = 6_000;

interface Fault {
  readonly name: string;
  /** Starts the fault at once, and resolves when it is over. */
  readonly inject: () => Promise<unknown>;
  /** The peering's price afterwards. */
  readonly price?: number;
  /** A killed node may cut off answers. */
  readonly kills?: 'consuming bridge' | 'serving bridge';
  /** The killed node's disk is lost too. */
  readonly losesDisk?: true;
  /** The peering's price in the backup that replaces the disk. */
  readonly restoredPrice?: number;
  readonly fillsDisk?: true;
}

/** A fault that has happened. Times are by the wall clock. */
export interface PastFault extends Fault {
  readonly fromMs: number;
  readonly untilMs: number;
}

/** The backup predates a price change and several statements. `folder` is for the backup. */
export function scheduleOf(trade: Trade, folder: string): Fault[] {
  const [consuming] = trade.town.bridges;
  const [serving] = trade.lab.bridges;
  const [compute] = trade.lab.hosts;
  const backup = new Backup(consuming, folder);
  return [
    { name: 'raise the price', inject: () => changePrice(trade, PRICES[1]), price: PRICES[1] },
    { name: 'pause the consuming bridge', inject: () => pause(consuming) },
    {
      name: 'kill the consuming bridge',
      inject: () => restart(consuming, 'SIGKILL'),
      kills: 'consuming bridge',
    },
    { name: 'back up the consuming bridge', inject: () => backup.write() },
    { name: 'kill the serving bridge', inject: () => restart(serving, 'SIGKILL'), kills: 'serving bridge' },
    { name: 'lower the price', inject: () => changePrice(trade, PRICES[2]), price: PRICES[2] },
    { name: 'pause the serving bridge', inject: () => pause(serving) },
    { name: 'fill the serving bridge’s disk', inject: () => fillDisk(serving), fillsDisk: true },
    {
      name: 'restore the consuming bridge',
      inject: () => backup.restore(),
      kills: 'consuming bridge',
      losesDisk: true,
      restoredPrice: PRICES[1],
    },
    { name: 'fill the consuming bridge’s disk', inject: () => fillDisk(consuming), fillsDisk: true },
    { name: 'pause the compute node', inject: () => pause(compute) },
    { name: 'stop the consuming bridge', inject: () => restart(consuming, 'SIGTERM') },
    { name: 'stop the serving bridge', inject: () => restart(serving, 'SIGTERM') },
  ];
}

async function pause(host: Host): Promise<void> {
  host.process!.kill('SIGSTOP');
  await sleep(FAULT_MS);
  host.process!.kill('SIGCONT');
}

async function restart(host: Host, signal: NodeJS.Signals): Promise<void> {
  await host.stop(signal);
  await host.start().until(true);
}

/** A limit on file sizes makes every write fail, as on a full disk. */
async function fillDisk(host: Host): Promise<void> {
  const limit = (bytes: string) =>
    execFileSync('prlimit', ['--pid', `${host.process!.pid}`, `--fsize=${bytes}:`]);
  limit('0');
  await sleep(FAULT_MS);
  limit('unlimited');
}

class Backup {
  private readonly host: Host;
  private readonly archive: string;
  private readonly passphrase: string;

  constructor(host: Host, folder: string) {
    this.host = host;
    this.archive = join(folder, 'node.backup');
    this.passphrase = join(folder, 'passphrase');
    mkdirSync(folder);
    writeFileSync(this.passphrase, 'a passphrase for the town\n');
  }

  async write(): Promise<void> {
    await must('node', 'backup', this.host.folder, this.archive, '--passphrase-file', this.passphrase);
  }

  async restore(): Promise<void> {
    await this.host.stop('SIGKILL');
    rmSync(this.host.folder, { recursive: true });
    await must('node', 'restore', this.archive, this.host.folder, '--passphrase-file', this.passphrase);
    await this.host.start().until(true);
  }
}
