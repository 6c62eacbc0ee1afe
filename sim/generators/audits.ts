import { MS_US, SECOND_US } from '../../core/kernel/time.ts';
import type { ResolvedOrder, ResolvedScenario, ResolvedSwarm } from '../scenario/resolved.ts';
import { randomStream } from './base/random-streams.ts';
import { withProposals, type TimedChange } from './governance/authority.ts';
import type { Storm } from './fault-schedule.ts';

const ORDERS = 8;
const COMMUNITY = 3;

/**
 * In half of the seeds with votes, a cluster accredits an auditor, and may require audits or dismiss the auditor.
 * Meanwhile two of its nodes are audited and attested as verified. Some audits are invalid, brief or withdrawn.
 */
export function withAudits(
  { clusters, nodes, seed }: ResolvedScenario,
  window: ResolvedSwarm,
  schedule: Storm,
): Storm {
  const draw = randomStream(seed, 'audits');
  const voting = clusters.filter(({ name }) => schedule.deciding?.[name] !== undefined);
  if (voting.length === 0 || draw(1) > 0) return schedule;
  const pick = <T>(items: readonly T[]): T => items[draw(items.length - 1)];
  const { name, operators } = pick(voting);
  const governance = schedule.deciding![name];
  const fromUs = Math.max(window.fromUs, governance.fromUs + SECOND_US);
  const spanMs = Math.floor((window.untilUs - fromUs) / MS_US);
  if (spanMs <= 0) return schedule;
  const drawTime = (share: number): number => fromUs + draw(Math.floor((spanMs - 1) * share)) * MS_US;
  const own = nodes.filter(({ cluster }) => cluster === name);
  const auditor = pick(own).name;
  const wantedBy = Array.from({ length: operators?.count ?? 1 }, (_, i) => i + 1);
  const role = { what: 'auditor', name: '', node: auditor } as const;
  const changes: TimedChange[] = [
    { atUs: drawTime(0.1), name: 'auditor-accredited', change: { ...role, value: 1 }, wantedBy },
    {
      atUs: drawTime(0.3),
      name: 'audits-required',
      change: { what: 'audits', name: '', value: 1 },
      wantedBy,
    },
    { atUs: drawTime(1), name: 'auditor-dismissed', change: { ...role, value: 0 }, wantedBy },
  ];
  const eligible = own.filter(({ attestedTrust }) => attestedTrust === COMMUNITY);
  const subjects = [pick(own), pick(eligible.length > 0 ? eligible : own)];
  const orders = Array.from({ length: ORDERS }, (): ResolvedOrder => ({
    kind: 'verify',
    atUs: drawTime(1),
    nodes: [pick(subjects).name],
    auditor: pick([auditor, auditor, auditor, pick(own).name, null, null]),
    uptimePpm: pick([999_000, 999_000, 995_000, 994_000]),
    forUs: pick([0, 10, 3_600, 3_600]) * SECOND_US,
  }));
  return {
    ...schedule,
    deciding: {
      ...schedule.deciding,
      [name]: withProposals(governance, changes.slice(0, 1 + draw(2)), window.untilUs),
    },
    orders: [...(schedule.orders ?? []), ...orders].sort((left, right) => left.atUs - right.atUs),
  };
}
