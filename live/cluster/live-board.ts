/** Binds the core's board to the real clock and to real keys. */
import { Board, type BoardContext } from '../../core/board/board.ts';
import type { Signer } from '../../core/board/shapes.ts';
import type { Genesis } from '../../core/schema/admission-documents.ts';
import { signHash, type Identity, type LiveIds } from '../base/identity.ts';

/** The longest wait for a departure. The core's own time limits end it sooner. */
export const LEAVE_MS = 24 * 3_600_000;

export function wallUs(): number {
  return Date.now() * 1_000;
}

export type LiveBoard = Board<LiveIds>;

export function liveBoard(
  ids: LiveIds,
  authority: () => Genesis,
  running: Pick<BoardContext, 'seats' | 'lostTerms'> = {},
): LiveBoard {
  return new Board(ids, { authority, wallUs, ...running });
}

export function signerOf(key: Identity, ids: LiveIds): Signer {
  return { ids, peer: ids.peerOf(key.id), sign: (hash) => signHash(key, hash) };
}
