import { CONTROL, REPLICATION } from './message-classes.ts';
import { ANNOUNCE, type KindRow } from './message-types.ts';
import { levelBody, testimonyBody, testimonySumBody } from './standing-documents.ts';

/** Trust messages use operations 6 to 8 of ANNOUNCE. */
export const TESTIMONY = ANNOUNCE * 32 + 6;
export const LEVEL = ANNOUNCE * 32 + 7;
export const TESTIMONY_SUM = ANNOUNCE * 32 + 8;

/** Returns the protocol table rows for trust messages. */
export function standingRows(checkUs: number): readonly KindRow[] {
  return [
    [TESTIMONY, 'testimony', 'node → index → index', testimonyBody, CONTROL, 5 * checkUs, 'R8.1-3'],
    [LEVEL, 'level', 'index → node', levelBody, CONTROL, checkUs + 5, 'R8.1-3'],
    [TESTIMONY_SUM, 'testimony-sum', 'index → index', testimonySumBody, REPLICATION, checkUs + 30, 'R8.1-3'],
  ];
}
