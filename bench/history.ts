/** Compares a gateway that has a long billing history with one that has none. The history is migrated from stored format 3. */
import { readFileSync, statSync } from 'node:fs';
import { loadavg } from 'node:os';
import { parseArgs } from 'node:util';
import { median } from 'd3-array';
import { AgedGateway } from '../test/live/support/aged-gateway.ts';
import { Hosts } from '../test/live/hosts.ts';
import { wholeNumber } from './arguments.ts';
import type { BenchmarkResults } from './main.ts';

/** The unit of CPU time in /proc. */
const TICK_MS = 10;
const MIB = 2 ** 20;

type Round = Record<'startMs' | 'startCpuMs' | 'requestCpuMs' | 'residentMiB' | 'anonymousMiB', number>;

export async function measure(args: string[]): Promise<BenchmarkResults> {
  const { values } = parseArgs({
    args,
    options: {
      records: { type: 'string', default: '1000000' },
      accounts: { type: 'string', default: '100' },
      requests: { type: 'string', default: '2000' },
      rounds: { type: 'string', default: '3' },
      faults: { type: 'boolean', default: false },
    },
  });
  const records = wholeNumber('--records', values.records, 20_000, 3_000_000);
  const accounts = wholeNumber('--accounts', values.accounts, 1, 10_000);
  const requests = wholeNumber('--requests', values.requests, 1, 1_000_000);
  const rounds = wholeNumber('--rounds', values.rounds, 1, 100);
  if (process.platform !== 'linux') return { history: 'not measured: it needs /proc, which only Linux has' };
  const hosts = new Hosts();
  try {
    const empty = await AgedGateway.create(hosts, 'empty', { records: 0, accounts, signedAccounts: 0 });
    const aged = await AgedGateway.create(hosts, 'aged', { records, accounts, signedAccounts: 0 });
    const figures: BenchmarkResults = { records, accounts, ...(await migrate(aged, values.faults)) };
    const pairs: [Round, Round][] = [];
    for (let i = 0; i < rounds; i++) {
      pairs.push([await runRound(empty, requests), await runRound(aged, requests)]);
      console.error(`round ${i + 1}: ${JSON.stringify(pairs[i])}`);
    }
    for (const name of Object.keys(pairs[0]![0]) as (keyof Round)[]) {
      const [without, withHistory] = [0, 1].map((side) => median(pairs, (pair) => pair[side]![name])!);
      figures[name] = {
        empty: without,
        aged: withHistory,
        ratio: Number((withHistory! / without!).toFixed(2)),
      };
    }
    return { ...figures, loadAverage: loadavg()[1] };
  } finally {
    await hosts.close();
  }
}

async function migrate(gateway: AgedGateway, hasFaults: boolean): Promise<BenchmarkResults> {
  const sizeOf = (name: string): number => Math.round(statSync(gateway.path(name)).size / MIB);
  const logMiB = sizeOf('records.log');
  if (hasFaults) {
    const before = gateway.hashOldFiles();
    await gateway.killMidway();
    await gateway.fillDiskMidway();
    if (gateway.hashOldFiles() !== before) throw new Error('an interrupted migration changed the old files');
  }
  const startMs = performance.now();
  await gateway.start();
  const migrationSeconds = Math.round((performance.now() - startMs) / 1_000);
  const migrationPeakMiB = memoryOf(gateway, 'VmHWM');
  const bills = await gateway.compareBills();
  if (bills.wrongBills > 0) process.exitCode = 1;
  await gateway.host.stop();
  return { logMiB, databaseMiB: sizeOf('usage.mdb'), migrationSeconds, migrationPeakMiB, ...bills };
}

/** Starts the gateway, sends requests from all its accounts in turn, and then reads its memory. */
async function runRound(gateway: AgedGateway, requests: number): Promise<Round> {
  const beganMs = performance.now();
  await gateway.start();
  const startMs = Math.round(performance.now() - beganMs);
  const startCpuMs = cpuMsOf(gateway);
  for (let i = 0; i < requests; i++) await gateway.ask(i % gateway.users.length);
  const requestCpuMs = (cpuMsOf(gateway) - startCpuMs) / requests;
  const residentMiB = memoryOf(gateway, 'VmRSS');
  const anonymousMiB = memoryOf(gateway, 'RssAnon');
  await gateway.host.stop();
  return { startMs, startCpuMs, requestCpuMs, residentMiB, anonymousMiB };
}

function cpuMsOf({ host }: AgedGateway): number {
  const fields = readFileSync(`/proc/${host.process!.pid}/stat`, 'utf8').split(') ')[1]!.split(' ');
  return (Number(fields[11]) + Number(fields[12])) * TICK_MS;
}

function memoryOf({ host }: AgedGateway, field: string): number {
  const status = readFileSync(`/proc/${host.process!.pid}/status`, 'utf8');
  return Math.round(parseInt(status.split(`${field}:`)[1]!, 10) / 1_024);
}
