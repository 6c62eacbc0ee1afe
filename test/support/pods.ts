import type { Peer } from '../../core/kernel/peers.ts';
import type { Envelope } from '../../core/kernel/envelope.ts';
import * as kinds from '../../core/schema/kinds.ts';
import type { Ref } from '../../core/kernel/shape.ts';
import {
  EMPTY_CONSENT_LOG,
  type ConsentLog,
  READING_USE,
  STANDING,
  type PatternTerms,
  type Permission,
  type Proposal,
  type Proposed,
} from '../../core/schema/consent-documents.ts';
import { authorisationHash, understandingHash } from '../../core/consent/consent.ts';
import type { Consent } from '../../core/schema/authorisations.ts';
import type { DataLocationPolicy } from '../../core/schema/location-policy.ts';
import { deletionHash, gatewayKeyConsentHash, policyHash, podIdOf } from '../../core/schema/pod-documents.ts';
import type { PodDeletion, PodPolicy } from '../../core/schema/pod-terms.ts';
import type { Vector } from '../../core/schema/pod-version.ts';
import { permit, signProposal } from '../../sim/people/consent/signed-consent.ts';
import type { TestPeers } from './test-peers.ts';
import { envelopeOf, Rig, SECOND_US, type NodeSpec } from './rig.ts';
import { WALL_START_US } from './genesis.ts';

/** Returns a cluster with a gateway in France and one pod host for each entry of `regions`. */
export function podCluster(regions: readonly string[], changes: Partial<NodeSpec> = {}): NodeSpec[] {
  const front: NodeSpec = { name: 'front', cluster: 'europe', region: 'eu/fr', types: ['gateway', 'index'] };
  const hosts = regions.map((region, i): NodeSpec => ({
    name: `host-${i + 1}`,
    cluster: 'europe',
    region,
    types: ['pod-host'],
    ...changes,
  }));
  return [front, ...hosts];
}

export const AT_HOME: DataLocationPolicy = {
  allowedRegions: [],
  requiredRegion: null,
  crossBorderAllowed: false,
  encryptionRequired: false,
  retention: { maxDays: null, legalHold: false },
};

export function signPolicy(
  cast: TestPeers,
  owner: Peer,
  number: number,
  version: number,
  policy: Partial<DataLocationPolicy> = {},
  homeRegion = 'eu/fr',
): PodPolicy {
  const terms = {
    owner,
    number,
    version,
    homeRegion,
    policy: { ...AT_HOME, ...policy } as PodPolicy['terms']['policy'],
    sinceWallUs: WALL_START_US,
  };
  return { terms, signature: cast.sign(owner, policyHash(cast, terms)) };
}

export function signDeletion(cast: TestPeers, owner: Peer, number: number): PodDeletion {
  return { owner, number, signature: cast.sign(owner, deletionHash(cast, owner, number)) };
}

/** Returns a signed proposal to read the pods, with defaults for omitted terms. */
export function propose(
  cast: TestPeers,
  proposer: Peer,
  pods: readonly string[],
  changes: Partial<Proposed> = {},
): Proposal {
  return signProposal(cast, {
    proposer,
    number: 1,
    round: 1,
    use: READING_USE,
    plan: '',
    purpose: 'care',
    pods: [...pods],
    writtenByWallUs: WALL_START_US + 1e12,
    regions: ['eu'],
    untilWallUs: WALL_START_US + 1e12,
    uses: 0,
    answer: '',
    ...changes,
  });
}

/** Returns a permission for `reader` to read a pod, which passes both consent checks. */
export function signConsent(cast: TestPeers, owner: Peer, number: number, reader: Peer): Permission {
  const pod = podIdOf(cast, owner, number);
  return permit(cast, owner, pod, propose(cast, reader, [pod]), WALL_START_US);
}

/** Returns the owner's consent for a gateway to encrypt and decrypt a pod. */
export function signOpening(
  cast: TestPeers,
  owner: Peer,
  number: number,
  gateway: Peer,
  untilWallUs = WALL_START_US + 1e12,
): Consent {
  const proposal = gatewayKeyConsentHash(cast, podIdOf(cast, owner, number), gateway);
  const terms = { owner, proposal, authorisation: 0, untilWallUs };
  return {
    ...terms,
    understood: cast.sign(owner, understandingHash(cast, owner, proposal)),
    authorised: cast.sign(owner, authorisationHash(cast, terms)),
  };
}

/** Returns the unsigned terms of a standing consent, with defaults for omitted terms. */
export function patternOf(
  owner: Peer,
  proposer: Peer | null,
  pods: readonly string[],
  changes: Partial<PatternTerms> = {},
): PatternTerms {
  return {
    owner,
    number: 1,
    authorisation: STANDING,
    proposer,
    delegate: owner,
    use: READING_USE,
    purpose: 'care',
    pods: [...pods],
    untilWallUs: WALL_START_US + 1e12,
    uses: 0,
    wallUs: WALL_START_US,
    ...changes,
  };
}

/** Returns a permission that contains only the proposal and the fields of `more`. */
export function permissionWith(proposal: Proposal, more: Partial<Permission> = {}): Permission {
  return { proposal, pattern: null, understood: null, decided: null, ...more } as Permission;
}

export function contentOf(name: string, keyId = 0): Ref {
  return { hash: name, sizeBytes: 1_000, keyId };
}

/** A pod owner's client in a rig. It numbers its requests consecutively. */
export class PodOwner {
  readonly rig: Rig;
  readonly peer: Peer;
  gateway = 'front';
  private n = 100;

  constructor(rig: Rig, name = 'ann') {
    this.rig = rig;
    this.peer = rig.peer(name);
  }

  podId(number = 1): string {
    return podIdOf(this.rig.cast, this.peer, number);
  }

  /** Sends a request, advances time by `waitUs`, and returns the reply if there is one. */
  say(kind: number, body: object, waitUs = 1_000_000): Envelope | null {
    const n = this.send(kind, body);
    this.rig.pump();
    this.rig.advance(waitUs);
    return this.answerTo(n);
  }

  send(kind: number, body: object, timeLeftUs = 10 * SECOND_US): number {
    const { rig } = this;
    const n = this.n++;
    const time = { timeLeftUs, notAfterWallUs: rig.nowUs + rig.wallOffsetUs + timeLeftUs };
    const id = { origin: this.peer, n };
    rig.wire.push(envelopeOf(kind, this.peer, rig.peer(this.gateway), { ...time, ...body }, id));
    return n;
  }

  answerTo(n: number): Envelope | null {
    return this.rig.mail.find(({ to, n: of }) => to === this.peer && of === n) ?? null;
  }

  write(policy: PodPolicy, name: string, context: Vector = [], waitUs?: number): Envelope | null {
    const opening = this.opening(policy.terms.number);
    return this.say(kinds.POD_WRITE, { policy, content: contentOf(name), context, opening }, waitUs);
  }

  read(owner = this.peer, permission: Permission | null = null, number = 1): Envelope | null {
    return this.say(kinds.POD_READ, this.reading(owner, permission, number));
  }

  reading(owner: Peer, permission: Permission | null, number = 1): object {
    const opening = owner === this.peer ? this.opening(number) : null;
    const read = { owner, number, permission, use: READING_USE, plan: '' };
    return { ...read, region: '', opening, agreement: '' };
  }

  /** Returns the consent that lets this owner's gateway encrypt and decrypt the pod. */
  opening(number: number): Consent {
    return signOpening(this.rig.cast, this.peer, number, this.rig.peer(this.gateway));
  }

  /** Adds entries to a pod's consent log, or queries the log if `told` is empty. */
  consent(
    reported: Partial<ConsentLog> = {},
    owner = this.peer,
    more: object = {},
    waitUs?: number,
  ): Envelope | null {
    const body = { owner, number: 1, submitted: { ...EMPTY_CONSENT_LOG, ...reported }, taken: [], ...more };
    return this.say(kinds.POD_CONSENT, body, waitUs);
  }

  rule(policy: PodPolicy, waitUs?: number): Envelope | null {
    return this.say(kinds.POD_RULE, { policy }, waitUs);
  }

  deletion(number = 1): PodDeletion {
    return signDeletion(this.rig.cast, this.peer, number);
  }

  delete(number = 1, waitUs?: number): Envelope | null {
    return this.say(kinds.POD_DELETE, { deletion: this.deletion(number), knownHosts: [] }, waitUs);
  }
}

/** Returns the names of the hosts that have a replica of the pod on disk. */
export function holdersOf(rig: Rig, pod: string): string[] {
  return [...rig.stations.values()].filter(({ disk }) => disk.has(`pod/${pod}`)).map(({ name }) => name);
}
