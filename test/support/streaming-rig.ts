import type { Envelope } from '../../core/kernel/envelope.ts';
import { ACCELERATOR } from '../../core/kernel/peers.ts';
import * as kinds from '../../core/schema/kinds.ts';
import { ERROR_CODES } from '../../core/schema/outcomes.ts';
import type { RequestSpec } from '../../core/schema/request-spec.ts';
import { envelopeOf, type Rig } from './rig.ts';
import { inEnglish } from './reasons.ts';

const refOf = (hash: string) => ({ hash, sizeBytes: 4, keyId: 0 });

/** One request of ann's on a rig. The test plays her client and the accelerator that runs the request. */
export class Call {
  readonly rig: Rig;
  readonly n: number;
  readonly gateway: string;
  readonly asked: Envelope;
  private nextIndex = 0;

  constructor(rig: Rig, changes: Partial<RequestSpec> = {}, n = 1, gateway = 'front') {
    this.rig = rig;
    this.n = n;
    this.gateway = gateway;
    rig.isInferring = false;
    this.asked = rig.ask('ann', gateway, n, { isStreamed: true, ...changes });
    rig.pump();
  }

  /** The latest INFER that any node has sent. */
  get job(): Envelope {
    return inferRequestsOf(this.rig).at(-1)!;
  }

  get server(): string {
    return this.rig.cast.nameOf(this.job.from);
  }

  /** Makes the accelerator send its next pieces, 100 ms apart by default. */
  emit(count = 1, gapUs = 100_000): void {
    for (let i = 0; i < count; i++) {
      emitPiece(this.rig, this.job, this.nextIndex++);
      this.rig.pump();
      this.rig.advance(gapUs);
    }
  }

  finish(changes: Partial<kinds.Inferred> = {}): void {
    finishJob(this.rig, this.job, changes);
    this.rig.pump();
  }

  cancel(from = 'ann', body: kinds.Cancel = {}): void {
    const { rig, n, gateway } = this;
    rig.wire.push(
      envelopeOf(kinds.CANCEL, rig.peer(from), rig.peer(gateway), body, { origin: rig.peer('ann'), n }),
    );
    rig.pump();
  }

  /** Repeats the ASK, and returns the outcomes that it gets at once. */
  askAgain(attempt: number, gateway = this.gateway): string[] {
    const { rig, asked, n } = this;
    const before = this.outcomes.length;
    rig.wire.push(envelopeOf(kinds.ASK, asked.from, rig.peer(gateway), asked.body, { n, attempt }));
    rig.pump();
    return this.outcomes.slice(before);
  }

  get pieces(): kinds.Piece[] {
    const own = this.rig.mail.filter(({ kind, n }) => kind === kinds.PIECE && n === this.n);
    return own.map(({ body }) => body as kinds.Piece);
  }

  get indexes(): number[] {
    return this.pieces.map(({ index }) => index);
  }

  /** `OK` or the error's name, for each outcome that ann was sent. */
  get outcomes(): string[] {
    const all = this.rig.outcomes('ann', this.n);
    return all.map(({ kind, body }) =>
      kind === kinds.ANSWER ? 'OK' : ERROR_CODES[(body as kinds.Refused).code],
    );
  }

  get answer(): kinds.Answer {
    return this.rig.outcomes('ann', this.n)[0].body as kinds.Answer;
  }

  get detail(): string {
    return inEnglish((this.rig.outcomes('ann', this.n)[0].body as kinds.Refused).detail);
  }
}

export function inferRequestsOf(rig: Rig): Envelope[] {
  return rig.sent.filter(({ kind }) => kind === kinds.INFER);
}

/** The CANCELs that nodes have sent to their accelerators. */
export function jobCancelsOf(rig: Rig): Envelope[] {
  return rig.sent.filter(({ kind, to }) => kind === kinds.CANCEL && to === ACCELERATOR);
}

/** Names the run of a job in the contents that it produces. */
export function runOf({ from, originBoot, n }: Envelope): string {
  return `${from}/${originBoot}/${n}`;
}

export function emitPiece(rig: Rig, job: Envelope, index: number): void {
  answerJob(rig, job, kinds.PIECE, { index, content: refOf(`${runOf(job)} ${index}`) });
}

export function finishJob(rig: Rig, job: Envelope, changes: Partial<kinds.Inferred> = {}): void {
  const { inferring } = rig.stations.get(job.from)!;
  if (inferring.includes(job)) inferring.splice(inferring.indexOf(job), 1);
  const done = {
    answer: refOf(runOf(job)),
    generatedTokens: 7,
    provider: 'rig',
    computedUs: 1_000,
    error: '',
  };
  answerJob(rig, job, kinds.INFERRED, { ...done, ...changes });
}

function answerJob(rig: Rig, { from, originBoot, n }: Envelope, kind: number, body: unknown): void {
  rig.wire.push(envelopeOf(kind, ACCELERATOR, from, body, { origin: from, originBoot, n }));
}
