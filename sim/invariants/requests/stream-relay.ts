import type { Job } from '../../../core/inference/jobs.ts';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import { expectBody } from '../../../core/kernel/payload.ts';
import { nameOfKind } from '../../../core/node/protocol.ts';
import type { Search } from '../../../core/requests/search-state.ts';
import { CANCEL, PIECE, REFUSED, RESEND, WORKING, type Piece } from '../../../core/schema/kinds.ts';
import type { UserRequest } from '../../people/users/user-request.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { ALWAYS } from '../fault-model/limits.ts';
import { InternalCheck, labelOf, type Handled, type Sent } from '../support/invariant.ts';
import { isHonest, searchersOf, SECOND_US } from '../support/node-conditions.ts';
import { callsIn, type CallId } from '../support/open-work.ts';
import { INVALID_REQUEST } from '../support/constants.ts';

/** The number of pieces that a compute node keeps and a gateway buffers. */
const WINDOW = 512;
/** The value of `Job.stop` for a job whose output is dropped. */
const DISCARDED = 1;
/** The peer number of a node's own accelerator. */
const ACCELERATOR = -2;

/** A message that a node must send in the current step. */
type Duty = readonly [kind: number, to: number, index?: number];

/** A set of piece indexes. It stores only those above the first gap, because most pieces arrive in order. */
class IndexSet {
  firstMissing = 0;
  private readonly above = new Set<number>();

  get size(): number {
    return this.firstMissing + this.above.size;
  }

  has(index: number): boolean {
    return index < this.firstMissing || this.above.has(index);
  }

  add(index: number): void {
    if (index > this.firstMissing) this.above.add(index);
    if (index !== this.firstMissing) return;
    do this.firstMissing++;
    while (this.above.size > 0 && this.above.delete(this.firstMissing));
  }
}

/** The pieces of one run of a model that a gateway has received. */
interface Received {
  readonly run: number;
  readonly indexes: IndexSet;
  resendDueUs: number;
}

/** Checks that streams and cancellations make progress. It looks at single steps, so no fault exempts a node (R5.3-5, R5.3-6). */
export class StreamRelayCheck extends InternalCheck {
  readonly name = 'streams-relayed';
  readonly holds = ALWAYS;
  readonly promise =
    'every hop passes on pieces, cancellations and invalid-request errors at once, missing pieces are requested and resent, and work that no caller awaits is cancelled';
  readonly watches = {
    handled: [PIECE, RESEND, CANCEL, WORKING, REFUSED],
    sent: [PIECE, RESEND, CANCEL, REFUSED],
    ticks: true,
  } as const;
  override readonly subject = 'streams';
  private readonly received = new WeakMap<Search, Received>();
  private readonly produced = new WeakMap<Job, IndexSet>();
  private readonly cancelled = new WeakSet<Search>();
  /** The open duties of the current step. A keep-alive may cause some for several requests. */
  private steps: { event: number; machine: Machine; request: UserRequest; duties: Duty[] }[] = [];

  override onHandled(world: World, envelope: Handled<StreamRelayCheck>): void {
    this.onTick(world);
    const { kind, from, to, n } = envelope;
    const machine = world.machines[to];
    if (machine === undefined || machine.wire !== null || !isHonest(machine)) return;
    const job =
      from === ACCELERATOR
        ? machine.node.compute?.jobs.find(({ number, stop }) => number === n && stop !== DISCARDED)
        : undefined;
    for (const call of callsIn(envelope)) {
      const request = world.users.requestOf(job ?? call);
      if (request === null) continue;
      const duties =
        job !== undefined
          ? this.dutiesToModel(world, machine, job, expectBody(envelope, PIECE))
          : kind === RESEND || kind === CANCEL
            ? this.dutiesToCaller(world, machine, envelope)
            : this.dutiesToCallee(world, machine, envelope, call);
      this.checked += duties.length;
      if (duties.length > 0) this.steps.push({ event: world.events, machine, request, duties });
    }
  }

  override onSent(world: World, envelope: Sent<StreamRelayCheck>): void {
    const { kind, from, to, body } = envelope;
    if (kind === RESEND)
      for (const search of searchesOf(world.machines[from], envelope)) {
        const stream = this.received.get(search);
        if (stream !== undefined) stream.resendDueUs = world.nowUs + SECOND_US;
      }
    // Messages to the accelerator carry the job's number instead of the request's id.
    const request = this.steps.length > 0 && to >= 0 ? world.users.requestOf(envelope) : undefined;
    const step = this.steps.find((one) => to < 0 || one.request === request);
    if (step?.event !== world.events) return;
    const index = 'index' in body ? body.index : undefined;
    // An error ends the stream, but the next hop must still be stopped.
    const isDone = (duty: Duty): boolean =>
      kind === REFUSED ? duty[0] !== CANCEL : duty[0] === kind && duty[1] === to && duty[2] === index;
    if (step.duties.every(isDone)) this.steps.splice(this.steps.indexOf(step), 1);
    else step.duties = step.duties.filter((duty) => !isDone(duty));
  }

  override onTick(world: World): void {
    if (this.steps.length === 0) return;
    const [{ machine, request, duties }] = this.steps;
    this.steps = [];
    const [kind, to, index] = duties[0];
    const message = nameOfKind(kind) + (index === undefined ? '' : ` ${index}`);
    const receiver = to < 0 ? 'its accelerator' : (world.machines[to]?.spec.name ?? 'the user');
    this.violate(
      world,
      `${labelOf(request)}: ${machine.spec.name} does not send ${message} to ${receiver}`,
      request,
    );
  }

  private dutiesToModel(world: World, machine: Machine, job: Job, { index }: Piece): Duty[] {
    let pieces = this.produced.get(job);
    if (pieces === undefined) this.produced.set(job, (pieces = new IndexSet()));
    pieces.add(index);
    return isWithheld(world, machine, job) ? [] : [[PIECE, job.asker, index]];
  }

  private dutiesToCaller(
    world: World,
    machine: Machine,
    envelope: Envelope<typeof CANCEL | typeof RESEND>,
  ): Duty[] {
    const { kind, from, origin, n, attempt, body } = envelope;
    const isAbandoned = kind === CANCEL && body.isAbandoned === true;
    const refusal: Duty[] = [[REFUSED, from]];
    const job = machine.node.compute?.jobs.find(
      (one) =>
        one.stop !== DISCARDED &&
        one.origin === origin &&
        one.n === n &&
        one.asker === from &&
        one.attempt === attempt,
    );
    if (job !== undefined && kind === RESEND) {
      const { index } = body;
      const pieces = isWithheld(world, machine, job) ? undefined : this.produced.get(job);
      return pieces?.has(index) === true && index >= pieces.size - WINDOW ? [[PIECE, from, index]] : [];
    }
    if (job !== undefined) {
      const stop: Duty[] = job.isStarted && job.stop === null ? [[CANCEL, ACCELERATOR]] : [];
      return isAbandoned || !job.isStarted ? [...stop, ...refusal] : stop;
    }
    const search = searchesOf(machine, envelope).find(
      (one) => one.asker === from && one.askerAttempt === attempt,
    );
    if (search === undefined || search.held !== null) return [];
    // An abandoned request returns to the bridge from which it was taken over.
    if (isAbandoned && search.formerCaller !== null) return [];
    // A request that waits for a lookup, or for a place in a peering, has no next hop.
    if (search.isFinding || search.attempt === 0) return kind === CANCEL ? refusal : [];
    if (kind === CANCEL) this.cancelled.add(search);
    if (kind === RESEND) return [[kind, search.asked, body.index]];
    return [[kind, search.asked], ...(isAbandoned ? refusal : [])];
  }

  private dutiesToCallee(world: World, machine: Machine, envelope: Envelope, call: CallId): Duty[] {
    const { kind, from, body } = envelope;
    const search = findCall(machine, from, call);
    const isSuspended = search !== undefined && search.attempt !== call.attempt;
    // A suspended attempt is resumed only by its output.
    if (isSuspended ? kind !== PIECE : search?.isFinding === true) return [];
    if (kind === REFUSED)
      return search !== undefined && body.code === INVALID_REQUEST ? [[REFUSED, search.asker]] : [];
    if (search === undefined) return [[CANCEL, from]];
    const duties = kind === PIECE ? this.dutiesOfPiece(world, search, from, body) : [];
    return this.cancelled.has(search) ? [...duties, [CANCEL, from]] : duties;
  }

  private dutiesOfPiece({ nowUs }: World, search: Search, source: number, piece: Piece): Duty[] {
    const { asker, origin } = search;
    if (asker !== origin) return [[PIECE, asker, piece.index]];
    const run = piece.run ?? 0;
    let stream = this.received.get(search);
    if (stream?.run !== run) {
      if (stream !== undefined && stream.indexes.firstMissing > 0) return [[REFUSED, asker]];
      this.received.set(search, (stream = { run, indexes: new IndexSet(), resendDueUs: 0 }));
    }
    const { indexes } = stream;
    const due = indexes.firstMissing;
    if (piece.index < due + WINDOW) indexes.add(piece.index);
    const duties: Duty[] = [];
    for (let index = due; index < indexes.firstMissing; index++) duties.push([PIECE, asker, index]);
    if (indexes.size > indexes.firstMissing && nowUs >= stream.resendDueUs)
      duties.push([RESEND, source, indexes.firstMissing]);
    return duties;
  }
}

/** Returns true for a stream that waits for a lease. `uses-stopped` checks its output. */
function isWithheld({ stepper }: World, machine: Machine, { withheldFrom, fetches }: Job): boolean {
  return (
    withheldFrom !== null ||
    fetches.some(({ freshUntilUs }) => stepper.clockOf(machine).monoUs >= freshUntilUs)
  );
}

/** Returns the search that awaits this reply, or has suspended its attempt. */
function findCall(
  { node }: Machine,
  from: number,
  { origin, originBoot, n, attempt }: CallId,
): Search | undefined {
  for (const { searches } of searchersOf(node)) {
    const search = searches.get(origin, originBoot, n);
    if (search?.asked === from && search.attempt === attempt) return search;
    if (search?.paused?.peer === from && search.paused.attempt === attempt) return search;
  }
  return undefined;
}

function searchesOf({ node }: Machine, { origin, originBoot, n }: Envelope): Search[] {
  return searchersOf(node)
    .map(({ searches }) => searches.get(origin, originBoot, n))
    .filter((one) => one !== undefined);
}
