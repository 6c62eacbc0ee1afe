import { SECOND_US } from '../../../core/kernel/time.ts';
import type { ResolvedScenario, ResolvedSwarm } from '../../scenario/resolved.ts';
import { randomStream } from '../base/random-streams.ts';
import { drawOne } from '../base/sampling.ts';
import { withOperatorRemoved } from '../governance/authority.ts';
import type { Storm } from '../fault-schedule.ts';
import { groupOf, mergeScripts } from './variants.ts';

/**
 * In half of the seeds without boards, a cluster removes an operator while a newcomer waits for approval. The sponsor
 * must then issue a new ticket, and the newcomer must learn of the new operators before it can verify its certificate.
 */
export function withOutdatedTicket(
  { clusters, nodes, seed }: ResolvedScenario,
  { fromUs, untilUs }: ResolvedSwarm,
  schedule: Storm,
): Storm {
  const draw = randomStream(seed, 'outdatedTickets');
  const voting = clusters.filter(
    ({ name, operators }) => schedule.deciding?.[name] && (operators?.count ?? 1) > 1,
  );
  const newcomers = nodes.filter(
    ({ cluster, joinsUs, leavesUs, isUnreachable }) =>
      joinsUs !== undefined &&
      leavesUs === undefined &&
      isUnreachable !== true &&
      voting.some(({ name }) => name === cluster),
  );
  if (schedule.hasBoards === true || newcomers.length === 0 || draw(1) === 0) return schedule;
  const newcomer = drawOne({ draw }, newcomers);
  const { name, operators } = voting.find((one) => one.name === newcomer.cluster)!;
  const governance = schedule.deciding![name];
  const atUs = Math.max(fromUs, governance.fromUs + SECOND_US);
  if (atUs >= untilUs) return schedule;
  const groups = { [groupOf(newcomer)]: { joinsUs: atUs, approvedAfterUs: Math.ceil((untilUs - atUs) / 2) } };
  return {
    ...schedule,
    variant: mergeScripts(schedule, { variant: { groups } }).variant!,
    deciding: {
      ...schedule.deciding,
      [name]: withOperatorRemoved(governance, operators!.count, atUs, untilUs, draw),
    },
  };
}
