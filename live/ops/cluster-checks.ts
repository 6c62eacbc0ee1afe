/** Checks a cluster's pod hosts, peerings and quorums against its signed documents. It performs no I/O. */
import { counted } from '../../formats/quantity-text.ts';
import { quorumOf } from '../../core/governance/consensus/quorum.ts';
import type { Chain } from '../../core/governance/log/chain.ts';
import type { Seat } from '../../core/governance/rules/rules.ts';
import { isPermitted, OPERATIONS } from '../../core/trust/permissions.ts';
import {
  advisePromotion,
  adviseStart,
  explainPeering,
  explainRefusedBridges,
  isUp,
  withRole,
  type ClusterView,
} from './cluster-view.ts';
import { dueTo, error, idsOf, listNames, warning, type Problem } from './problem.ts';
import { NO_POD_MAJORITY } from './majority-checks.ts';
import { majoritiesOf } from '../../core/node/majorities.ts';

export function* checkPodHosts(view: ClusterView): Generator<Problem> {
  const hosts = withRole(view, 'pod-host');
  if (hosts.length === 0) return;
  const down = hosts.filter((host) => !isUp(host));
  const absent = idsOf(down);
  if (down.length === hosts.length)
    return yield dueTo(
      absent,
      error('replicas', 'Members cannot read or store files: no pod host is up.', adviseStart(down)),
    );
  if (down.length > 0)
    yield dueTo(
      absent,
      warning('reachability', `Deletion certificates wait for ${listNames(down)}.`, adviseStart(down)),
    );
  const reports = hosts.flatMap((host) =>
    host.report?.pods ? { ...host, ...host.report, ...host.report.pods } : [],
  );
  const isComplete = reports.length + down.length === hosts.length;
  const untrusted = reports
    .filter(({ trust }) => !isPermitted(trust, 'hold-primary'))
    .sort((left, right) => right.grantedLevel - right.trust - (left.grantedLevel - left.trust));
  const start = down.length > 0 ? adviseStart(down) : null;
  const promote = untrusted[0] && advisePromotion(untrusted[0], OPERATIONS['hold-primary']);
  const inspect =
    'If this persists, run `watershed pod hosts`, and `watershed node status` on each pod host.';
  // A pod host explains its own lack of a majority in more detail.
  const isExplained = Boolean(majoritiesOf(view.node, view.now)?.podHosts?.shortfall);
  if (isComplete && !isExplained && !reports.some(({ hasMajority }) => hasMajority))
    yield dueTo(absent, error('replicas', NO_POD_MAJORITY, start ?? inspect));
  if (isComplete && untrusted.length === reports.length)
    yield dueTo(
      absent,
      error(
        'replicas',
        'Members cannot store files: no live pod host has the trust level verified.',
        start ?? promote!,
      ),
    );
  const quarantined = reports.filter(({ isQuarantined }) => isQuarantined);
  if (quarantined.length > 0 && start !== null)
    yield dueTo(
      absent,
      error(
        'replicas',
        `Members cannot use their files on ${listNames(quarantined)}: the quarantine there waits for ${listNames(down)}, or for \`watershed pod release\`.`,
        start,
      ),
    );
  // Several hosts count the same pod, so their counts cannot be added.
  const most = (count: 'lacking' | 'unserved'): number => Math.max(0, ...reports.map((host) => host[count]));
  if (most('unserved') > 0)
    yield dueTo(
      absent,
      error(
        'replicas',
        `No live host has the region and trust level to serve ${counted(most('unserved'), 'pod')}.`,
        start ?? promote ?? inspect,
      ),
    );
  if (most('lacking') > 0)
    yield dueTo(
      absent,
      warning(
        'replicas',
        `Replicas of at least ${counted(most('lacking'), 'pod')} are missing.`,
        start ?? inspect,
      ),
    );
  // The diagnosis describes this node's own disk and replicas in more detail.
  for (const host of reports.filter(({ peer }) => peer !== view.node.self)) {
    const remedy = `Run \`watershed node status\` on ${host.name}.`;
    if (host.isQuarantined && start === null)
      yield warning(
        'replicas',
        `The replicas on ${host.name} are in quarantine.`,
        'Run `watershed pod hosts` for the cause.',
      );
    if (host.isDiskFull) yield warning('replicas', `The disk of ${host.name} is full.`, remedy);
    if (host.unrepairable > 0)
      yield error(
        'replicas',
        `${host.name} cannot repair the data or keys of ${counted(host.unrepairable, 'pod')}.`,
        remedy,
      );
  }
}

/** The list of deadlines reports expired peerings. */
export function* checkPeerings(view: ClusterView): Generator<Problem> {
  for (const peering of view.peerings) {
    const refused = explainRefusedBridges(view, peering.name);
    for (const [cause, remedy] of refused) yield error('release', `The ${cause}`, remedy);
    if (peering.state !== 'down' || refused.length > 0) continue;
    const [cause, remedy, absent = []] = explainPeering(view, peering);
    yield dueTo(absent, warning('peering', `The peering with ${peering.name} is down: ${cause}.`, remedy));
  }
}

export function* checkCouncil(view: ClusterView, { electorate, charter }: Chain): Generator<Problem> {
  const { node, members, peerings } = view;
  const own = node.config.genesis.cluster;
  const open = peerings.filter(({ state }) => state === 'up' || state === 'unknown');
  const sessions = members.flatMap(({ report }) => report?.sessions ?? []);
  const mayBeReached = (seat: Seat): boolean => {
    if (seat.place === own) return members.some((one) => one.peer === seat.validator && isUp(one));
    // Without a peering in force, other seats may forward the council's documents.
    if (
      !peerings.some(({ name, state }) => name === seat.place && state !== 'expired' && state !== 'suspended')
    )
      return open.some(({ name }) => electorate.some(({ place }) => place === name));
    const direct = sessions.filter(({ id }) => id === node.pure.idOf(seat.validator));
    return (
      open.some(({ name }) => name === seat.place) &&
      (direct.length === 0 || direct.some(({ isLive }) => isLive))
    );
  };
  const namesOf = (seats: readonly Seat[]): string => listNames(seats.map(({ place }) => ({ name: place })));
  const missing = electorate.filter((seat) => !mayBeReached(seat));
  const quorum = quorumOf(electorate.length);
  if (electorate.length - missing.length < quorum)
    yield error(
      'governance',
      `Votes in ${charter.scope} cannot be counted here: that needs ${quorum} of ${electorate.length} seats, and this cluster does not reach the validators of ${namesOf(missing)}.`,
      'Have those validators started, and restore or add the peerings with their clusters. `watershed decisions --scope council` names the nodes.',
    );
}
