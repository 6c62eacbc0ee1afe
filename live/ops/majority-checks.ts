/** Checks that the pod hosts and the key hosts each have a majority, and names the way back to one (R6.1-11). */
import type { Peer } from '../../core/kernel/peers.ts';
import { isKeyHost } from '../../core/economy/api-keys/hosts.ts';
import { awaitedPeersOf } from '../../core/rollback/reports.ts';
import { rollbackStatusOf } from '../../core/rollback/state.ts';
import { formsMajority, type Shortfall } from '../../core/majority/counting.ts';
import { hostsIn } from '../../core/majority/host-set.ts';
import { isStarted } from '../../core/membership/members.ts';
import { majoritiesOf, type Majorities } from '../../core/node/majorities.ts';
import { adviseStart, isUp, withRole, type ClusterView } from './cluster-view.ts';
import {
  dueTo,
  error,
  idsOf,
  listNames,
  NEXT_STEP,
  shellWord,
  warning,
  type Note,
  type Problem,
  type RecoveryStep,
} from './problem.ts';

export const NO_POD_MAJORITY =
  'The pod hosts have no majority, so sharing, policy changes, deletions and most repairs wait.';
const NO_KEY_MAJORITY = 'The key hosts have no majority, so API keys are refused.';
const NO_FIRST_KEY = 'The key hosts have no majority, so members cannot create API keys.';

/** The names of present and former members, by id. */
type Names = ReadonlyMap<string, string>;

export function* checkMajorities(view: ClusterView, names: Names, folder: string): Generator<Problem> {
  const { node, now } = view;
  const { podHosts, keyHosts, firstKey } = majoritiesOf(node, now) ?? {};
  const list = (hosts: readonly Peer[]): string =>
    listNames(hosts.map((host) => ({ name: nameOf(node, names, host) })));
  // One reset restores both majorities, so they share a cause and a remedy.
  const shortfalls = listShortfalls(view);
  const awaited = list([...new Set(shortfalls.flatMap(({ silent }) => silent))]);
  const needsReset = shortfalls.some((one) => one.needsReset);
  const cause = needsReset
    ? 'Too many hosts have lost their records or left.'
    : `This node gets no records from ${awaited}.`;
  const start = needsReset
    ? 'Start every host that still exists and was not removed.'
    : `Start ${awaited}, or restore the connection.`;
  const remedy = `${start} ${NEXT_STEP} continue only if the missing disks are permanently lost. ${adviseReset(folder)}`;
  const explain = (effect: string, { silent, lost }: Shortfall, make = error): Problem => {
    const sentences = [effect];
    if (silent.length > 0) sentences.push(`This node does not reach ${list(silent)}.`);
    if (lost.length > 0)
      sentences.push(
        `These hosts do not count, because they lack earlier records or have left: ${list(lost)}.`,
      );
    const absent = silent.map((host) => node.pure.idOf(host));
    return dueTo(absent, { ...make('replicas', sentences.join(' '), remedy), cause });
  };
  if (podHosts?.shortfall) yield explain(NO_POD_MAJORITY, podHosts.shortfall);
  if (keyHosts?.shortfall) yield explain(NO_KEY_MAJORITY, keyHosts.shortfall);
  if (firstKey) yield explain(NO_FIRST_KEY, firstKey, warning);
  if (podHosts)
    yield* checkMargin(view, podHosts, 'pod hosts', 'sharing, policy changes and deletions will wait');
  if (keyHosts) yield* checkMargin(view, keyHosts, 'key hosts', 'API keys will be refused');
}

/** A pod host cannot report a lost majority just after its start, so a clean status proves nothing yet. */
export function listMajorityNotes(node: ClusterView['node'], now: ClusterView['now']): Note[] {
  if (node.pods === null || !isStarted(node) || majoritiesOf(node, now) !== null) return [];
  return [
    {
      code: 'majority-unchecked',
      message: 'This host has just started, and has not checked its majorities yet.',
      remedy: 'Repeat the status in ten seconds.',
    },
  ];
}

/** Returns false while a majority may still depend on a dead host's last reply. A reset would then have to be repeated. */
export function knowsMajorities({ node, now, members }: ClusterView): boolean {
  const majorities = majoritiesOf(node, now);
  if (majorities === null) return false;
  const reached = [majorities.podHosts, majorities.keyHosts].flatMap((one) => one?.view.reached ?? []);
  return members.every((one) => isUp(one) || !reached.includes(one.peer));
}

/** Returns null unless this node lacks a majority or waits after a restore, or the pod hosts report no majority. */
export function findReset(view: ClusterView, folder: string): RecoveryStep | null {
  const { node, members } = view;
  const shortfalls = listShortfalls(view);
  const isWaiting = isKeyHost(node) && rollbackStatusOf(node)?.state === 'waiting';
  if (shortfalls.length > 0 || isWaiting) {
    const down = members.filter((one) => !isUp(one)).map(({ peer }) => peer);
    const awaited = isWaiting ? awaitedPeersOf(node, view.now).filter((peer) => down.includes(peer)) : [];
    const lost = [...shortfalls.flatMap(({ silent }) => silent), ...awaited].map((host) =>
      node.pure.idOf(host),
    );
    return { lost, advice: adviseReset(folder) };
  }
  const stuck = members.find(({ report }) => report?.pods?.hasMajority === false);
  if (node.pods !== null || stuck === undefined) return null;
  return {
    lost: idsOf(withRole(view, 'pod-host').filter((host) => !isUp(host))),
    advice: `Only a pod host can reset the majority, so follow \`watershed node status\` on ${stuck.name}.`,
  };
}

function listShortfalls({ node, now }: ClusterView): Shortfall[] {
  const { podHosts, keyHosts, firstKey } = majoritiesOf(node, now) ?? {};
  return [podHosts?.shortfall, keyHosts?.shortfall, firstKey].flatMap((one) => one ?? []);
}

function adviseReset(folder: string): string {
  return `Reset the majority, which voids earlier grants or API keys, and closes the cluster until every operator has resubmitted: watershed node reset-majority ${shellWord(folder)}`;
}

/** Warns if hosts are absent, and the majority would not survive the absence of one more. */
function* checkMargin(
  { node, members }: ClusterView,
  { majority, view: { reached } }: NonNullable<Majorities['podHosts']>,
  group: string,
  effect: string,
): Generator<Problem> {
  const { set } = majority.current;
  const hosts = members.filter(({ peer }) => set !== null && hostsIn(set).includes(peer));
  const absent = hosts.filter((host) => !isUp(host));
  const present = hosts.filter((host) => isUp(host) && reached.includes(host.peer));
  const peers = present.map(({ peer }) => peer);
  if (absent.length === 0 || !formsMajority(node, majority, peers)) return;
  const needed = present.filter(
    ({ peer }, i) => peer !== node.self && !formsMajority(node, majority, peers.toSpliced(i, 1)),
  );
  if (needed.length > 0)
    yield dueTo(
      idsOf(absent),
      warning(
        'replicas',
        `Without ${listNames(absent)}, the majority of ${group} depends on ${listNames(needed)}. If ${needed.length > 1 ? 'one of them' : 'that host'} stops too, ${effect}.`,
        adviseStart(absent),
      ),
    );
}

function nameOf({ pure }: ClusterView['node'], names: Names, host: Peer): string {
  return names.get(pure.idOf(host)) ?? pure.idOf(host).slice(0, 12);
}
