/** Notes about the cluster record. They are not problems, because many clusters never peer. */
import { relationsOf } from '../../core/board/relations.ts';
import { isRemoved } from '../../core/trust/genesis.ts';
import { clusterOf } from '../cluster/board-replica.ts';
import { RENEW_COMMAND } from '../cluster/deadlines.ts';
import type { LiveBoard } from '../cluster/live-board.ts';
import { isRecordUnsigned } from '../cluster/unsigned-record.ts';
import type { LiveNode } from '../node/live-node.ts';
import { shellWord, type Note } from './problem.ts';

export function listRecordNotes(live: LiveNode): Note[] {
  const replica = clusterOf(live);
  if (replica?.isMember !== true) return [];
  return [...listUnsignedRecord(live, replica.board), ...listRemovedBridges(replica.board)];
}

function listUnsignedRecord(live: LiveNode, board: LiveBoard): Note[] {
  if (!isRecordUnsigned(live, board)) return [];
  return [
    {
      code: 'record-unsigned',
      message:
        'New partners refuse to peer with this cluster, because too few of its current operators have signed its record (the list of bridges). Partners that already have the record are not affected.',
      remedy: `Before you peer with another cluster, have the operators run: ${RENEW_COMMAND}`,
    },
  ];
}

function listRemovedBridges(board: LiveBoard): Note[] {
  const { authority, cards, record } = board;
  if (![...cards.values()].some(({ node, roles }) => roles.includes('bridge') && isRemoved(authority, node)))
    return [];
  const listed = record?.bridges ?? [];
  const remaining = listed.filter(({ peer }) => !isRemoved(authority, peer));
  const partners = relationsOf(board).flatMap(({ isPeered, name }) => (isPeered ? name : []));
  if (remaining.length === 0 && partners.length > 0)
    return [
      {
        code: 'bridge-removed',
        message: `${partners.join(', ')} may still accept a removed bridge, because this cluster has no other bridge to report the removal.`,
        remedy: `Admit a node with the role \`bridge\`. If the removed node's key may be stolen, ask each partner's operators to run now: watershed cluster peer ${shellWord(authority.cluster)} --end`,
      },
    ];
  if (remaining.length === listed.length) return [];
  return [
    {
      code: 'bridge-removed',
      message: 'The cluster record still lists a removed bridge, which can hold up settlement with partners.',
      remedy: `Have the operators run: ${RENEW_COMMAND}`,
    },
  ];
}
