/** The parts that all HTTP calls to other nodes share. */
import type { IncomingMessage } from 'node:http';

/** Another node and its announced address. */
export interface Contact {
  readonly id: string;
  readonly address: string;
}

/** Reads a whole reply. Rejects as soon as it exceeds `maxBytes`, because the other node may be malicious. */
export async function readReply(response: IncomingMessage, maxBytes: number): Promise<Buffer> {
  const pieces: Buffer[] = [];
  let length = 0;
  for await (const piece of response as AsyncIterable<Buffer>) {
    if ((length += piece.length) > maxBytes) throw new Error('its answer is too large');
    pieces.push(piece);
  }
  return Buffer.concat(pieces);
}
