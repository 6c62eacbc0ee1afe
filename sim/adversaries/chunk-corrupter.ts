import type { Envelope } from '../../core/kernel/envelope.ts';
import { CHUNK } from '../../core/schema/kinds.ts';
import type { ChunkReply } from '../../core/schema/model-bodies.ts';
import type { MaliciousBehaviour, AdversaryContext } from './behaviour.ts';

/** A node that serves model chunks that do not match the hashes that the publisher signed. */
export class ChunkCorrupter implements MaliciousBehaviour {
  readonly tickUs = 0;

  onOutgoing(envelope: Envelope, scene: AdversaryContext): boolean {
    if (envelope.kind !== CHUNK || !scene.isInShare(scene.keyOf(envelope.to), envelope.n)) return true;
    const body = envelope.body;
    const chunk = { ...body.chunk, hash: `lie-${body.chunk.hash}` };
    envelope.body = { ...body, chunk } satisfies ChunkReply;
    scene.touch();
    return true;
  }

  onIncoming(): boolean {
    return true;
  }

  onTick(): void {
    // This adversary only reacts to messages.
  }
}
