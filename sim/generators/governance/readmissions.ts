import { GOVERNANCE_GOSSIP, GOVERNANCE_SYNC } from '../../../core/governance/gossip.ts';
import { SECOND_US } from '../../../core/kernel/time.ts';
import { nameOfKind } from '../../../core/node/protocol.ts';
import { trackFrom } from '../../../formats/track-fields.ts';
import type { ResolvedFault } from '../../scenario/faults/resolved-faults.ts';
import type { ResolvedChange, ResolvedGovernance } from '../../scenario/governance/resolved-governance.ts';
import type { ResolvedCluster, ResolvedScenario, ResolvedSwarm } from '../../scenario/resolved.ts';
import { randomStream } from '../base/random-streams.ts';
import type { EventScript } from '../membership/variants.ts';
import { changeOf, withAgenda, type AgendaItem } from './agendas.ts';
import { interruptsCount } from './interrupted-counts.ts';

const TERM_US = 3_600 * SECOND_US;
const RENEWAL_US = 10 * SECOND_US;
/** Renewals are backdated by 30 s. Those that are signed this long after a proposal are dated after its decision. */
const VOIDING_S = 40;
/** The time that one decision needs. */
const DECISION_S = 6;

/**
 * In half of the seeds, raises the admission threshold, removes a node and readmits it. Operators meanwhile sign
 * renewals under the old threshold, which are void: at all nodes if the first count is late, and at the removed node if
 * it has missed that count.
 */
export function drawReadmission(
  { nodes, assemblies = [], seed, durationUs }: ResolvedScenario,
  { name: cluster, operators }: ResolvedCluster,
  usual: ResolvedGovernance,
  { fromUs, untilUs }: Pick<ResolvedSwarm, 'fromUs' | 'untilUs'>,
): { readonly governance: ResolvedGovernance; readonly script: EventScript } | null {
  const draw = randomStream(seed, 'readmissions');
  const others = nodes.filter(
    (one) => one.cluster === cluster && one.joinsUs === undefined && !usual.tellers.includes(one.name),
  );
  if (operators === undefined || others.length === 0 || assemblies.length > 0 || interruptsCount(seed))
    return null;
  const firstS = Math.ceil(Math.max(fromUs - usual.fromUs, SECOND_US) / SECOND_US);
  const timeOf = (afterS: number): number => usual.fromUs + (firstS + afterS) * SECOND_US;
  if (timeOf(VOIDING_S) > untilUs) return null;

  const isLate = timeOf(VOIDING_S + 3 * DECISION_S) <= untilUs && draw(1) === 0;
  const removalS = (isLate ? VOIDING_S : 0) + DECISION_S;
  const readmissionS = Math.max(VOIDING_S, removalS + DECISION_S);
  const node = others[draw(others.length - 1)].name;
  const allow = (value: number): ResolvedChange[] => [{ what: 'node', name: '', value, node }];
  const items: AgendaItem[] = [
    [firstS, 1, changeOf('threshold', '', Math.min(operators.count, operators.threshold + 1))],
    [firstS + removalS, 1, allow(0)],
    [firstS + readmissionS, 1, allow(1)],
  ];
  const silence = (from: string, fromS: number, untilS: number): ResolvedFault => ({
    kind: 'cut',
    atUs: timeOf(fromS),
    untilUs: timeOf(untilS),
    from: [from],
    to: [cluster],
    bothWays: true,
    only: [GOVERNANCE_GOSSIP, GOVERNANCE_SYNC].map(nameOfKind),
  });
  const faults = [
    ...(isLate ? [silence(cluster, 3, VOIDING_S)] : []),
    ...(draw(2) > 0 ? [silence(node, 0, readmissionS)] : []),
  ];
  const governance = withAgenda(usual, usual.fromUs, items, durationUs);
  // Without a timelock, the members would expel the node before they tell it of its removal.
  const tracks = governance.tracks.map((track) => trackFrom(track, { timelock: SECOND_US }));
  const renewals = { ...operators, termUs: TERM_US, renewBeforeUs: TERM_US - RENEWAL_US };
  return {
    governance: { ...governance, tracks },
    script: { variant: { clusters: { [cluster]: { operators: renewals } } }, faults },
  };
}
