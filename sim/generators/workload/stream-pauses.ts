import { SECOND_US } from '../../../core/kernel/time.ts';
import type { NodeType } from '../../../core/schema/manifest.ts';
import { PAUSE_US } from '../../invariants/fault-model/limits.ts';
import type { ResolvedFault } from '../../scenario/faults/resolved-faults.ts';
import type { ResolvedScenario, ResolvedSwarm } from '../../scenario/resolved.ts';
import { randomStream } from '../base/random-streams.ts';
import { earliestRecoveryUs } from '../base/recovery-phase.ts';

/** Longer than the default failover timeout. */
const SHORTEST_US = 4 * SECOND_US;
/** The time in which the first streams begin. */
const WARM_UP_US = 5 * SECOND_US;
const ROLES: readonly NodeType[] = ['gateway', 'bridge', 'compute', 'pod-host'];

/**
 * In two thirds of the seeds, pauses one hop of streams for as long as they must survive, or less. It freezes
 * all nodes of one role in one or all clusters, or holds or drops their messages, so that it hits whichever streams are open.
 */
export function drawStreamPauses(
  scenario: ResolvedScenario,
  window: Pick<ResolvedSwarm, 'fromUs' | 'untilUs'>,
  seed: number,
): ResolvedFault[] {
  const { clusters, nodes, workloads } = scenario;
  const draw = randomStream(seed, 'streamPauses');
  if (workloads.length === 0 || draw(2) === 0) return [];
  const users = workloads.reduce((one, other) => (other.untilUs > one.untilUs ? other : one));
  const fromUs = Math.max(window.fromUs, users.fromUs + WARM_UP_US);
  // The recovery phase would make a later fault permanent outside its core.
  const spanUs = Math.min(window.untilUs, earliestRecoveryUs(scenario)) - fromUs;
  if (spanUs < SHORTEST_US) return [];
  const longestUs = Math.min(PAUSE_US, spanUs);
  const lastsUs = draw(2) === 0 ? longestUs : SHORTEST_US + draw(longestUs - SHORTEST_US);
  const atUs = fromUs + draw(spanUs - lastsUs);
  const untilUs = atUs + lastsUs;

  const groups = [...clusters.map(({ name }) => name), null]
    .flatMap((name) =>
      ROLES.map((role) =>
        nodes.filter((one) => (name ?? one.cluster) === one.cluster && one.types.includes(role)),
      ),
    )
    .filter(({ length }) => length > 0);
  if (groups.length === 0) return [];
  const paused = groups[draw(groups.length - 1)].map(({ name }) => name);
  const others = nodes.map(({ name }) => name).filter((name) => !paused.includes(name));
  const kind = (['pause', 'hold', 'cut'] as const)[draw(2)];
  if (kind === 'pause' || others.length === 0) return [{ kind: 'pause', atUs, untilUs, nodes: paused }];
  const [from, to] = draw(1) === 0 ? [paused, others] : [others, paused];
  return [{ kind, atUs, untilUs, from, to, bothWays: draw(2) > 0 }];
}
