import { SECOND_US } from '../../core/kernel/time.ts';
import { copyEnvelope, Envelope } from '../../core/kernel/envelope.ts';
import { CROSS, type Cross } from '../../core/schema/kinds.ts';
import type { Malice, Scene } from './malice.ts';

/** So many of the first and of the last envelopes that it saw are kept, and so many are sent again each second. */
const KEPT = 32;
const AGAIN = 4;

/**
 * A bridge that says again what it has said, long ago or just now, and passes on to others what it has been told, as
 * if they had been told themselves. The first are true duplicates; the second bear a signature over another receiver.
 * The last request that it has brought abroad it brings once more, as if that had come in a circle.
 */
export class ReplayingBridge implements Malice {
  readonly tickUs = SECOND_US;
  private readonly early: Envelope[] = [];
  private readonly late: Envelope[] = [];
  private brought: Envelope | null = null;

  onOutgoing(envelope: Envelope): boolean {
    if (envelope.kind === CROSS) this.brought = copyEnvelope(envelope, new Envelope());
    this.keep(envelope);
    return true;
  }

  onIncoming(envelope: Envelope): boolean {
    this.keep(envelope);
    return true;
  }

  onTick(scene: Scene): void {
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

/** As a try that its own node does not wait for. */
function circled(envelope: Envelope): Envelope {
  const cross = envelope.body as Cross;
  return { ...envelope, attempt: 0, body: { ...cross, path: [...cross.path, ...cross.path] } };
}
