/**
 * Tells peered clusters which local bridges are demoted. They avoid a bridge while any bridge of this cluster
 * reports it as demoted. A sole bridge could stay silent, so members also deliver the rulings (../board/revocation-lists.ts).
 */
import type { Node } from '../feature/node.ts';
import type { Peer } from '../kernel/peers.ts';
import { recordOf } from '../peering/cluster-directory.ts';
import { isSessionLive, sessionWith } from '../peering/sessions.ts';
import { kindOf } from '../schema/kinds.ts';
import { isPermitted } from '../trust/permissions.ts';
import { trustCeilingOf } from '../trust/ruled-levels.ts';
import { NO_RECORD, updateRulings, type BridgeReport, type RulingsStep } from './state.ts';

export const DEMOTED_BRIDGES = kindOf('ANNOUNCE', 13);

declare module '../kernel/payload.ts' {
  interface Bodies {
    [DEMOTED_BRIDGES]: BridgeReport;
  }
}

/** Sends this bridge's report to every peered bridge, if any of the cluster's bridges has a ruling. */
export function reportBridges({ node, now, send }: RulingsStep): void {
  const { bridge, config } = node;
  if (bridge === null) return;
  const own = recordOf(bridge.directory, bridge.agreements.own)?.bridges.map(({ peer }) => peer) ?? [];
  if (!own.some((peer) => config.ruled?.has(peer))) return;
  const demoted = own.filter((peer) => !isPermitted(trustCeilingOf(config, peer), 'bring-request'));
  for (const session of bridge.sessions.sessions)
    if (isSessionLive(node, session, now))
      send(DEMOTED_BRIDGES, session.peer, { wallUs: now.wallUs, demoted });
}

export function onBridgeReport(step: RulingsStep, reporter: Peer, report: BridgeReport): void {
  const { bridge, pure } = step.node;
  if (bridge === null || sessionWith(bridge.sessions, reporter) === null) return;
  const known = step.state?.reports.get(reporter);
  if (known !== undefined && known.wallUs >= report.wallUs) return;
  updateRulings(step, ({ reports }) => reports.set(reporter, report));
  if ((known?.demoted ?? []).join() !== report.demoted.join())
    step.keep(`report/${pure.idOf(reporter)}`, { ...NO_RECORD, report: { reporter, report } });
}

/** Returns true if `peer` is demoted by a delivered ruling, or according to a bridge that its cluster's record still lists. */
export function isReportedDemoted({ config, features, bridge }: Node, cluster: string, peer: Peer): boolean {
  if (config.partnerStandings?.some((one) => one.genesis === cluster && one.demoted.includes(peer)))
    return true;
  const reports = features.rulings?.reports;
  if (reports === undefined || reports.size === 0) return false;
  return bridge!.sessions.sessions.some(
    (session) => session.genesis === cluster && reports.get(session.peer)?.demoted.includes(peer) === true,
  );
}
