import type { Peer } from '../../core/kernel/peers.ts';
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
} from '../../core/schema/consent-documents.ts';
import { podIdOf } from '../../core/schema/pod-documents.ts';
import { WALL_EPOCH_US } from '../base/clocks.ts';
import type { World } from '../world/world.ts';
import type { OwnedPod } from './owned-pod.ts';
import {
  permit,
  signPattern,
  signProposal,
  signConsentReply,
  type UniversalSigner,
  consentTo,
} from './signed-consent.ts';
import type { Plan, ProposedPlan } from '../../core/schema/agent-plan.ts';

/** Invalid permissions for reading a pod (R6.2-4). Each has one defect, so a pod host that omits any check accepts one of them. */

/** Longer than any clock skew. */
const LONG_US = 100_000_000;
/** Wire values of a rejection at the first and second lock. */
const [NOT_UNDERSTOOD, REJECTED] = [2, 3];

type Forgery = (at: Scene) => Permission | null;

/** The inputs of a forgery: the reader, the pod and a valid proposal to alter. */
interface Scene {
  readonly notary: UniversalSigner;
  readonly pod: OwnedPod;
  readonly reader: Peer;
  readonly wallUs: number;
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
  const said = { said: NOT_UNDERSTOOD, wallUs, version: pod.revokedTo + 1 };
  return {
    ...permission,
    understood: signConsentReply(notary, FIRST_LOCK, pod.id, permission.proposal, pod.owner, said),
  } as Permission;
}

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
  (scene) => {
    const { notary, pod, wallUs } = scene;
    const permission = forOther(() => ({}))(scene)!;
    const said = { said: REJECTED, wallUs, version: pod.revokedTo + 1 };
    const decided = signConsentReply(notary, SECOND_LOCK, pod.id, permission.proposal, pod.owner, said);
    return { ...permission, decided } as Permission;
  },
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
  return FORGERIES[n % FORGERIES.length]({ notary: identities, pod, reader, wallUs, terms });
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
