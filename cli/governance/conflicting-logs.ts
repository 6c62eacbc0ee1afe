/**
 * Shows a conflict between two nodes as a fork. A node suspends nothing for a recovery whose signers have left office
 * (R8.2-12), so it has only its own branch. Its operators can still choose between the two.
 */
import type { Decision, Entry } from '../../core/governance/documents/documents.ts';
import { nameOf } from '../../core/governance/documents/hashes.ts';
import { documentOf, documentsIn, openDocumentsOf } from '../../core/governance/log/archive.ts';
import { isContestable } from '../../core/governance/log/decisions.ts';
import { documentJson } from '../../core/governance/log/exported-log.ts';
import { DecisionLog } from '../../live/client/decision-log.ts';
import { listMembers } from '../../live/client/members.ts';
import type { TrustContext } from '../trust/session.ts';
import { readLogs } from './running-validators.ts';

/** Returns the node's log, or the fork between it and that of a node that contradicts it, if a settlement can still end it. */
export async function readFork(context: Omit<TrustContext, 'identity'>): Promise<DecisionLog> {
  const { at, url, log } = context;
  if (log.rivals.length > 0 || log.contradictedBy.length === 0) return log;
  const members = await listMembers([url], at.reader);
  for (const { answer, name } of await readLogs(context, members)) {
    const merged = mergeLogs(log, new DecisionLog(answer, log.ids, name), answer);
    if (merged !== null) return merged;
  }
  return log;
}

function mergeLogs(
  own: DecisionLog,
  other: DecisionLog,
  answer: Record<string, unknown>,
): DecisionLog | null {
  const { ids, wallUs } = own;
  if (own.archive === null || other.archive?.chain.id !== own.archive.chain.id) return null;
  const archives = [own.archive, other.archive];
  const { names } = own.archive.chain;
  const all = archives.flatMap((one) => [...one.decisions, ...openDocumentsOf(one, 'decision')]);
  const rival = [...other.archive.decisions, ...other.rivals.map(([, decision]) => decision)].find(
    ({ entry }) => entry.before === names[entry.height - 1] && isOther(own, entry),
  );
  if (rival === undefined) return null;
  const { height } = rival.entry;
  const held = own.archive.decisions[height - 1]!;
  if (!isContestable(held.entry, wallUs)) return null;
  const jsonOf = (decision: Decision): object => documentJson(documentOf({ decision }), ids);
  const resolutions = archives.flatMap((one) => openDocumentsOf(one, 'resolution'));
  const documents = [
    ...documentsIn(own.archive, 0, height + 1).map((one) => documentJson(one, ids)),
    jsonOf(rival),
    ...resolutions.map((resolution) => documentJson(documentOf({ resolution }), ids)),
  ];
  const suspended = all.filter(({ entry }) => entry.height > height).map(jsonOf);
  return new DecisionLog(
    { ...answer, node: own.node, documents, suspended, endorsements: [] },
    ids,
    own.node,
  );
}

/** Returns true if the log has another entry at this one's height. */
function isOther({ ids, archive }: DecisionLog, entry: Entry): boolean {
  const name = archive!.chain.names.at(entry.height);
  return name !== undefined && name !== nameOf(ids, 'entry', entry);
}
