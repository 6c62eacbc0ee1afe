import { SECOND_US } from '../../core/kernel/time.ts';
import { copyEnvelope, Envelope } from '../../core/kernel/envelope.ts';
import { CROSS } from '../../core/schema/kinds.ts';
import type { MaliciousBehaviour, AdversaryContext } from './behaviour.ts';

/** The bridge keeps its first and last `KEPT` envelopes, and replays `AGAIN` of them every second. */
const KEPT = 32;
const AGAIN = 4;

/**
 * A bridge that replays envelopes. Its own envelopes become true duplicates. Envelopes that it received go to other
 * nodes, where the signature does not match the receiver. It also resends its latest cross-cluster request as if that
 * request had travelled in a loop.
 */
export class ReplayingBridge implements MaliciousBehaviour {
  readonly tickUs = SECOND_US;
  private readonly early: Envelope[] = [];
  private readonly late: Envelope[] = [];
  private brought: Envelope<typeof CROSS> | null = null;

  onOutgoing(envelope: Envelope): boolean {
    if (envelope.kind === CROSS) this.brought = copyEnvelope(envelope, new Envelope());
    this.keep(envelope);
    return true;
  }

  onIncoming(envelope: Envelope): boolean {
    this.keep(envelope);
    return true;
  }

  onTick(scene: AdversaryContext): void {
    if (this.brought !== null) scene.send(circled(this.brought));
    this.brought = null;
    const seen = [...this.early, ...this.late];
    for (let i = 0; i < AGAIN && seen.length > 0; i++) {
      const envelope = seen[scene.draw(scene.second, i) % seen.length];
      const isOwn = envelope.from === scene.self;
      const other = scene.neighbours[scene.draw(scene.second, i, 1) % scene.neighbours.length];
      if (!isOwn && other === undefined) continue;
      scene.send({ ...envelope, to: isOwn ? envelope.to : other });
      scene.touch();
    }
  }

  private keep(envelope: Envelope): void {
    const copy = copyEnvelope(envelope, new Envelope());
    if (this.early.length < KEPT) {
      this.early.push(copy);
      return;
    }
    this.late.push(copy);
    if (this.late.length > KEPT) this.late.shift();
  }
}

/** Uses attempt 0, so that the bridge's own core ignores the reply. */
function circled(envelope: Envelope<typeof CROSS>): Envelope {
  const cross = envelope.body;
  return { ...envelope, attempt: 0, body: { ...cross, path: [...cross.path, ...cross.path] } };
}
