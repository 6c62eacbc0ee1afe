/** Verifies the frames of connections without TLS, each of which carries a signature or an HMAC. */
import { readBareFrame, splitContents, type FrameReceiver } from '../base/frames.ts';
import { idOfPublicKey, type LiveIds } from '../base/identity.ts';
import type { Session } from './session.ts';

/** A frame whose sender has been verified. */
export interface AuthenticFrame {
  readonly from: string;
  readonly bytes: Uint8Array;
  readonly contents: readonly unknown[];
}

/** Returns the reason if the frame is refused. */
export function readSignedFrame(
  frame: unknown[],
  ids: LiveIds,
  hearer: FrameReceiver,
): AuthenticFrame | string {
  const [publicKey, n, bytes, signature, marks, run] = frame;
  const contents = splitContents(marks, run);
  if (
    typeof publicKey !== 'string' ||
    !isSequenceNumber(n) ||
    !(bytes instanceof Uint8Array) ||
    !(signature instanceof Uint8Array) ||
    contents === null
  )
    return 'malformed frame';
  if (!ids.verifyFrame(publicKey, hearer.placeOf(n), bytes, signature)) return 'bad signature';
  return hearer.admits(n) ? { from: idOfPublicKey(publicKey), bytes, contents } : 'said before';
}

/** Returns the reason if the frame is refused. */
export function readSessionFrame(
  frame: unknown[],
  session: Session | null,
  hearer: FrameReceiver,
): AuthenticFrame | string {
  const [n, encoded, mac, marks, run] = frame;
  if (
    !isSequenceNumber(n) ||
    typeof encoded !== 'string' ||
    typeof mac !== 'string' ||
    typeof run !== 'string'
  )
    return 'malformed frame';
  const read = readBareFrame([encoded, marks, run]);
  if (read === null) return 'malformed frame';
  if (!session?.verify(n, read.bytes, Buffer.from(mac, 'base64'))) return 'bad signature';
  return hearer.admits(n) ? { from: session.from, ...read } : 'said before';
}

function isSequenceNumber(n: unknown): n is number {
  return Number.isSafeInteger(n) && (n as number) > 0;
}
