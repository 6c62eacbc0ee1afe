/** Gives the effects of a node's probable removal one cause and one next step. It performs no I/O. */
import { counted } from '../../formats/quantity-text.ts';
import { error, NEXT_STEP, type Problem } from '../ops/problem.ts';
import { labelOf, type NodeReport } from './node-report.ts';
import type { Probes } from './reachability.ts';

/** Problems in these areas do not depend on the node's view of the cluster, so they keep their remedies. */
const LOCAL_AREAS: readonly Problem['area'][] = [
  'settings',
  'port',
  'clock',
  'disk',
  'model',
  'expiry',
  'release',
];

/** A removed host cannot know whether the members still store its pods, so it must not advise erasing them (R8.2-13). */
export function adviseRemovedNode({ pods }: Pick<NodeReport, 'pods'>): string {
  if (pods === null || pods?.held === 0) return 'stop it and erase its folder';
  const count = pods === undefined ? 'pods' : counted(pods.held, 'pod');
  return `stop it, but keep its folder until the members miss no files, because it may have the last replica of ${count}. To recover them, the operators readmit it with \`watershed propose TITLE --readmit-node NODE\``;
}

/**
 * Returns null unless a running member refuses this node. Removed nodes that return together take the members for dead,
 * so the usual remedies would lead them to continue as a second cluster (R8.2-12).
 */
export function explainRefusal(
  problems: readonly Problem[],
  { members }: Probes,
  report: Pick<NodeReport, 'pods'>,
): Problem[] | null {
  const refusing = members.filter(({ isRefusing }) => isRefusing);
  if (refusing.length === 0) return null;
  const cause = 'The operators may have removed this node.';
  const remedy =
    'Do not vote, enter ledger entries or reset a majority through this node. ' +
    `${NEXT_STEP} check \`watershed decisions\` at a member that refuses it. If this node was not removed, follow \`watershed node status\` on that member. ` +
    `If it was, ignore any warning that stopping is unsafe: ${adviseRemovedNode(report)}.`;
  const refusal = error(
    'membership',
    `This node is refused by running members: ${refusing.map(labelOf).join(', ')}. It may lack their decisions and serve deleted files, and its new ledger entries may never reach them.`,
    remedy,
  );
  return [refusal, ...problems].map((problem) =>
    LOCAL_AREAS.includes(problem.area) ? problem : { ...problem, cause, remedy },
  );
}
