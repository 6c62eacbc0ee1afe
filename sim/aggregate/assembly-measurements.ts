/** The metrics of members' assemblies. */
import { proportion, type Measurement } from '../record/measurement.ts';
import { isForMembers } from '../scenario/aggregate/resolved-assembly.ts';
import type { ResolvedCluster } from '../scenario/resolved.ts';
import { ratio } from './people-measurements.ts';
import { sumsOver, type MonthRecord } from './records.ts';
import { FIRST_TARIFF } from './tariff-name.ts';
import type { DecidedProposal } from './voting-body.ts';

/** Measures the assemblies of some clusters. The names depend only on the scenario, so all seeds have the same metrics. */
export function measureAssemblies(
  all: readonly ResolvedCluster[],
  months: readonly MonthRecord[],
  decided: readonly DecidedProposal[],
): Measurement[] {
  const clusters = all.filter((cluster) => listProposals(cluster).length > 0);
  if (clusters.length === 0) return [];
  const own = decided.filter(({ record }) => clusters.some(({ name }) => name === record.body));
  const inForce = clusters.map((cluster) => findLastTariff(cluster, months));
  const tariffs = new Set(clusters.flatMap(listTariffs));
  const sum = sumsOver(own.flatMap(({ members = [] }) => members));
  return [
    ...[...tariffs].map((name) =>
      proportion(`adopted ${name}, %`, inForce.filter((one) => one === name).length, clusters.length, {
        meaning: `Assemblies whose cluster ${name === FIRST_TARIFF ? 'still has its current tariff' : `has the tariff ${name}`} in the last month`,
        per: 'assemblies',
      }),
    ),
    ...[...new Set(clusters.flatMap(listProposals))].map((name) => {
      const ofProposal = sumsOver(
        own.flatMap(({ proposal, members = [] }) => (proposal.plannedAs === name ? members : [])),
      );
      const meaning = `Members who would gain from ${name}, compared with the latest tariff adopted before the vote`;
      return ratio(
        `gaining from ${name}, %`,
        '%',
        ofProposal('gainers'),
        ofProposal('members'),
        meaning,
        'members times votes',
      );
    }),
    ratio(
      'assembly turnout, %',
      '%',
      sum('yes') + sum('no') + sum('abstained'),
      sum('members'),
      'Members who voted in person, by proxy or through a representative',
      'members times votes',
    ),
  ];
}

/** A proposal with `prices` gives its own name to its tariff. */
function listTariffs({ economy, governance }: ResolvedCluster): string[] {
  const scaling = governance!.proposals.filter(({ changes }) =>
    changes.some(({ what, name }) => what === 'tariff' && name === ''),
  );
  return [...economy!.tariffs, ...scaling].map(({ name }) => name);
}

/** Returns the name of the tariff in the last month, without the number of a repeated proposal. */
function findLastTariff(cluster: ResolvedCluster, months: readonly MonthRecord[]): string {
  const name = months.findLast((one) => one.cluster === cluster.name)?.tariff ?? '';
  return listTariffs(cluster).includes(name) ? name : name.replace(/-\d+$/, '');
}

function listProposals({ governance }: ResolvedCluster): string[] {
  return governance?.proposals.filter((one) => isForMembers(governance, one)).map(({ name }) => name) ?? [];
}
