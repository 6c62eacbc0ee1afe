import { expect } from 'chai';
import type { Kind } from '../../core/kernel/payload.ts';
import { decodeEnvelope, Encoder } from '../../core/node/codec.ts';
import { Envelope, Outbox } from '../../core/kernel/envelope.ts';
import * as kinds from '../../core/schema/kinds.ts';
import { STORE, typeOfKind } from '../../core/schema/kinds.ts';
import { nameOfKind } from '../../core/node/protocol.ts';
import { receive, wake } from '../../core/node/node.ts';
import { cloneNode, foldNode, READY, type Node } from '../../core/node/node-state.ts';
import { createPodClient } from '../../core/pods/client/state.ts';
import type { Now } from '../../core/kernel/time.ts';
import { NOT_ADMITTED } from '../../core/schema/outcomes.ts';
import { poolOf, startMixed } from '../support/random-steps.ts';
import { countRefusals, SECOND_US, type Rig } from '../support/rig.ts';
import { MalformedInputs } from './malformed-input-generators.ts';
import { makeSubjects, recordTraffic, type Subject } from './malformed-input-targets.ts';

/** Number of inputs after which the node is replaced by a fresh snapshot. */
const INPUTS_OF_A_ROUND = 400;
/** Maximum number of messages that one step may send, given the small tables of these nodes. */
const MAX_SENT = 64;

export interface MalformedInputReport {
  readonly inputs: number;
  /** Number of rejected inputs, by reason. */
  readonly refused: ReadonlyMap<string, number>;
  /** Number of delivered envelopes, by kind. */
  readonly receivedOfKind: ReadonlyMap<string, number>;
  /** Number of accepted envelopes, by node state. `counted` has the refused ones. */
  readonly taken: ReadonlyMap<string, number>;
  readonly counted: ReadonlyMap<string, number>;
  readonly meanUs: number;
}

/**
 * Feeds inputs to the decoder, and passes the decoded envelopes to `receive`. Throws if an input causes a crash, is
 * rejected without a reason, changes a node that refused it, or grows a table beyond its bound.
 */
export function fuzzMalformedInput(seed: number, inputs: number): MalformedInputReport {
  const schedule = new BorderSchedule(seed);
  const start = process.cpuUsage();
  for (let i = 0; i < inputs; i++) schedule.bring(i);
  const meanUs = process.cpuUsage(start).user / inputs;
  const { refused, receivedOfKind, taken, counted } = schedule;
  return { inputs, refused, receivedOfKind, taken, counted, meanUs };
}

class BorderSchedule {
  readonly refused = new Map<string, number>();
  readonly receivedOfKind = new Map<string, number>();
  readonly taken = new Map<string, number>();
  readonly counted = new Map<string, number>();
  private readonly rig: Rig = startMixed();
  private readonly inputs: MalformedInputs;
  private readonly subjects: readonly Subject[];
  private readonly known: number;
  private readonly out = new Outbox();
  private readonly envelope = new Envelope();
  private readonly echo = new Envelope();
  private readonly encoder: Encoder;
  private subject: Subject;
  private node: Node;
  private now: Now = { monoUs: 0, wallUs: 0 };
  /** The digest of the node's state without its counters, or null if the state may have changed. */
  private fold: string | null = null;

  constructor(seed: number) {
    const { cast } = this.rig;
    this.encoder = new Encoder(cast);
    this.subjects = makeSubjects(this.rig);
    this.known = cast.names.length;
    this.inputs = new MalformedInputs(seed, cast, poolOf(this.rig), recordTraffic());
    this.subject = this.subjects[0];
    this.node = this.subject.node;
  }

  bring(i: number): void {
    if (i % INPUTS_OF_A_ROUND === 0) this.startRound(i / INPUTS_OF_A_ROUND);
    const bytes = this.inputs.next();
    if (!this.decode(bytes)) return;
    const { node, now, envelope, out } = this;
    if (this.inputs.below(2) === 0) envelope.to = node.self;
    this.pass(this.inputs.below(50) === 0 ? SECOND_US : this.inputs.below(2_000));
    const before = countRefusals(node);
    this.fold ??= foldWithoutCounts(node);
    out.clear();
    receive(node, now, envelope, out);
    count(this.receivedOfKind, nameOfKind(envelope.kind));
    this.checkBounds();
    const counted = countRefusals(node) - before;
    const isCounted = counted > 0;
    const isBatch = envelope.kind === kinds.WORKING && Boolean(envelope.body.others);
    const isItemized = isBatch || ITEMIZED.has(envelope.kind);
    if (!isItemized) this.checkCount(counted);
    count(isCounted ? this.counted : this.taken, this.subject.state);
    // A refused message must not change the state, and neither may any message during startup. The exception is an
    // unknown sender, because the node records the membership query that it sends back.
    const isAllRefused = isCounted && !isItemized && !this.hasSent(kinds.FIND_MEMBERS);
    if (isAllRefused || node.phase !== READY)
      expect(foldWithoutCounts(node), `${nameOfKind(envelope.kind)} was refused`).to.equal(this.fold);
    else this.fold = null;
  }

  /** Checks that a refusal is counted at most once, and that forbidden messages are always counted. */
  private checkCount(counted: number): void {
    const { node, envelope, out } = this;
    const what = nameOfKind(envelope.kind);
    if (counted > 1) expect.fail(`${what} was counted ${counted} times`);
    const isOfDevice = typeOfKind(envelope.kind) === typeOfKind(STORE);
    if (isOfDevice && counted === 0) expect.fail(`the device message ${what} was accepted from a peer`);
    if (node.phase !== READY && counted === 0) expect.fail(`${what} was accepted during startup`);
    for (let i = 0; i < out.count; i++) {
      const { kind, to, body } = out.at(i);
      const isNo = kind === kinds.REFUSED && to === envelope.from;
      if (isNo && body.code === NOT_ADMITTED && counted === 0)
        expect.fail(`${what} was not admitted, and not counted`);
    }
  }

  private hasSent(kind: number): boolean {
    const { out } = this;
    for (let i = 0; i < out.count; i++) if (out.at(i).kind === kind) return true;
    return false;
  }

  private startRound(round: number): void {
    this.subject = this.subjects[round % this.subjects.length];
    this.node = cloneNode(this.subject.node);
    this.now = { ...this.subject.now };
    this.fold = null;
    this.rig.cast.forgetBeyond(this.known);
  }

  /** Returns true if the bytes decode to an envelope from a peer rather than a device. */
  private decode(bytes: Uint8Array): boolean {
    const { cast } = this.rig;
    const { envelope } = this;
    const met = cast.names.length;
    const refusal = decodeEnvelope(bytes, cast, envelope);
    if (refusal !== null) {
      expect(refusal).to.match(/^[a-z]+(-[a-z]+)*$/);
      expect(cast.names.length, 'rejected input allocates no peer number').to.equal(met);
      count(this.refused, refusal);
      return false;
    }
    const written = this.encoder.envelope(envelope);
    if (Buffer.compare(written, bytes) !== 0) {
      // Releases may word a reason differently, so the English before its code is the one part that is not canonical.
      expect(JSON.stringify(envelope.body), 'a message without a reason has one encoding').to.include(
        '"args":[',
      );
      const again = new Envelope();
      expect(decodeEnvelope(written, cast, again)).to.equal(null);
      expect(again.body).to.deep.equal(envelope.body);
    }
    if (envelope.from >= 0 && envelope.origin >= 0) return true;
    count(this.refused, 'sent by a remote device');
    return false;
  }

  private pass(us: number): void {
    const { node, now, out } = this;
    now.monoUs += us;
    now.wallUs += us;
    if (now.monoUs < node.wakeAtUs) return;
    out.clear();
    wake(node, now, out);
    expect(node.wakeAtUs, 'the next timer is in the future').to.be.greaterThan(now.monoUs);
    this.fold = null;
  }

  private checkBounds(): void {
    const { node, now, out } = this;
    if (!Number.isSafeInteger(node.wakeAtUs) || node.wakeAtUs < now.monoUs)
      expect.fail(`invalid timer ${node.wakeAtUs} at time ${now.monoUs}`);
    expect(out.count).to.be.at.most(MAX_SENT);
    for (let i = 0; i < out.count; i++) {
      const refusal = decodeEnvelope(this.encoder.envelope(out.at(i)), this.rig.cast, this.echo);
      if (refusal !== null)
        expect.fail(`the node sent a ${nameOfKind(out.at(i).kind)} that does not decode: ${refusal}`);
    }
    const { maxSearches, maxRemembered, maxDirectory } = node.config.parameters;
    for (const searcher of [node.gateway?.searcher, node.bridge?.outward, node.bridge?.inward]) {
      if ((searcher?.searches.size ?? 0) > maxSearches) expect.fail('searches exceed maxSearches');
      if ((searcher?.inFlight.size ?? 0) > maxSearches) expect.fail('in-flight requests exceed maxSearches');
    }
    if ((node.gateway?.remembered.size ?? 0) > maxRemembered)
      expect.fail('cached outcomes exceed maxRemembered');
    if ((node.index?.directory.size ?? 0) > maxDirectory) expect.fail('the directory exceeds maxDirectory');
    if ((node.compute?.jobs.length ?? 0) > node.config.slots + node.config.queueLimit)
      expect.fail('jobs exceed the slots and the queue limit');
  }
}

/** Fields that track a node's verification budget, which refused messages also use. */
const CHECKS = new Set(['checks', 'checksSinceUs']);
/** Message kinds whose items are accepted or refused individually. */
const ITEMIZED = new Set<Kind>([
  kinds.CLUSTER_NEWS,
  kinds.ROWS,
  kinds.FIND_MEMBERS,
  kinds.MEMBERS,
  kinds.PING,
  kinds.PING_REQ,
  kinds.ACK,
  kinds.NACK,
  kinds.GOSSIP,
]);

function foldWithoutCounts(node: Node): string {
  const { self, config, pure, ...state } = node;
  // The first pod request creates an empty client, even if it is refused.
  const podClient = state.podClient ?? createPodClient();
  const rest = withoutChecks({ ...state, podClient, refusals: [] }) as typeof state;
  return foldNode({ ...rest, self, config, pure }).hex();
}

function withoutChecks(state: object): object {
  const entries = Object.entries(state).map(([name, value]): [string, unknown] => {
    if (CHECKS.has(name)) return [name, typeof value === 'number' ? 0 : new Map()];
    return [name, isRecord(value) ? withoutChecks(value) : value];
  });
  return Object.fromEntries(entries);
}

/** Returns true for plain objects. Maps and arrays hold no verification counters. */
function isRecord(value: unknown): value is object {
  return value !== null && typeof value === 'object' && Object.getPrototypeOf(value) === Object.prototype;
}

function count(counts: Map<string, number>, key: string): void {
  counts.set(key, (counts.get(key) ?? 0) + 1);
}
