import type { EnvelopeCounts } from '../../sim/base/tally.ts';
import type { World } from '../../sim/world/world.ts';

/** Returns a run's results in a form that does not depend on how the world is divided into parts. */
export function outcomesOf(parts: readonly World[]): unknown {
  const requests = parts.flatMap(({ users }) =>
    users.requests.map(
      ({ user, n, askedUs, endedUs, code, attempt, gateway, answer }) =>
        `${user} ${n}: ${askedUs} to ${endedUs}, ${code}, attempt ${attempt} at ${gateway}, by ${answer?.servedBy}`,
    ),
  );
  return {
    requests: requests.sort((left, right) => (left < right ? -1 : 1)),
    tally: parts.map(({ tally }) => numbersOf(tally)).reduce(addEach),
    faults: parts[0].faults.counts.map(({ label, kind, fired, affected }, i) => ({
      label,
      fired,
      // A heal affects other faults, which exist in every part, so its count is not summed.
      affected:
        kind === 'heal' ? affected : parts.reduce((sum, { faults }) => sum + faults.counts[i].affected, 0),
    })),
    disks: parts
      .flatMap(({ own }) =>
        own.map(({ spec, disk }) => [
          spec.name,
          JSON.stringify(disk.records.keys().map((key) => [key, disk.records.get(key)])),
        ]),
      )
      .sort(),
  };
}

function numbersOf({ sent, handled, dropped, duplicated, traffic, untransmitted }: EnvelopeCounts): number[] {
  return [...sent, ...handled, ...Object.values(dropped), duplicated, ...traffic, ...untransmitted];
}

function addEach(left: number[], right: number[]): number[] {
  return left.map((value, i) => value + right[i]);
}
