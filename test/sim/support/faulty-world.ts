import { NODE_KEY, type NodeRecord } from '../../../core/schema/disk-records.ts';
import { NOTES } from '../../../core/schema/kinds.ts';
import { ERROR_CODES } from '../../../core/schema/outcomes.ts';
import type { Machine } from '../../../sim/world/machine.ts';
import type { ResolvedFault, ResolvedScenario } from '../../../sim/scenario/resolved.ts';
import type { UserRequest } from '../../../sim/people/users/user-request.ts';
import { World } from '../../../sim/world/world.ts';
import { tinyScenario } from './tiny-scenario.ts';

export const SECOND_US = 1_000_000;
/** Index of France's compute node, the target of most faults. */
export const COMPUTE = 1;

export function withFaults(...faults: ResolvedFault[]): ResolvedScenario {
  return tinyScenario({ faults, expectations: { okAtLeastPpm: 0, sometimes: [], never: [] } });
}

/** Builds a fault's time span and targets. The default target is France's compute node. */
export const at = (seconds: number, until: number | null = null, nodes = ['france/compute']) => ({
  nodes,
  atUs: Math.round(seconds * SECOND_US),
  untilUs: until === null ? null : Math.round(until * SECOND_US),
});
export const instantFaultAt = (seconds: number) => ({ nodes: ['france/compute'], atUs: seconds * SECOND_US });

/** Runs a scenario for `seconds`, and returns the world and its nodes' notes about disk errors. */
export function runUntil(scenario: ResolvedScenario, seconds: number): { world: World; notes: string[] } {
  const notes: string[] = [];
  const world = new World(scenario, {
    onNoted: ({ nowUs, identities }, { from, body }) => {
      const { note } = body;
      if (NOTES[note] === 'corrupt' || NOTES[note] === 'unstored')
        notes.push(`${identities.names[from]} ${NOTES[note]} ${Math.floor(nowUs / SECOND_US)} s`);
    },
  });
  world.start();
  world.run(seconds * SECOND_US);
  return { world, notes };
}

/** Returns the node's own record from its disk. */
export function nodeRecordOf({ disk }: Machine): NodeRecord | null {
  return disk.records.get(NODE_KEY)?.node ?? null;
}

/** Outcomes of requests for the model that only France's compute node has. */
export function outcomesOf({ users }: World, from: number, until: number): string[] {
  const codes = localRequestsBetween(users.requests, from, until).map(
    ({ code }) => ERROR_CODES[code] ?? 'open',
  );
  return [...new Set(codes)].sort((left, right) => (left < right ? -1 : 1));
}

export function localRequestsBetween(
  requests: readonly UserRequest[],
  from: number,
  until: number,
): UserRequest[] {
  return requests.filter(
    ({ want, askedUs }) => want.model === 'a' && askedUs >= from * SECOND_US && askedUs < until * SECOND_US,
  );
}
