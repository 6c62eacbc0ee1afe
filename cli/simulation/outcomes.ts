import type { StatusView, PodRow } from '../../viz/data/status-view.ts';
import { clip, wrap } from '../terminal/lines.ts';

const LEVELS = ['', 'experimental', 'peer', 'community', 'verified'];
/** Maximum number of pods, nodes or clusters to list by name. */
const MAX_LISTED = 6;
const WIDTH = 76;

/** The state of pods, models and trust at the end of a run. Healthy items are counted, and problems are listed by name. */
export interface FinalState {
  /** Replication and deletion state of pods. */
  readonly pods: {
    /** Fully replicated pods. */
    readonly kept: number;
    /** Pods with fewer replicas than they should have. */
    readonly underReplicated: readonly string[];
    /** Pods that were written and not deleted, but have no replica left. */
    readonly lost: readonly string[];
    /** For each pod, the hosts that have not confirmed its deletion. */
    readonly deletionsPending: Readonly<Record<string, readonly string[]>>;
    /** Pods erased from every host. */
    readonly deleted: number;
    /** Number of replicas in each region. */
    readonly copiesByRegion: Readonly<Record<string, number>>;
    /** Replicas in a region that their pod's policy forbids. */
    readonly misplaced: number;
  };
  /** Node counts by model, cluster and version. Version `-` is a preinstalled model. */
  readonly models: Readonly<Record<string, Readonly<Record<string, Readonly<Record<string, number>>>>>>;
  /** Trust levels of the nodes. */
  readonly trust: {
    /** Node counts by trust level. */
    readonly levels: Readonly<Record<string, number>>;
    /** For each node whose trust level differs from its claim, the reason. */
    readonly notAsClaimed: Readonly<Record<string, string>>;
  };
}

export function finalStateOf({ pods, models, trust }: StatusView): FinalState {
  const of = (state: PodRow['state']): PodRow[] => pods.filter((pod) => pod.state === state);
  const hosts = pods.flatMap((pod) => pod.hosts.filter(({ has }) => has));
  const byModel: Record<string, Record<string, Record<string, number>>> = {};
  for (const { model, cluster, version, nodes } of models)
    ((byModel[model] ??= {})[cluster] ??= {})[version ?? '-'] = nodes.length;
  return {
    pods: {
      kept: of('kept').length,
      underReplicated: of('short').map(({ name }) => name),
      lost: of('lost').map(({ name }) => name),
      deletionsPending: Object.fromEntries(of('deleting').map(({ name, missing }) => [name, missing])),
      deleted: of('deleted').length,
      copiesByRegion: countBy(hosts, ({ region }) => region),
      misplaced: hosts.filter(({ isAllowed }) => !isAllowed).length,
    },
    models: byModel,
    trust: {
      levels: countBy(trust, ({ level }) => LEVELS[level]),
      notAsClaimed: Object.fromEntries(
        trust
          .filter(({ level, claimed }) => level !== claimed)
          .map(({ node, level, claimed, why }) => [
            node,
            `claims ${LEVELS[claimed]}, is ${LEVELS[level]}${why === '' ? '' : `: ${why}`}`,
          ]),
      ),
    },
  };
}

function countBy<T>(items: readonly T[], keyOf: (item: T) => string): Record<string, number> {
  const counts: Record<string, number> = {};
  for (const item of items) counts[keyOf(item)] = (counts[keyOf(item)] ?? 0) + 1;
  return counts;
}

/** Omits sections that do not apply to the run. */
export function printFinalState({ pods, models, trust }: FinalState, say: (line?: string) => void): void {
  printPods(pods, say);
  printModels(models, say);
  printTrust(trust, say);
}

function printPods(pods: FinalState['pods'], say: (line?: string) => void): void {
  const { kept, underReplicated, lost, deletionsPending, deleted, copiesByRegion, misplaced } = pods;
  const pending = Object.entries(deletionsPending);
  if (kept + deleted + underReplicated.length + lost.length + pending.length === 0) return;
  say('Pods at the end');
  const copies = Object.entries(copiesByRegion).map(([region, count]) => `${count} in ${region}`);
  printIndented(
    say,
    `${kept} fully replicated, ${deleted} deleted${copies.length === 0 ? '' : `; replicas: ${copies.join(', ')}`}`,
  );
  if (misplaced > 0) printIndented(say, `${misplaced} replicas in regions that their policy forbids`);
  printSome(say, 'no replica left', lost);
  printSome(say, 'under-replicated', underReplicated);
  printSome(
    say,
    'deletion pending',
    pending.map(([name, missing]) => `${name} at ${missing.join(', ')}`),
  );
  say();
}

function printModels(models: FinalState['models'], say: (line?: string) => void): void {
  const moving = Object.entries(models).filter(([, byCluster]) =>
    Object.values(byCluster).some((versions) => Object.keys(versions).some((version) => version !== '-')),
  );
  if (moving.length === 0) return;
  say('Model versions at the end, with node counts');
  for (const [model, byCluster] of moving)
    for (const [cluster, versions] of Object.entries(byCluster).slice(0, MAX_LISTED)) {
      const parts = Object.entries(versions).map(([version, count]) =>
        version === '-' ? `preinstalled on ${count}` : `version ${version} on ${count}`,
      );
      printIndented(say, `${model}, ${cluster}: ${parts.join(', ')}`);
    }
  say();
}

/** Prints nothing if every node has the trust level that it claims. */
function printTrust({ levels, notAsClaimed }: FinalState['trust'], say: (line?: string) => void): void {
  const others = Object.entries(notAsClaimed);
  if (others.length === 0) return;
  say('Trust levels at the end');
  const parts = Object.entries(levels).map(([level, count]) => `${count} ${level}`);
  printIndented(say, parts.join(', '));
  for (const [node, why] of others.slice(0, MAX_LISTED)) printIndented(say, `${node} ${why}`);
  if (others.length > MAX_LISTED)
    printIndented(say, `and ${others.length - MAX_LISTED} more, in summary.json`);
  say();
}

function printSome(say: (line?: string) => void, what: string, items: readonly string[]): void {
  if (items.length === 0) return;
  const rest = items.length - MAX_LISTED;
  const more = rest > 0 ? ` and ${rest} more` : '';
  printIndented(say, `${what}: ${items.slice(0, MAX_LISTED).join(', ')}${more}`);
}

function printIndented(say: (line?: string) => void, text: string): void {
  wrap(text, WIDTH).forEach((line, i) => say(`  ${i === 0 ? '' : '  '}${clip(line, WIDTH)}`));
}
