import * as kinds from '../../../core/schema/kinds.ts';
import type { Payload } from '../../../core/kernel/payload.ts';
import type { UserRequest } from '../../people/users/user-request.ts';
import type { World } from '../../world/world.ts';
import { ALWAYS } from '../fault-model/limits.ts';
import { deleteKeysBelow, Guarantee, labelOf, type Sent } from '../support/invariant.ts';
import { RECEIPT } from '../economy/support/accounts.ts';
import { CANCELLED, NO_NODE_CODES, NOT_ACCEPTED } from '../support/constants.ts';

/** The part of a stream that one gateway has sent during its current boot. */
interface SentPieces {
  readonly startCount: number;
  pieces: number;
  sizeBytes: number;
  /** The hash of the whole answer that the pieces are part of. */
  readonly whole: string;
  /** The hash of the first piece. */
  readonly first: string;
  end: 'open' | 'answered' | 'refused';
}

/** Checks that the pieces of a streamed answer reach the user in order, each once (R5.3-5, R5.3-6). */
export class StreamOrderCheck extends Guarantee {
  readonly name = 'streams-whole';
  readonly holds = ALWAYS;
  readonly promise =
    'a user is sent the pieces of one answer in order, each once; a stream that has begun is not retried, is cut short only by an error or a cancellation, and is not billed after an error';
  readonly watches = {
    sent: [kinds.PIECE, kinds.ANSWER, kinds.REFUSED, RECEIPT, kinds.RUN, kinds.CROSS, kinds.INFER],
  };
  override readonly subject = 'streams';
  /** Keyed by request and gateway. */
  private readonly streams = new Map<number, SentPieces>();
  /** How often a model has started on each prompt. */
  private readonly runs = new Map<string, number>();

  override onSent(world: World, envelope: Sent<StreamOrderCheck>): void {
    const { kind, from, to, body } = envelope;
    if (kind === kinds.INFER) {
      const { hash } = body.prompt;
      this.runs.set(hash, (this.runs.get(hash) ?? 0) + 1);
      return;
    }
    const request = world.users.requestOf(envelope);
    const machine = world.machines[from];
    if (request === null || machine === undefined || machine.adversary !== null) return;
    const key = request.index * world.machines.length + from;
    let sent = this.streams.get(key);
    if (sent?.startCount !== machine.startCount) sent = undefined;
    if (sent === undefined && kind === kinds.PIECE && to === request.user) {
      const first = body.content.hash;
      sent = {
        startCount: machine.startCount,
        pieces: 0,
        sizeBytes: 0,
        whole: wholeOf(first),
        first,
        end: 'open',
      };
      this.streams.set(key, sent);
    }
    const error =
      to === request.user ? this.findError(sent, request, envelope) : this.findRetry(sent, envelope);
    if (error !== null) this.violate(world, `${labelOf(request)}: ${machine.spec.name} ${error}`, request);
  }

  private findRetry(sent: SentPieces | undefined, { kind, body }: Payload): string | null {
    // A gateway that is also a bridge may handle a late copy of its own earlier CROSS.
    const isOfGateway = kind === kinds.RUN || (kind === kinds.CROSS && body.path.length === 0);
    return isOfGateway && sent?.end === 'open' ? 'retries it after the first piece' : null;
  }

  private findError(
    sent: SentPieces | undefined,
    request: UserRequest,
    { kind, body }: Payload,
  ): string | null {
    if (kind === kinds.PIECE) return this.findPieceError(sent!, body);
    if (kind === RECEIPT) return sent?.end === 'refused' ? 'bills a stream that ended with an error' : null;
    if (kind === kinds.REFUSED) {
      const { code, detail = '' } = body;
      const isBroken = sent?.end === 'open' && !NOT_ACCEPTED.includes(code);
      if (isBroken) sent.end = 'refused';
      if (isBroken && NO_NODE_CODES.includes(code))
        return 'ends a stream with an error that denies that it began';
      if (code === CANCELLED && !request.isCancelled)
        return 'reports a cancellation that the user never sent';
      const isRerun = (this.runs.get(request.want.prompt.hash) ?? 0) > 1;
      return !isRerun && JSON.stringify(detail).includes('model-restarted')
        ? 'reports a restart of a model that ran once'
        : null;
    }
    if (kind !== kinds.ANSWER) return null;
    if (sent !== undefined || request.isCancelled) this.checked++;
    const { answer } = body;
    if (wholeOf(answer.hash) !== answer.hash && !request.isCancelled)
      return 'sends a partial answer that nobody cancelled';
    if (sent === undefined) return null;
    const isContinued =
      sent.end !== 'refused' && sent.whole === wholeOf(answer.hash) && sent.sizeBytes <= answer.sizeBytes;
    sent.end = 'answered';
    return isContinued ? null : 'sends an answer that does not continue its pieces';
  }

  private findPieceError(sent: SentPieces, { index, content }: kinds.Piece): string | null {
    this.checked++;
    const expected = sent.pieces++;
    sent.sizeBytes += content.sizeBytes;
    if (sent.end !== 'open') return 'sends a piece after the end of the stream';
    if (index !== expected) return `sends piece ${index} where ${expected} is due`;
    return content.hash === sent.first || wholeOf(content.hash) === sent.whole
      ? null
      : 'sends a piece of another answer';
  }

  override onReleased(requests: number, nodes: number): void {
    deleteKeysBelow(requests * nodes, this.streams);
    for (const hash of this.runs.keys()) if (!this.lineage.isMinted(hash)) this.runs.delete(hash);
  }
}

/** Returns the whole answer's hash, from which the simulated accelerator derives the hashes of pieces and partial answers. */
function wholeOf(hash: string): string {
  return hash.replace(/-(first-|piece).*/, '');
}
