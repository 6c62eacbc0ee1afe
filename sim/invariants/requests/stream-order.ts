import type { Envelope } from '../../../core/kernel/envelope.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import type { UserRequest } from '../../people/users.ts';
import type { World } from '../../world/world.ts';
import { Guarantee, labelOf } from '../support/invariant.ts';
import { RECEIPT } from '../economy/support/accounts.ts';
import { CANCELLED, NOT_ACCEPTED } from '../support/constants.ts';

/** The part of a stream that one gateway has sent during its current boot. */
interface Sent {
  pieces: number;
  sizeBytes: number;
  /** The hash of the whole answer that the pieces are part of. */
  readonly whole: string;
  end: 'open' | 'answered' | 'refused';
}

/** Checks that the pieces of a streamed answer reach the user in order, each once (R5.3-5, R5.3-6). */
export class StreamOrderCheck extends Guarantee {
  readonly name = 'streams-whole';
  readonly promise =
    'a user is sent the pieces of one answer in order, each once; a stream that has begun is not retried, is cut short only by an error or a cancellation, and is not billed after an error';
  readonly watches = {
    sent: [kinds.PIECE, kinds.ANSWER, kinds.REFUSED, RECEIPT, kinds.RUN, kinds.CROSS, kinds.INFER],
  };
  override readonly subject = 'streams';
  private readonly streams = new Map<string, Sent>();
  /** How often a model has started on each prompt. */
  private readonly runs = new Map<string, number>();

  override onSent(world: World, envelope: Envelope): void {
    const { kind, from, to, body } = envelope;
    if (kind === kinds.INFER) {
      const { hash } = (body as kinds.Infer).prompt;
      this.runs.set(hash, (this.runs.get(hash) ?? 0) + 1);
      return;
    }
    const request = world.users.requestOf(envelope);
    const machine = world.machines[from];
    if (request === null || machine === undefined || machine.adversary !== null) return;
    const key = `${request.index} ${from} ${machine.lives}`;
    const fault =
      to === request.user ? this.findFault(key, request, kind, body) : this.findRetry(key, kind, body);
    if (fault !== null) this.violate(world, `${labelOf(request)}: ${machine.spec.name} ${fault}`, request);
  }

  private findRetry(key: string, kind: number, body: unknown): string | null {
    // A gateway that is also a bridge may handle a late copy of its own earlier CROSS.
    const isOfGateway =
      kind === kinds.RUN || (kind === kinds.CROSS && (body as kinds.Cross).path.length === 0);
    return isOfGateway && this.streams.get(key)?.end === 'open' ? 'retries it after the first piece' : null;
  }

  private findFault(key: string, request: UserRequest, kind: number, body: unknown): string | null {
    if (kind === kinds.PIECE) return this.findPieceFault(key, body as kinds.Piece);
    const sent = this.streams.get(key);
    if (kind === RECEIPT) return sent?.end === 'refused' ? 'bills a stream that ended with an error' : null;
    if (kind === kinds.REFUSED) {
      const { code, detail = '' } = body as kinds.Refused;
      if (sent?.end === 'open' && !NOT_ACCEPTED.includes(code)) sent.end = 'refused';
      if (code === CANCELLED && !request.isCancelled)
        return 'reports a cancellation that the user never sent';
      const isRerun = (this.runs.get(request.want.prompt.hash) ?? 0) > 1;
      return !isRerun && JSON.stringify(detail).includes('model-restarted')
        ? 'reports a restart of a model that ran once'
        : null;
    }
    if (sent !== undefined || request.isCancelled) this.checked++;
    const { answer } = body as kinds.Answer;
    if (wholeOf(answer.hash) !== answer.hash && !request.isCancelled)
      return 'sends a partial answer that nobody cancelled';
    if (sent === undefined) return null;
    const isContinued =
      sent.end !== 'refused' && sent.whole === wholeOf(answer.hash) && sent.sizeBytes <= answer.sizeBytes;
    sent.end = 'answered';
    return isContinued ? null : 'sends an answer that does not continue its pieces';
  }

  private findPieceFault(key: string, { index, content }: kinds.Piece): string | null {
    this.checked++;
    const sent = this.streams.get(key) ?? {
      pieces: 0,
      sizeBytes: 0,
      whole: wholeOf(content.hash),
      end: 'open',
    };
    this.streams.set(key, sent);
    const expected = sent.pieces++;
    sent.sizeBytes += content.sizeBytes;
    if (sent.end !== 'open') return 'sends a piece after the end of the stream';
    if (index !== expected) return `sends piece ${index} where ${expected} is due`;
    return wholeOf(content.hash) === sent.whole ? null : 'sends a piece of another answer';
  }

  override onReleased(requests: number): void {
    for (const key of this.streams.keys()) if (parseInt(key) < requests) this.streams.delete(key);
    for (const hash of this.runs.keys()) if (!this.lineage.isMinted(hash)) this.runs.delete(hash);
  }
}

/** Returns the whole answer's hash, from which the simulated accelerator derives the hashes of pieces and partial answers. */
function wholeOf(hash: string): string {
  return hash.replace(/-(first|from)-.*/, '');
}
