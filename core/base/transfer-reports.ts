/** The reports with which both drivers tell a core that an envelope's blobs are moving; see core/node/transfers.ts. */
import { createEnvelope, type Envelope } from '../kernel/envelope.ts';
import { NETWORK } from '../kernel/peers.ts';
import { POD_CHUNK, TRANSFERRING } from '../schema/kinds.ts';

export const TRANSFER_REPORT_US = 500_000;
/** The limit for all blobs in a frame, which takes 0.1 s at 5 Mbit/s. Larger blobs are downloaded, with reports. */
export const FRAME_BLOB_BYTES = 64 * 1024;

/** Returns the report for the envelope's receiver, or else for its sender. */
export function reportTransfer(envelope: Envelope, isIncoming: boolean): Envelope {
  const { kind, from, to, origin, originBoot, n, attempt, body } = envelope;
  const header = { from: NETWORK, to: isIncoming ? to : from, origin, originBoot, n, attempt };
  const pod = kind === POD_CHUNK ? body.pod : '';
  return createEnvelope(header, TRANSFERRING, { kind, peer: isIncoming ? from : to, pod, isIncoming });
}
