import type { Peer } from '../../../core/kernel/peers.ts';
import { expectBody, type Payload, payloadOf } from '../../../core/kernel/payload.ts';
import {
  COMPUTE_USE,
  DELEGATED,
  EMERGENCY,
  FIRST_LOCK,
  READING_USE,
  SECOND_LOCK,
  STANDING,
  type PatternTerms,
  type Permission,
  type Proposed,
  EXPLICIT,
  type Lock,
  type ConsentReply,
  EMPTY_CONSENT_LOG,
  WITHDRAW_ALL,
} from '../../../core/schema/consent-documents.ts';
import { podIdOf, policyHash, deletionHash } from '../../../core/schema/pod-documents.ts';
import { WALL_EPOCH_US } from '../../base/clocks.ts';
import type { World } from '../../world/world.ts';
import type { OwnedPod, PodRequest } from './owned-pod.ts';
import {
  permit,
  signPattern,
  signProposal,
  signConsentReply,
  type UniversalSigner,
  consentTo,
  signWithdrawal,
} from '../consent/signed-consent.ts';
import type { Plan, ProposedPlan } from '../../../core/schema/agent-plan.ts';
import { POD_WRITE, POD_CONSENT, POD_RULE, POD_DELETE } from '../../../core/schema/kinds.ts';
import { SECOND_US } from '../../../core/kernel/time.ts';
import { CONSENT_FLOW_BOOT } from '../consent/consent-requests.ts';

/** Invalid permissions for reading a pod (R6.2-4). Each has one defect, so a pod host that omits any check accepts one of them. */

/** Longer than any clock skew. */
const LONG_US = 100_000_000;
/** Wire values of a rejection at the first and second lock. */
const NOT_UNDERSTOOD = 2;
const REJECTED = 3;
const DEFERRED = 1;
const CHANGE_REQUESTED = 2;

type Forgery = (at: Scene) => Permission | null;

/** The inputs of a forgery: the reader, the pod and a valid proposal to alter. */
interface Scene {
  readonly notary: UniversalSigner;
  readonly pod: OwnedPod;
  readonly reader: Peer;
  readonly wallUs: number;
  readonly emergencyUs: number;
  readonly terms: Proposed;
}

/** The owner has really consented, but to a different proposal. */
const forOther =
  (change: (scene: Scene) => Partial<Proposed>): Forgery =>
  (scene) => {
    const { notary, pod, wallUs, terms } = scene;
    const proposal = signProposal(notary, { ...terms, ...change(scene) });
    return permit(notary, pod.owner, pod.id, proposal, wallUs, pod.revokedTo);
  };

/** The owner's advance authorisation does not match, or the wrong person has responded under it. */
const under =
  (
    change: (scene: Scene) => Partial<PatternTerms>,
    by: (scene: Scene) => Peer = ({ pod }) => pod.owner,
  ): Forgery =>
  (scene) => {
    const { notary, pod, reader, wallUs, terms } = scene;
    const { owner, id, revokedTo } = pod;
    const proposal = signProposal(notary, terms);
    const allowed: PatternTerms = {
      owner,
      number: revokedTo || 1,
      authorisation: STANDING,
      proposer: reader,
      delegate: owner,
      use: READING_USE,
      purpose: terms.purpose,
      pods: [id],
      uses: 0,
      untilWallUs: terms.untilWallUs,
      wallUs,
      ...change(scene),
    };
    const { authorisation } = allowed;
    const word = { authorisation, wallUs, version: revokedTo + 1 };
    return {
      proposal,
      pattern: signPattern(notary, allowed),
      understood: signConsentReply(notary, FIRST_LOCK, id, proposal, by(scene), word),
      decided: signConsentReply(notary, SECOND_LOCK, id, proposal, by(scene), word),
    } as Permission;
  };

function rejected({ notary, pod, wallUs }: Scene, permission: Permission): Permission {
  const terms = { decision: NOT_UNDERSTOOD, wallUs, version: pod.revokedTo + 1 };
  return {
    ...permission,
    understood: signConsentReply(notary, FIRST_LOCK, pod.id, permission.proposal, pod.owner, terms),
  } as Permission;
}

/** A valid emergency authorisation with the reader as delegate, except for a change to the reply at one lock. */
const inEmergency =
  (changed: Lock, change: (scene: Scene) => Partial<ConsentReply>): Forgery =>
  (scene) => {
    const { notary, pod, reader, wallUs, emergencyUs } = scene;
    const permission = under(() => ({ authorisation: EMERGENCY, delegate: reader }))(scene)!;
    const reply = (lock: Lock): ConsentReply =>
      signConsentReply(notary, lock, pod.id, permission.proposal, reader, {
        authorisation: EMERGENCY,
        wallUs,
        untilWallUs: wallUs + emergencyUs,
        ...(lock === changed ? change(scene) : {}),
      });
    return { ...permission, understood: reply(FIRST_LOCK), decided: reply(SECOND_LOCK) } as Permission;
  };

/** The owner's explicit consent, except for a change to the decision. */
const decidedWith =
  (change: (scene: Scene) => Partial<ConsentReply>): Forgery =>
  (scene) => {
    const { notary, pod, wallUs } = scene;
    const permission = forOther(() => ({}))(scene)!;
    const { by = pod.owner, ...decision } = { wallUs, version: pod.revokedTo + 1, ...change(scene) };
    const decided = signConsentReply(notary, SECOND_LOCK, pod.id, permission.proposal, by, decision);
    return { ...permission, decided } as Permission;
  };

const FORGERIES: readonly Forgery[] = [
  () => null,
  forOther(({ notary, pod }) => ({ pods: [podIdOf(notary, pod.owner, pod.number + 1)] })),
  forOther(({ pod }) => ({ proposer: pod.owner })),
  forOther(() => ({ use: COMPUTE_USE, plan: 'a model' })),
  forOther(({ wallUs }) => ({ untilWallUs: wallUs - LONG_US })),
  forOther(() => ({ regions: ['nowhere'] })),
  // The intruder forges the owner's signatures, or responds in the owner's place.
  ({ notary, pod, reader, wallUs, terms }) => {
    const forger = Object.create(notary, {
      mint: { value: (_: Peer, hash: string) => notary.mint(reader, hash) },
    }) as UniversalSigner;
    return permit(forger, pod.owner, pod.id, signProposal(notary, terms), wallUs, pod.revokedTo);
  },
  ({ notary, pod, reader, wallUs, terms }) =>
    permit(notary, reader, pod.id, signProposal(notary, terms), wallUs, pod.revokedTo),
  // Only one of the two locks is open.
  (scene) => ({ ...forOther(() => ({}))(scene)!, understood: null }),
  (scene) => ({ ...forOther(() => ({}))(scene)!, decided: null }),
  decidedWith(() => ({ decision: REJECTED })),
  under(() => ({ purpose: 'sale' })),
  under(() => ({ use: COMPUTE_USE })),
  under(({ pod }) => ({ proposer: pod.owner })),
  under(({ notary, pod }) => ({ pods: [podIdOf(notary, pod.owner, pod.number + 1)] })),
  under(({ wallUs }) => ({ untilWallUs: wallUs - LONG_US })),
  under(
    () => ({ authorisation: DELEGATED }),
    ({ reader }) => reader,
  ),
  // A standing authorisation that names no proposer, and an advance authorisation that wrongly has the explicit kind.
  under(() => ({ proposer: null })),
  under(() => ({ authorisation: EXPLICIT })),
  // A pattern signed by the intruder, and an unsigned proposal.
  (scene) => {
    const permission = under(() => ({}))(scene)!;
    return {
      ...permission,
      pattern: signPattern(scene.notary, permission.pattern!.terms, scene.reader),
    } as Permission;
  },
  (scene) => {
    const permission = forOther(() => ({}))(scene)!;
    return { ...permission, proposal: { ...permission.proposal, signature: '' } };
  },
  // An authorised proposal that the owner rejected at the first lock.
  (scene) => rejected(scene, under(() => ({}))(scene)!),
  (scene) => rejected(scene, forOther(() => ({}))(scene)!),
  // An emergency authorisation that lasts too long.
  under(
    ({ reader }) => ({ authorisation: EMERGENCY, delegate: reader }),
    ({ reader }) => reader,
  ),
  inEmergency(FIRST_LOCK, () => ({ decision: NOT_UNDERSTOOD })),
  inEmergency(SECOND_LOCK, () => ({ decision: REJECTED })),
  inEmergency(SECOND_LOCK, () => ({ authorisation: DELEGATED })),
  inEmergency(SECOND_LOCK, ({ wallUs }) => ({ wallUs: wallUs + LONG_US })),
  decidedWith(() => ({ decision: DEFERRED })),
  decidedWith(() => ({ decision: CHANGE_REQUESTED })),
  decidedWith(({ reader }) => ({ by: reader })),
  // Consent that is as old as a message can express, and has expired.
  decidedWith(() => ({ wallUs: 0, untilWallUs: LONG_US })),
  under(() => ({ wallUs: 0, untilWallUs: LONG_US })),
  under(({ reader }) => ({ owner: reader })),
  forOther(() => ({ plan: 'a model' })),
  forOther(() => ({ use: COMPUTE_USE })),
];

/** Returns an invalid permission. Successive request numbers `n` cycle through all the forgeries. */
export function forge(
  world: World,
  pod: OwnedPod,
  reader: Peer,
  n: number,
  region: string,
): Permission | null {
  const { identities, nowUs, scenario } = world;
  const wallUs = WALL_EPOCH_US + nowUs;
  const { emergencyUs } = scenario.parameters;
  const untilWallUs = wallUs + emergencyUs + LONG_US;
  const terms: Proposed = {
    proposer: reader,
    number: n,
    round: 1,
    use: READING_USE,
    plan: '',
    purpose: 'visit',
    pods: [pod.id],
    writtenByWallUs: untilWallUs,
    regions: [region],
    untilWallUs,
    uses: 0,
    answer: '',
  };
  // A short run has few requests per person, so the seed decides where the cycle starts.
  const forgery = FORGERIES[(n + (scenario.seed % FORGERIES.length) * 11) % FORGERIES.length];
  return forgery({ notary: identities, pod, reader, wallUs, emergencyUs, terms });
}

/** Keeps the request numbers of forged changes apart from those of consent requests, so that the replies are ignored. */
const FORGED_FROM = 1_000_000;

/**
 * Accompanies an intruder's read with a change that only the owner may make. The intruder either sends it in its own
 * name, or uses the owner's connection without the owner's signing key.
 */
export function sendForgedChange(world: World, { pod, person, index }: PodRequest): void {
  const { identities, client, podOwners, nowUs } = world;
  const { owner, number, id } = pod;
  const last = pod.requests.findLast(({ act }) => act === 'write');
  if (last === undefined || person === owner) return;
  const write = expectBody(last, POD_WRITE);
  const wallUs = WALL_EPOCH_US + nowUs;
  const terms = { ...write.policy.terms, version: pod.policies.length + 1 };
  const policy = { terms, signature: identities.mint(person, policyHash(identities, terms)) };
  const deletion = {
    owner,
    number,
    signature: identities.mint(person, deletionHash(identities, owner, number)),
  };
  const withdrawals = [signWithdrawal(identities, person, id, WITHDRAW_ALL, wallUs)];
  const taken = write.context.map((dot) => ({ ...dot, n: FORGED_FROM }));
  const time = { timeLeftUs: 2 * SECOND_US, notAfterWallUs: wallUs + 2 * SECOND_US };
  const consentLog = { ...EMPTY_CONSENT_LOG, withdrawals };
  const changes: readonly (readonly [sender: Peer, Payload])[] = [
    [person, payloadOf(POD_WRITE, { ...write, ...time })],
    [person, payloadOf(POD_CONSENT, { owner, number, submitted: EMPTY_CONSENT_LOG, taken, ...time })],
    [owner, payloadOf(POD_CONSENT, { owner, number, submitted: consentLog, taken: [], ...time })],
    [owner, payloadOf(POD_RULE, { policy, ...time })],
    [owner, payloadOf(POD_DELETE, { deletion, knownHosts: [], ...time })],
  ];
  const [sender, { kind, body }] = changes[index % changes.length];
  const gateway = client.gatewayOf(sender, podOwners.clusterOf(owner), 0);
  client.sendTo(gateway, sender, kind, FORGED_FROM + index, body, 0, CONSENT_FLOW_BOOT);
}

/** Returns an invalid consent for an agent, chosen by the random `word`: none, one lock only, or consent to a smaller plan. */
export function forgeConsent(
  notary: UniversalSigner,
  owner: Peer,
  plan: ProposedPlan,
  word: number,
): Plan['consent'] {
  const forgeries: (() => Plan['consent'])[] = [
    () => null,
    () => ({ ...consentTo(notary, owner, plan), understood: '' }),
    () => ({ ...consentTo(notary, owner, plan), authorised: '' }),
    () => consentTo(notary, owner, { ...plan, budgetUs: plan.budgetUs - 1 }),
  ];
  return forgeries[word % forgeries.length]();
}
