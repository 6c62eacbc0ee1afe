import type { Peer, Pure } from '../../core/kernel/peers.ts';
import type { Envelope } from '../../core/kernel/envelope.ts';
import type { BodyFor, Kind } from '../../core/kernel/payload.ts';
import type { Ref } from '../../core/kernel/shape.ts';
import type { Certificate } from '../../core/schema/admission-documents.ts';

/** A copy of an envelope, which the tester may keep. */
export type ReceivedMessage = Envelope;

/** A protocol endpoint with its own key: the test node or the test user. */
export interface Endpoint {
  readonly peer: Peer;
  /** The endpoint's address, in the driver's format. */
  readonly address: string;
  sign(hash: string): string;
  /** Fills in the envelope's sender and receiver, and sends it. */
  send(to: Peer, envelope: Envelope): void;
  onHear: ((received: ReceivedMessage) => void) | null;
}

/** An operator of the cluster under test, whose key the tester may use. */
export interface Operator {
  readonly peer: Peer;
  /** Sends an order to the node under test and passes the replies to `hear`. */
  order<K extends Kind>(kind: K, body: BodyFor<K>, hear: (reply: ReceivedMessage) => void): void;
}

/** Connects the tester to a simulated or live node. The tester learns about the node only through the protocol. */
export interface Wire {
  readonly driver: 'simulated' | 'live';
  readonly pure: Pure;
  /** The node under test. */
  readonly target: Peer;
  readonly name: string;
  readonly node: Endpoint;
  readonly person: Endpoint;
  /** The test node's certificate with an operator's signature, or null if the tester was not invited. */
  readonly invitation: Certificate | null;
  /** Tells the driver the address of another member. */
  route?(peer: Peer, address: string): void;
  /** Empty if the tester has no operator keys. */
  readonly operators: readonly Operator[];
  /** A model publisher that the node under test trusts, or null if the tester has no such key. */
  readonly publisher: { readonly peer: Peer; sign(hash: string): string } | null;
  wallUs(): number;
  /** Polling interval while waiting for a reply. */
  readonly lookUs: number;
  /** Time after which a sent message is assumed to have arrived. */
  readonly receivedUs: number;
  /** Waits for a duration of real or simulated time. */
  pass(us: number): Promise<void>;
  /** Creates a blob of the given size that the tester can serve. */
  makeContent(sizeBytes: number, seed: number): Ref;
  /** Creates the chunks of a model that this driver's nodes can load. Each version has different chunks. */
  makeModel(version: number, sizeBytes: number, chunkBytes: number): Ref[];
  /** Fetches the node's Prometheus metrics. Null if the driver has none, or the tester may not read them. */
  readonly metrics: (() => Promise<string>) | null;
}
