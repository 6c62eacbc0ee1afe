/** The note about an unsigned cluster record. It is not a problem, because many clusters never peer. */
import { clusterOf } from '../cluster/board-replica.ts';
import { RENEW_COMMAND } from '../cluster/deadlines.ts';
import { isRecordUnsigned } from '../cluster/unsigned-record.ts';
import type { LiveNode } from '../node/live-node.ts';
import type { Note } from './problem.ts';

export function listRecordNotes(live: LiveNode): Note[] {
  const replica = clusterOf(live);
  if (replica?.isMember !== true || !isRecordUnsigned(live, replica.board)) return [];
  return [
    {
      code: 'record-unsigned',
      message:
        'New partners refuse to peer with this cluster, because too few of its current operators have signed its record (the list of bridges). Partners that already have the record are not affected.',
      remedy: `Before you peer with another cluster, have the operators run: ${RENEW_COMMAND}`,
    },
  ];
}
