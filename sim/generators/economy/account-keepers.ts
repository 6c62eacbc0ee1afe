import { SECOND_US } from '../../../core/kernel/time.ts';
import type { ResolvedFault } from '../../scenario/faults/resolved-faults.ts';
import type { ResolvedNode, ResolvedScenario } from '../../scenario/resolved.ts';
import { randomStream } from '../base/random-streams.ts';
import { groupOf } from '../membership/variants.ts';

/** Time for a wiped gateway to recover all usage records. Anti-entropy runs every minute and skips the last three minutes. */
const USAGE_RECOVERY_US = 360 * SECOND_US;
/** With more nodes, a run that lasts until the gateway has recovered would be too slow. */
const MAX_NODES = 10;

/** Changes to the set of gateways that keep accounts. */
export interface GatewayChanges {
  /** Node groups, such as `france/index`, that also become gateways. */
  readonly gateways?: readonly string[];
  readonly durationUs?: number;
  readonly faults: readonly ResolvedFault[];
}

/**
 * In half of the seeds, the index nodes of billing clusters also become gateways, so that some gateways meter accounts
 * that they do not keep. In one seed of eight, a gateway loses its disk and the run lasts until it has recovered.
 */
export function drawAccountKeepers(
  { clusters, nodes, calm }: ResolvedScenario,
  seed: number,
): GatewayChanges {
  const draw = randomStream(seed, 'keepers');
  const paying = nodes.filter(({ cluster }) =>
    clusters.some(({ name, economy }) => name === cluster && economy),
  );
  if (calm !== undefined || paying.length === 0) return { faults: [] };
  const indexes = paying.filter(({ types }) => types.includes('index') && !types.includes('gateway'));
  const more = draw(1) === 0 ? indexes : [];
  const gateways = more.length === 0 ? {} : { gateways: [...new Set(more.map(groupOf))] };
  const all = [...paying.filter(({ types }) => types.includes('gateway')), ...more];
  const eligible = all.filter((one) => all.some((other) => other !== one && other.cluster === one.cluster));
  if (eligible.length === 0 || nodes.length > MAX_NODES || draw(7) > 0) return { ...gateways, faults: [] };
  const atUs = (40 + draw(40)) * SECOND_US;
  const wiped = [eligible[draw(eligible.length - 1)].name];
  return {
    ...gateways,
    durationUs: USAGE_RECOVERY_US,
    faults: [{ kind: 'wipe', atUs, untilUs: atUs + 2 * SECOND_US, nodes: wiped }],
  };
}

export function withGateways(scenario: ResolvedScenario, groups?: readonly string[]): ResolvedScenario {
  if (groups === undefined) return scenario;
  const nodes = scenario.nodes.map((node): ResolvedNode =>
    groups.includes(groupOf(node)) ? Object.assign({}, node, { types: [...node.types, 'gateway'] }) : node,
  );
  return { ...scenario, nodes };
}
