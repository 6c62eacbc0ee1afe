/** Resolves the arguments of `--remove-node` and `--readmit-node`, which may name nodes that a decision has already removed. */
import { CHANGES, type Change } from '../../core/governance/documents/changes.ts';
import { effectsAt } from '../../core/governance/rules/effects.ts';
import type { Effect } from '../../core/governance/rules/rules.ts';
import { NEVER_US } from '../../core/kernel/time.ts';
import { findNode } from '../../live/base/node-names.ts';
import type { DecisionLog } from '../../live/client/decision-log.ts';
import { formatTime } from '../../live/client/times.ts';
import { readTrustReport } from '../../live/client/trust-view.ts';
import { escapeControls, printLine } from '../terminal/lines.ts';
import { UsageError } from '../terminal/usage.ts';
import { KEY_ID_PATTERN, type TrustContext } from '../trust/session.ts';

/** Returns the ids of the nodes to remove, and reports those that are already removed. A full id renews a temporary removal. */
export async function findNodesToRemove(
  { url, identity, log }: TrustContext,
  words: readonly string[],
): Promise<string[]> {
  if (words.length === 0) return [];
  const { nodes } = await readTrustReport(url, identity);
  const inForce = effectsAt(log.archive, log.wallUs).filter(isNodeRemoval);
  const subjects = new Set(
    log.archive!.chain.effects.filter(isNodeRemoval).map(({ change }) => change.subject!),
  );
  const former = [...subjects].map((peer) => ({ id: log.ids.idOf(peer), name: log.callNode(peer) }));
  return words.flatMap((word) => {
    const member = KEY_ID_PATTERN.test(word) ? { id: word } : findNode(nodes, word);
    // Members come first, because a new node may have taken a removed node's name.
    const node = typeof member === 'string' ? findNode([...nodes, ...former], word) : member;
    if (typeof node === 'string')
      throw new UsageError([member as string, ...inForce.map((one) => describeRemoved(log, one))].join('. '));
    const removal = inForce.find(({ change }) => log.ids.idOf(change.subject!) === node.id);
    if (removal === undefined || (word === node.id && removal.untilWallUs !== NEVER_US)) return node.id;
    printLine(`${describeRemoved(log, removal)}.`);
    if (removal.untilWallUs !== NEVER_US)
      printLine(
        `The removal lapses at ${formatTime(removal.untilWallUs, log.wallUs)}, unless \`watershed propose Confirm --confirm ${removal.height}\` passes in time. To renew it instead, give the node's id: ${node.id}`,
      );
    return [];
  });
}

/** Returns the ids of the nodes to readmit. */
export function findNodesToReadmit(log: DecisionLog, words: readonly string[]): string[] {
  const removed = effectsAt(log.archive, log.wallUs)
    .filter(isNodeRemoval)
    .map(({ change: { subject } }) => ({ id: log.ids.idOf(subject!), name: log.callNode(subject!) }));
  return words.map((word) => {
    const node = findNode(removed, word);
    if (typeof node !== 'string') return node.id;
    const known = removed.map(({ id, name }) => `${name} (${id})`).join(', ') || 'none';
    throw new UsageError(escapeControls(`--readmit-node ${word}: name one of the removed nodes: ${known}`));
  });
}

export function removedIdsIn({ ids }: DecisionLog, changes: readonly Change[]): string[] {
  return changes.flatMap(({ what, subject, value }) =>
    CHANGES[what] === 'node' && value === 0 ? ids.idOf(subject!) : [],
  );
}

function isNodeRemoval({ change }: Effect): boolean {
  return CHANGES[change.what] === 'node' && change.value === 0;
}

function describeRemoved(log: DecisionLog, { change, height }: Effect): string {
  const { title } = log.steps[height - 1].decision.entry.proposal!;
  return escapeControls(`Decision ${height} (${title}) has already removed ${log.callNode(change.subject!)}`);
}
