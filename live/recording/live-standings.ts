/** Merges the nodes' reports about models and trust into the state that the dashboard lists. */
import { EXPERIMENTAL, TRUST_LEVELS, VERIFIED } from '../../core/trust/attestation.ts';
import type { FrameHeader, ModelRelease, NodeStanding, Standings } from '../../sim/record/frame.ts';
import { shortNodeName } from '../../viz/words/sentences.ts';
import type { ReportedRelease, ReportedTrust, StandingReport } from './standing-report.ts';

export class LiveStandings {
  private readonly header: FrameHeader;
  private readonly ids: readonly string[];
  /** Each node's last report, which is kept while the node is down. */
  private readonly reports: (StandingReport | null)[];
  private shown: Standings;
  /** The nodes that were reporting at the last merge, or null if a report has arrived since. */
  private mergedFor: string | null = '';

  /** `ids` follows the order of `header.nodes`. */
  constructor(header: FrameHeader, ids: readonly string[]) {
    this.header = header;
    this.ids = ids;
    this.reports = ids.map(() => null);
    this.shown = { nodes: ids.map(() => null), registries: header.clusters.map(() => null) };
  }

  take(node: number, report: StandingReport): void {
    this.reports[node] = report;
    this.mergedFor = null;
  }

  /** Returns the merged state if it has changed since the last call, and otherwise null. */
  takeNews(isReporting: readonly boolean[]): Standings | null {
    const key = isReporting.join();
    if (key === this.mergedFor) return null;
    this.mergedFor = key;
    const { nodes, clusters } = this.header;
    // Ignore what a silent member last said about its cluster, because it may be outdated.
    const reportsIn = (cluster: string): StandingReport[] =>
      this.reports.filter(
        (report, node): report is StandingReport =>
          report !== null && isReporting[node]! && nodes[node]!.cluster === cluster,
      );
    const merged: Standings = {
      nodes: nodes.map(({ cluster }, node) => this.mergeNode(node, reportsIn(cluster))),
      registries: clusters.map(({ name }, i) => mergeReleases(reportsIn(name)) ?? this.shown.registries[i]!),
    };
    if (JSON.stringify(merged) === JSON.stringify(this.shown)) return null;
    return (this.shown = merged);
  }

  private mergeNode(node: number, reports: readonly StandingReport[]): NodeStanding | null {
    const id = this.ids[node]!;
    const models = this.reports[node]?.models ?? null;
    // Index nodes route by their own view. While they disagree, show the lowest level.
    const trust: ReportedTrust | undefined =
      reports
        .flatMap(({ listed }) => listed.find((one) => one.id === id) ?? [])
        .sort((left, right) => left.level - right.level)[0] ?? reports.find(({ own }) => own.id === id)?.own;
    const before = this.shown.nodes[node]!;
    const ceilings = reports.flatMap((one) => one.ceilings.find(([of]) => of === id)?.[1] ?? []);
    const ceiling = ceilings.length === 0 ? null : Math.min(...ceilings);
    if (trust !== undefined) {
      const level = Math.min(trust.level, ceiling ?? trust.level);
      return { level, claimed: trust.claimed, why: this.explain(level, ceiling, trust), models };
    }
    // A node that is down keeps its last level, unless an attestor lowers it.
    if (before === null || ceiling === null || ceiling >= before.level) return before;
    return { ...before, level: ceiling, why: this.explain(ceiling, ceiling, { vouchers: [] }) };
  }

  private explain(
    level: number,
    ceiling: number | null,
    { vouchers, audit }: Pick<ReportedTrust, 'vouchers' | 'audit'>,
  ): string {
    if (ceiling === EXPERIMENTAL) return 'revoked by an attestor';
    const names = vouchers.map((id) =>
      shortNodeName(this.header.nodes[this.ids.indexOf(id)]?.name ?? 'another node'),
    );
    return [
      ...(ceiling === level ? ['set by an attestor'] : []),
      ...(ceiling !== null && ceiling > level ? [`limited to ${TRUST_LEVELS[ceiling]} by an attestor`] : []),
      ...(names.length === 0 ? [] : [`vouched for by ${names.sort().join(', ')}`]),
      ...(audit === undefined ? [] : [`audited until ${audit.untilDay}`]),
      ...(audit === undefined && level === VERIFIED ? ['not audited'] : []),
    ].join('; ');
  }
}

/** Returns the union of the registries, newest version first, or null if there are none. */
function mergeReleases(reports: readonly StandingReport[]): ModelRelease[] | null {
  if (reports.every(({ releases }) => releases === null)) return null;
  const merged = new Map<string, ModelRelease>();
  const stable = new Map<string, ReportedRelease>();
  const all = reports.flatMap(({ releases }) => releases ?? []);
  for (const one of all)
    if ((one.stableAt ?? -1) > (stable.get(one.model)?.stableAt ?? -1)) stable.set(one.model, one);
  for (const { model, version, hasFailed, withdrawnWallMs } of all) {
    const known = merged.get(`${version} ${model}`);
    merged.set(`${version} ${model}`, {
      model,
      version,
      isStable: stable.get(model)?.version === version,
      hasFailed: hasFailed || known?.hasFailed === true,
      withdrawnWallMs: known?.withdrawnWallMs ?? withdrawnWallMs,
    });
  }
  return [...merged.values()].sort(
    (left, right) => left.model.localeCompare(right.model) || right.version - left.version,
  );
}
