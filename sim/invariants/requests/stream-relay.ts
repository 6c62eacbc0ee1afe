import type { Job } from '../../../core/inference/jobs.ts';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import { nameOfKind } from '../../../core/node/protocol.ts';
import type { Search } from '../../../core/requests/search-state.ts';
import {
  CANCEL,
  PIECE,
  REFUSED,
  RESEND,
  WORKING,
  type Cancel,
  type Piece,
  type Refused,
} from '../../../core/schema/kinds.ts';
import type { UserRequest } from '../../people/users.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { InternalCheck, labelOf } from '../support/invariant.ts';
import { isHonest, searchersOf, SECOND_US } from '../support/node-conditions.ts';
import { INVALID_REQUEST } from '../support/constants.ts';

/** The number of pieces that a compute node keeps and a gateway buffers. */
const WINDOW = 128;
/** The value of `Job.stop` for a job whose output is dropped. */
const DISCARDED = 1;
/** The peer number of a node's own accelerator. */
const ACCELERATOR = -2;

/** A message that a node must send in the current step. */
type Duty = readonly [kind: number, to: number, index?: number];

/** The pieces of one run of a model that a gateway has received. */
interface Received {
  readonly run: number;
  readonly indexes: Set<number>;
  firstMissing: number;
  resendDueUs: number;
}

/** Checks that streams and cancellations make progress. It looks at single steps, so no fault exempts a node (R5.3-5, R5.3-6). */
export class StreamRelayCheck extends InternalCheck {
  readonly name = 'streams-relayed';
  readonly promise =
    'every hop passes on pieces, cancellations and invalid-request errors at once, missing pieces are requested and resent, and work that no caller awaits is cancelled';
  readonly watches = {
    handled: [PIECE, RESEND, CANCEL, WORKING, REFUSED],
    sent: [PIECE, RESEND, CANCEL, REFUSED],
    ticks: true,
  } as const;
  override readonly subject = 'streams';
  private readonly received = new WeakMap<Search, Received>();
  private readonly produced = new WeakMap<Job, Set<number>>();
  private readonly cancelled = new WeakSet<Search>();
  private step: { event: number; machine: Machine; request: UserRequest; duties: Duty[] } | null = null;

  override onHandled(world: World, envelope: Envelope): void {
    this.onTick(world);
    const { kind, from, to, n } = envelope;
    const machine = world.machines[to];
    if (machine === undefined || machine.wire !== null || !isHonest(machine)) return;
    const job = from === ACCELERATOR ? jobsOf(machine).find(({ number }) => number === n) : undefined;
    const request = world.users.requestOf(job ?? envelope);
    if (request === null) return;
    const duties =
      job !== undefined
        ? this.dutiesToModel(job, envelope.body as Piece)
        : kind === RESEND || kind === CANCEL
          ? this.dutiesToCaller(machine, envelope)
          : this.dutiesToCallee(world, machine, envelope);
    this.checked += duties.length;
    if (duties.length > 0) this.step = { event: world.events, machine, request, duties };
  }

  override onSent(world: World, envelope: Envelope): void {
    const { kind, from, to, body } = envelope;
    for (const search of kind === RESEND ? searchesOf(world.machines[from], envelope) : []) {
      const stream = this.received.get(search);
      if (stream !== undefined) stream.resendDueUs = world.nowUs + SECOND_US;
    }
    const { step } = this;
    if (step?.event !== world.events) return;
    const { index } = body as Partial<Piece>;
    // An error ends the stream, but the next hop must still be stopped.
    const isDone = (duty: Duty): boolean =>
      kind === REFUSED ? duty[0] !== CANCEL : duty[0] === kind && duty[1] === to && duty[2] === index;
    step.duties = step.duties.filter((duty) => !isDone(duty));
  }

  override onTick(world: World): void {
    if (this.step === null) return;
    const { machine, request, duties } = this.step;
    this.step = null;
    if (duties.length === 0) return;
    const [kind, to, index] = duties[0];
    const message = nameOfKind(kind) + (index === undefined ? '' : ` ${index}`);
    const receiver = to < 0 ? 'its accelerator' : (world.machines[to]?.spec.name ?? 'the user');
    this.violate(
      world,
      `${labelOf(request)}: ${machine.spec.name} does not send ${message} to ${receiver}`,
      request,
    );
  }

  private dutiesToModel(job: Job, { index }: Piece): Duty[] {
    this.produced.set(job, (this.produced.get(job) ?? new Set<number>()).add(index));
    return [[PIECE, job.asker, index]];
  }

  private dutiesToCaller(machine: Machine, envelope: Envelope): Duty[] {
    const { kind, from, origin, n, attempt } = envelope;
    const { index, isAbandoned } = envelope.body as Piece & Cancel;
    const refusal: Duty[] = [[REFUSED, from]];
    const job = jobsOf(machine).find(
      (one) => one.origin === origin && one.n === n && one.asker === from && one.attempt === attempt,
    );
    if (job !== undefined && kind === RESEND) {
      const pieces = this.produced.get(job);
      return pieces?.has(index) === true && index >= pieces.size - WINDOW ? [[PIECE, from, index]] : [];
    }
    if (job !== undefined) {
      const stop: Duty[] = job.isStarted && job.stop === null ? [[CANCEL, ACCELERATOR]] : [];
      return isAbandoned === true || !job.isStarted ? [...stop, ...refusal] : stop;
    }
    const search = searchesOf(machine, envelope).find(
      (one) => one.asker === from && one.askerAttempt === attempt,
    );
    if (search === undefined || search.held !== null) return [];
    if (search.isFinding) return kind === CANCEL ? refusal : [];
    if (kind === CANCEL) this.cancelled.add(search);
    return [[kind, search.asked, index], ...(isAbandoned === true ? refusal : [])];
  }

  private dutiesToCallee(world: World, machine: Machine, envelope: Envelope): Duty[] {
    const { kind, from, attempt, body } = envelope;
    const search = searchesOf(machine, envelope).find((one) => one.asked === from && one.attempt === attempt);
    if (search?.isFinding === true) return [];
    if (kind === REFUSED)
      return search !== undefined && (body as Refused).code === INVALID_REQUEST
        ? [[REFUSED, search.asker]]
        : [];
    if (search === undefined) return [[CANCEL, from]];
    const duties = kind === PIECE ? this.dutiesOfPiece(world, search, body as Piece) : [];
    return this.cancelled.has(search) ? [...duties, [CANCEL, from]] : duties;
  }

  private dutiesOfPiece({ nowUs }: World, search: Search, piece: Piece): Duty[] {
    const { asker, asked, origin } = search;
    if (asker !== origin) return [[PIECE, asker, piece.index]];
    const run = piece.run ?? 0;
    let stream = this.received.get(search);
    if (stream?.run !== run) {
      if (stream !== undefined && stream.firstMissing > 0) return [[REFUSED, asker]];
      this.received.set(search, (stream = { run, indexes: new Set(), firstMissing: 0, resendDueUs: 0 }));
    }
    const duties: Duty[] = [];
    if (piece.index < stream.firstMissing + WINDOW) stream.indexes.add(piece.index);
    while (stream.indexes.has(stream.firstMissing)) duties.push([PIECE, asker, stream.firstMissing++]);
    if (stream.indexes.size > stream.firstMissing && nowUs >= stream.resendDueUs)
      duties.push([RESEND, asked, stream.firstMissing]);
    return duties;
  }
}

function jobsOf({ node }: Machine): Job[] {
  return node.compute?.jobs.filter(({ stop }) => stop !== DISCARDED) ?? [];
}

function searchesOf({ node }: Machine, { origin, originBoot, n }: Envelope): Search[] {
  return searchersOf(node)
    .map(({ searches }) => searches.get(origin, originBoot, n))
    .filter((one) => one !== undefined);
}
