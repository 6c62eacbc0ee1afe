/** Runs two programs on the same work in alternating order, so that both see the same load on the machine. */
import { median as medianOf } from '../../core/kernel/quantile.ts';

export interface Cost {
  readonly wallMs: number;
  readonly cpuMs: number;
}

export interface Round {
  readonly ours: Cost;
  readonly peer: Cost;
}

/** Returns the cost of each round. One more round runs first, as a warm-up. */
export async function alternate(
  title: string,
  rounds: number,
  ours: () => Promise<Cost>,
  peer: () => Promise<Cost>,
): Promise<Round[]> {
  const results: Round[] = [];
  for (let round = 0; round <= rounds; round++) {
    console.error(`${title}: ${round === 0 ? 'warm-up' : `round ${round} of ${rounds}`}`);
    results.push(
      round % 2 === 0
        ? { ours: await ours(), peer: await peer() }
        : { peer: await peer(), ours: await ours() },
    );
  }
  return results.slice(1);
}

/** Returns the median over the rounds, to three significant digits. */
export function median(rounds: readonly Round[], valueOf: (round: Round) => number): number {
  return Number(medianOf(rounds.map(valueOf)).toPrecision(3));
}

/** `ratio` is our throughput over the peer's. `cpuRatio` is the same per second of CPU time, which other load affects less. */
export function throughput(rounds: readonly Round[], items: number): Record<string, number> {
  return {
    ratio: median(rounds, ({ ours, peer }) => peer.wallMs / ours.wallMs),
    cpuRatio: median(rounds, ({ ours, peer }) => peer.cpuMs / ours.cpuMs),
    perSecond: median(rounds, ({ ours }) => (1_000 * items) / ours.wallMs),
    peerPerSecond: median(rounds, ({ peer }) => (1_000 * items) / peer.wallMs),
  };
}

/** Measures work that runs in this process. */
export async function costOf(work: () => Promise<void>): Promise<Cost> {
  const startCpu = process.cpuUsage();
  const startMs = performance.now();
  await work();
  const { user, system } = process.cpuUsage(startCpu);
  return { wallMs: performance.now() - startMs, cpuMs: (user + system) / 1_000 };
}
