/** The costs of storing and copying pods on live hosts. Each is compared with a baseline from the same run. */
import { parseArgs } from 'node:util';
import { oneOf, wholeNumber } from './arguments.ts';
import type { BenchmarkResults } from './main.ts';
import { measureCpu } from './pods/cpu.ts';
import { measureIdle } from './pods/idle.ts';
import { measureListing } from './pods/listing.ts';
import { measureTransfers } from './pods/transfers.ts';

const OPTIONS = {
  only: { type: 'string' },
  against: { type: 'string' },
  pods: { type: 'string', default: '20000' },
  megabytes: { type: 'string' },
  seconds: { type: 'string', default: '60' },
  'first-token-ms': { type: 'string', default: '50' },
} as const;

export async function measure(args: string[]): Promise<BenchmarkResults> {
  const { values } = parseArgs({ args, options: OPTIONS });
  const only =
    values.only === undefined ? null : oneOf('--only', values.only, ['idle', 'transfer', 'cpu', 'listing']);
  if (only === 'listing') return measureListing(wholeNumber('--pods', values.pods, 10, 500_000));
  const pods = wholeNumber('--pods', values.pods, 5, 50_000);
  const megabytes = wholeNumber(
    '--megabytes',
    values.megabytes ?? (only === 'cpu' ? '200' : '5000'),
    50,
    only === 'cpu' ? 1_000 : 100_000,
  );
  const seconds = wholeNumber('--seconds', values.seconds, 1, 86_400);
  const firstTokenMs = wholeNumber('--first-token-ms', values['first-token-ms'], 0, 5_000);
  if (process.platform !== 'linux') return { pods: 'not measured: it needs /proc, which only Linux has' };
  if (only === 'cpu') return { cpu: await measureCpu(megabytes * 1e6, values.against) };
  if (values.against !== undefined) throw new Error('--against needs --only cpu');
  return {
    ...(only !== 'transfer' && { idle: await measureIdle(pods, seconds) }),
    ...(only !== 'idle' && (await measureTransfers(megabytes * 1e6, firstTokenMs))),
  };
}
