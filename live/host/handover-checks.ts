/** Tells the operator why a host keeps replicas that it must give up, and when a handover has left only one (R6.1-9). */
import { counted } from '../../formats/quantity-text.ts';
import { dueTo, idsOf, warning, type Problem } from '../ops/problem.ts';
import type { NodeReport } from './node-report.ts';

export function* checkHandovers(report: NodeReport | null): Generator<Problem> {
  const handovers = report?.pods?.handovers;
  // A node outside the cluster no longer hears from the other hosts.
  if (handovers === undefined || report?.standing === 'left' || report?.standing === 'removed') return;
  const { waiting, forbidden, heirless, unavailable, refusing, single } = handovers;
  const kept = `The node still has to hand over ${counted(waiting, 'pod')}`;
  const absent = report!.members.filter(({ name }) => name !== null && unavailable.includes(name));
  if (unavailable.length > 0)
    yield dueTo(
      idsOf(absent),
      warning(
        'data',
        `${kept}, and waits for ${unavailable.join(', ')} (unreachable or in quarantine).`,
        'Bring back the missing pod hosts, add another, or have the operators remove those that are permanently lost.',
      ),
    );
  if (refusing.length > 0)
    yield warning(
      'data',
      `${kept}, and waits for ${refusing.join(', ')} (not accepting replicas).`,
      'Check the free disk space there, and `podStorage` in node.yaml, or add another pod host.',
    );
  if (heirless > 0)
    yield warning(
      'data',
      `The node must hand over ${counted(heirless, 'pod')} that no other host may hold.`,
      'Add a pod host in a region and at a trust level that the policies allow.',
    );
  if (forbidden > 0)
    yield warning(
      'data',
      `The node still stores ${counted(forbidden, 'pod')} in a region that the policy now forbids.`,
      'It erases each replica once a host in an allowed region has verified its own.',
    );
  if (single > 0) yield describeSingleReplicas(single);
}

export function describeSingleReplicas(count: number): Problem {
  return warning(
    'data',
    `The handover has left ${counted(count, 'pod')} with only one replica, which one disk failure would destroy.`,
    'Add a second pod host that the policies allow, or raise `podCopies` if it is 1. Back up the remaining hosts meanwhile.',
  );
}
