/** Checks that the pod hosts and the key hosts each have a majority, and names the way back to one (R6.1-11). */
import type { Peer } from '../../core/kernel/peers.ts';
import { formsMajority, isGoneHost, type Shortfall } from '../../core/majority/counting.ts';
import { hostsIn } from '../../core/majority/host-set.ts';
import { majoritiesOf, type Majorities } from '../../core/node/majorities.ts';
import { adviseStart, isUp, type ClusterView } from './cluster-view.ts';
import { error, listNames, warning, type Problem } from './problem.ts';
import { apiKeysIn } from '../../core/economy/api-keys/key-status.ts';

export const NO_POD_MAJORITY =
  'The pod hosts have no majority, so sharing, policy changes, deletions and most repairs wait.';
const NO_KEY_MAJORITY = 'The key hosts have no majority, so API keys are refused.';
const SLEEPING =
  'A machine that is often off should have only the role `compute`, which counts towards no majority.';
const RESET =
  'continue without them, which may undo revocations, policies and deletions that only they stored: watershed node reset-majority DIR';

/** The names of present and former members, by id. */
type Names = ReadonlyMap<string, string>;

export function* checkMajorities(view: ClusterView, names: Names): Generator<Problem> {
  const { node, now } = view;
  const { podHosts, keyHosts } = majoritiesOf(node, now) ?? {};
  const list = (hosts: readonly Peer[]): string =>
    listNames(hosts.map((host) => ({ name: nameOf(node, names, host) })));
  const explain = (effect: string, { silent, lost, needsReset }: Shortfall): Problem => {
    const sentences = [effect];
    if (silent.length > 0) sentences.push(`This node does not reach ${list(silent)}.`);
    if (lost.length > 0)
      sentences.push(
        `These hosts do not count, because they lack earlier records or have left: ${list(lost)}.`,
      );
    const remedy = needsReset
      ? `Start every host that still exists. If too many disks remain missing, ${RESET}`
      : `Start ${list(silent)}, or restore the connection. ${SLEEPING} If the hosts are permanently gone, ${RESET}`;
    return error('replicas', sentences.join(' '), remedy);
  };
  if (podHosts?.shortfall) yield explain(NO_POD_MAJORITY, podHosts.shortfall);
  if (keyHosts?.shortfall) yield explain(NO_KEY_MAJORITY, keyHosts.shortfall);
  if (podHosts)
    yield* checkMargin(view, podHosts, 'pod hosts', 'sharing, policy changes and deletions will wait');
  if (keyHosts) yield* checkMargin(view, keyHosts, 'key hosts', 'API keys will be refused');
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
    yield warning(
      'replicas',
      `Without ${listNames(absent)}, the majority of ${group} depends on ${listNames(needed)}. If ${needed.length > 1 ? 'one of them' : 'that host'} stops too, ${effect}.`,
      `${adviseStart(absent)} ${SLEEPING}`,
    );
}

/** Names the hosts that run release 0.4.0 or earlier, and so count majorities over their own lists. */
export function listOlderHosts({ node }: ClusterView, names: Names): string[] {
  const older = [node.pods, apiKeysIn(node)]
    .flatMap((state) => state?.majority ?? [])
    .flatMap((majority) =>
      [...majority.heard].filter(([host, { isOlder }]) => isOlder && !isGoneHost(node, majority, host)),
    )
    .map(([host]) => nameOf(node, names, host));
  return [...new Set(older)].sort();
}

function nameOf({ pure }: ClusterView['node'], names: Names, host: Peer): string {
  return names.get(pure.idOf(host)) ?? pure.idOf(host).slice(0, 12);
}
