import type { ResolvedTrigger } from '../scenario/aggregate/resolved-aggregate.ts';
import { isSetupProposal } from '../scenario/governance/resolve-scope.ts';
import type { ResolvedProposal } from '../scenario/governance/resolved-governance.ts';
import type { Cluster } from './cluster.ts';
import { MICROS, type RunContext } from './context.ts';
import { sumsOver, type MonthRecord } from './records.ts';

/** One submission of a planned proposal. Its `name` is numbered if the proposal recurs, and `atUs` is its own time. */
export interface Submission extends ResolvedProposal {
  readonly plannedAs: string;
}

/** Decides when a voting body's planned proposals are submitted. */
export class Agenda {
  private readonly items: { readonly proposal: ResolvedProposal; nextUs: number; count: number }[];

  constructor(proposals: readonly ResolvedProposal[]) {
    this.items = proposals
      .filter((one) => !isSetupProposal(one))
      .map((proposal) => ({ proposal, nextUs: proposal.atUs, count: 0 }));
  }

  /** Returns the current month's submissions in time order. Triggers look at the previous month of `clusters`. */
  submit({ nowUs, endUs }: RunContext, clusters: readonly Cluster[]): Submission[] {
    const last = clusters.flatMap(({ months }) => months.at(-1) ?? []);
    const submitted: Submission[] = [];
    for (const item of this.items) {
      const { name, when, everyUs = Infinity, changes } = item.proposal;
      if (item.nextUs >= endUs || (when !== undefined && !isTriggered(when, last))) continue;
      const tariff = changes.find(({ what }) => what === 'tariff')?.name;
      if (item.count > 0 && tariff === clusters[0].tariffs.latest.name) continue;
      const atUs = Math.max(nowUs, item.nextUs);
      item.nextUs = atUs + everyUs;
      item.count++;
      submitted.push({
        ...item.proposal,
        name: item.count === 1 ? name : `${name}-${item.count}`,
        plannedAs: name,
        atUs,
      });
    }
    return submitted.sort((left, right) => left.atUs - right.atUs);
  }

  /** The names of the proposals whose trigger has never held. */
  get untriggered(): string[] {
    return this.items.flatMap(({ proposal, count }) =>
      count === 0 && proposal.when !== undefined ? proposal.name : [],
    );
  }
}

function isTriggered(when: ResolvedTrigger, months: readonly MonthRecord[]): boolean {
  const sum = sumsOver(months);
  const { answeredBelowPpm, churnAbovePpm, coveredBelowPpm, coveredAbovePpm } = when;
  const received = (sum('revenue') + sum('fromOthers')) * MICROS;
  return (
    months.length > 0 &&
    (answeredBelowPpm === undefined || sum('answered') * MICROS < answeredBelowPpm * sum('sent')) &&
    (churnAbovePpm === undefined || sum('left') * MICROS > churnAbovePpm * sum('subscribers')) &&
    (coveredBelowPpm === undefined || received < coveredBelowPpm * sum('spent')) &&
    (coveredAbovePpm === undefined || received > coveredAbovePpm * sum('spent'))
  );
}

/** A `prices` factor below a half is probably a rise that was written without its 100 %. */
export function warnOfPriceCut(context: RunContext, body: string, { changes, plannedAs }: Submission): void {
  const ppm = changes.find(({ what, name }) => what === 'tariff' && name === '')?.value ?? 0;
  if (ppm === 0 || ppm >= 500_000) return;
  const [written, cut, rise] = [ppm, 1e6 - ppm, 1e6 + ppm].map((one) => `${one / 1e4}%`);
  context.warn(
    'price-cut',
    `${body}, prices of ${plannedAs}`,
    `${written} cuts prices by ${cut}; for a rise, write ${rise}`,
  );
}
