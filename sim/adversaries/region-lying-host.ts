import type { Envelope } from '../../core/kernel/envelope.ts';
import type { Kind } from '../../core/kernel/payload.ts';
import { POD_CHUNK, POD_COPY, POD_KEY_COPY, POD_WRITE } from '../../core/schema/kinds.ts';
import type { MaliciousBehaviour, AdversaryContext } from './behaviour.ts';

const GIVEN: readonly Kind[] = [POD_COPY, POD_CHUNK, POD_KEY_COPY, POD_WRITE];

/**
 * A pod host whose manifest has a false region from its first boot (see `manifestOf`). Its own core believes the
 * manifest, as all other nodes do, because nothing can prove a machine's location.
 */
export class RegionLyingHost implements MaliciousBehaviour {
  readonly tickUs = 0;

  onOutgoing(): boolean {
    return true;
  }

  onIncoming({ kind }: Envelope, scene: AdversaryContext): boolean {
    if (GIVEN.includes(kind)) scene.touch();
    return true;
  }

  onTick(): void {
    // The false manifest is the whole attack.
  }
}
