/** Finds the pairs of running members that cannot reach each other, from the probes that each reports (R3-8). */
import { z } from 'zod';
import { isPathDoubtful, isPathMissing } from '../../core/membership/paths.ts';
import type { LiveNode } from '../node/live-node.ts';
import { rosterOf, type RosterEntry } from '../node/roster.ts';
import { idSchema } from './neighbours.ts';

const MAX_REPORTED = 256;

/** The members that did not answer a node's last direct probe. */
export const unreachedSchema = z.array(z.object({ id: idSchema, isLasting: z.boolean() })).max(MAX_REPORTED);
type Unreached = z.output<typeof unreachedSchema>;

export function listUnreached(live: LiveNode): Unreached {
  const { node } = live.driver;
  const now = live.driver.readClocks();
  return rosterOf(live)
    .filter(({ peer }) => isPathDoubtful(node, now, peer))
    .slice(0, MAX_REPORTED)
    .map(({ id, peer }) => ({ id, isLasting: isPathMissing(node, now, peer) }));
}

/**
 * Returns each pair once. A node that has just returned has been silent for long too, so one end's report counts only
 * if the other end confirms it, or sent no report although it is alive.
 * @param reportOf returns undefined for a member that did not reply
 */
export function findMissingPaths<Member extends Pick<RosterEntry, 'id' | 'state'>>(
  members: readonly Member[],
  reportOf: (member: Member) => Unreached | undefined,
): [Member, Member][] {
  const misses = (from: Member, to: Member): boolean =>
    reportOf(from)?.some(({ id, isLasting }) => id === to.id && isLasting) === true &&
    (reportOf(to)?.some(({ id }) => id === from.id) ?? to.state === 'alive');
  return members.flatMap((left, i) =>
    members
      .slice(i + 1)
      .filter((right) => misses(left, right) || misses(right, left))
      .map((right): [Member, Member] => [left, right]),
  );
}
