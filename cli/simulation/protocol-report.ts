import type { Delays } from '../../sim/checks/detector-accuracy.ts';
import type { Summary } from '../../sim/record/summary.ts';
import type { Say } from '../terminal/lines.ts';
import { counted, formatNumber } from '../../formats/quantity-text.ts';

/** Prints the counters that `run --verbose` adds. */
export function printProtocolCounters(summary: Summary, say: Say): void {
  printMembership(summary, say);
  printDiscovery(summary, say);
  printMessages(summary, say);
  say(`${formatNumber(summary.events)} events, ${formatNumber(summary.eventsPerSecond)} per second`);
  say();
}

/** Prints nothing if no node crashed, left or was suspected. */
function printMembership({ membership }: Summary, say: Say): void {
  const { suspected, refuted, dead, left, crashes, suspicionMs, deathMs } = membership;
  const givenUp = dead.rightly + dead['cut-off'] + dead.falsely;
  if (suspected + givenUp + left + crashes === 0) return;
  say('Failure detection');
  if (suspected > 0)
    say(`  suspected ${formatNumber(suspected)} times, refuted ${formatNumber(refuted)} times`);
  if (givenUp > 0) {
    const truths = [
      [dead.rightly, 'correctly'],
      [dead['cut-off'], 'partitioned'],
      [dead.falsely, 'falsely'],
    ] as const;
    const parts = truths.flatMap(([count, what]) => (count > 0 ? [`${formatNumber(count)} ${what}`] : []));
    say(`  declared dead ${formatNumber(givenUp)} times: ${parts.join(', ')}`);
  }
  if (left > 0) say(`  graceful leaves observed: ${formatNumber(left)}`);
  if (crashes > 0) {
    const found = `${formatNumber(suspicionMs.count)} suspected${spanOf(suspicionMs)}`;
    const lost = `${formatNumber(deathMs.count)} declared dead${spanOf(deathMs)}`;
    say(`  ${counted(crashes, 'crash', 'crashes')}: ${found}, ${lost}`);
  }
  say();
}

/** Formats the range from p50 to p99. */
function spanOf({ p50, p99 }: Delays): string {
  if (p50 === null || p99 === null) return '';
  return p50 === p99 ? ` after ${inSeconds(p50)} s` : ` after ${inSeconds(p50)} – ${inSeconds(p99)} s`;
}

function inSeconds(ms: number): string {
  return (ms / 1000).toFixed(1);
}

function printDiscovery({ discovery, borders }: Summary, say: Say): void {
  const { joined, removed, quarantined, sessionsUp, sessionsDown, clusters, ejected } = discovery;
  const lines: string[] = [];
  const add = (what: string, counts: readonly (readonly [number, string])[]): void => {
    const parts = counts
      .filter(([count]) => count > 0)
      .map(([count, how]) => `${formatNumber(count)} ${how}`);
    if (parts.length > 0) lines.push(`  ${what.padEnd(12)}${parts.join(', ')}`);
  };
  add('directories', [
    [joined, 'listed'],
    [removed, 'removed'],
    [quarantined, 'quarantined'],
  ]);
  add('sessions', [
    [sessionsUp, 'opened'],
    [sessionsDown, 'closed'],
    [borders.sessionsUp, 'open at the end'],
  ]);
  add('clusters', [[clusters, 'discovered by bridges']]);
  add('breakers', [[ejected, 'peers temporarily ejected']]);
  if (lines.length === 0) return;
  say('Discovery');
  for (const line of lines) say(line);
  say();
}

function printMessages({ messages, dropped, duplicated }: Summary, say: Say): void {
  const byType = new Map<string, number>();
  for (const [name, count] of Object.entries(messages)) {
    const type = name.slice(0, name.indexOf('/'));
    byType.set(type, (byType.get(type) ?? 0) + count);
  }
  say('Messages by type');
  const parts = [...byType].map(([type, count]) => `${type} ${formatNumber(count)}`);
  for (let i = 0; i < parts.length; i += 3)
    say(
      `  ${parts
        .slice(i, i + 3)
        .map((part) => part.padEnd(24))
        .join(' ')}`.trimEnd(),
    );
  const lost = Object.entries(dropped)
    .filter(([, count]) => count > 0)
    .map(([fate, count]) => `${formatNumber(count)} ${fate}`);
  if (duplicated > 0) lost.push(`${formatNumber(duplicated)} duplicated`);
  if (lost.length > 0) say(`  of these: ${lost.join(', ')}`);
  say();
}
