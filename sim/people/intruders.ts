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
import { permit, signPattern, signProposal, signWord, type Notary, consentTo } from './signed-consent.ts';
import type { Plan, ProposedPlan } from '../../core/schema/agent-plan.ts';

/**
 * What people bring who want to read a pod to whose reading nobody has consented (R6.2-4): nothing; signatures of their own; or what an owner
 * has truly signed, for something else. A pod host that checks all but one thing lets one of them in.
 */

/** Long ago, by any clock. */
const LONG_US = 100_000_000;
/** That it is rejected at the first lock, and at the second, on the wire. */
const [NOT_UNDERSTOOD, REJECTED] = [2, 3];

type Forgery = (at: Scene) => Permission | null;

/** Somebody before a pod, with a proposal to read it, and one that is changed in something. */
interface Scene {
  readonly notary: Notary;
  readonly pod: OwnedPod;
  readonly reader: Peer;
  readonly wallUs: number;
  readonly terms: Proposed;
}

/** An owner has opened both locks, for a proposal that is not what happens. */
const forOther =
  (change: (scene: Scene) => Partial<Proposed>): Forgery =>
  (scene) => {
    const { notary, pod, wallUs, terms } = scene;
    const proposal = signProposal(notary, { ...terms, ...change(scene) });
    return permit(notary, pod.owner, pod.id, proposal, wallUs, pod.revokedTo);
  };

/** An owner has allowed something beforehand that does not fit, or left it to somebody who has said nothing. */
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
      understood: signWord(notary, FIRST_LOCK, id, proposal, by(scene), word),
      decided: signWord(notary, SECOND_LOCK, id, proposal, by(scene), word),
    } as Permission;
  };

function rejected({ notary, pod, wallUs }: Scene, permission: Permission): Permission {
  const said = { said: NOT_UNDERSTOOD, wallUs, version: pod.revokedTo + 1 };
  return {
    ...permission,
    understood: signWord(notary, FIRST_LOCK, pod.id, permission.proposal, pod.owner, said),
  } as Permission;
}

const FORGERIES: readonly Forgery[] = [
  () => null,
  forOther(({ notary, pod }) => ({ pods: [podIdOf(notary, pod.owner, pod.number + 1)] })),
  forOther(({ pod }) => ({ proposer: pod.owner })),
  forOther(() => ({ use: COMPUTE_USE, plan: 'a model' })),
  forOther(({ wallUs }) => ({ untilWallUs: wallUs - LONG_US })),
  forOther(() => ({ regions: ['nowhere'] })),
  // The intruder has signed for the owner, and has said itself what only the owner may say.
  ({ notary, pod, reader, wallUs, terms }) => {
    const forger = Object.create(notary, {
      mint: { value: (_: Peer, hash: string) => notary.mint(reader, hash) },
    }) as Notary;
    return permit(forger, pod.owner, pod.id, signProposal(notary, terms), wallUs, pod.revokedTo);
  },
  ({ notary, pod, reader, wallUs, terms }) =>
    permit(notary, reader, pod.id, signProposal(notary, terms), wallUs, pod.revokedTo),
  // One lock is open, and the other not.
  (scene) => ({ ...forOther(() => ({}))(scene)!, understood: null }),
  (scene) => ({ ...forOther(() => ({}))(scene)!, decided: null }),
  (scene) => {
    const { notary, pod, wallUs } = scene;
    const permission = forOther(() => ({}))(scene)!;
    const said = { said: REJECTED, wallUs, version: pod.revokedTo + 1 };
    const decided = signWord(notary, SECOND_LOCK, pod.id, permission.proposal, pod.owner, said);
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
  // What anybody may use by itself, and what is neither standing nor left to anybody.
  under(() => ({ proposer: null })),
  under(() => ({ authorisation: EXPLICIT })),
  // What is allowed beforehand with the intruder's own signatures, and a proposal that nobody has signed.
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
  // Allowed beforehand, or authorised, and at the first lock its owner has said no.
  (scene) => rejected(scene, under(() => ({}))(scene)!),
  (scene) => rejected(scene, forOther(() => ({}))(scene)!),
  // An emergency that is to last for as long as anything else.
  under(
    ({ reader }) => ({ authorisation: EMERGENCY, delegate: reader }),
    ({ reader }) => reader,
  ),
];

/** @param n the number of the request: one after the other they are all tried */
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

/**
 * What goes with an agent to which its owner has not consented: nothing, one lock only, or the consent to a smaller plan.
 * @param word of chance
 */
export function forgeConsent(notary: Notary, owner: Peer, plan: ProposedPlan, word: number): Plan['consent'] {
  const forgeries: (() => Plan['consent'])[] = [
    () => null,
    () => ({ ...consentTo(notary, owner, plan), understood: '' }),
    () => ({ ...consentTo(notary, owner, plan), authorised: '' }),
    () => consentTo(notary, owner, { ...plan, budgetUs: plan.budgetUs - 1 }),
  ];
  return forgeries[word % forgeries.length]();
}
