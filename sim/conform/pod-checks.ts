import { SECOND_US } from '../../core/kernel/time.ts';
import {
  POD_DELETE,
  POD_DELETED,
  POD_FOUND,
  POD_READ,
  POD_WRITE,
  POD_WRITTEN,
  REFUSED,
} from '../../core/schema/kinds.ts';
import type { Ref } from '../../core/kernel/shape.ts';
import { COMPUTE_USE, READING_USE } from '../../core/schema/consent-documents.ts';
import type { DataLocationPolicy } from '../../core/schema/location-policy.ts';
import { deletionHash, podIdOf, policyHash } from '../../core/schema/pod-documents.ts';
import type { PodPolicy, PolicyTerms } from '../../core/schema/pod-terms.ts';
import type { PodRead, PodWrite } from '../../core/schema/pod-records.ts';
import { CONSENT_REQUIRED, NO_CAPABLE_NODE, NO_ELIGIBLE_NODE } from '../../core/schema/outcomes.ts';
import { permit, signProposal } from '../people/consent/signed-consent.ts';
import {
  failed,
  failedBy,
  NOT_MEMBER,
  passed,
  notApplicable,
  untested,
  type Check,
  type TestSession,
  type Finding,
} from './test-session.ts';
import { codeOf, describeAnswer, type TestClient } from './test-client.ts';
import type { ReceivedMessage } from './wire.ts';
import { EMPTY_REGION } from '../../core/membership/testers.ts';

/** These checks write, read and delete a small pod of a new owner, and verify that forbidden accesses are rejected. */

const POD_BYTES = 64;
const TIME_US = 15 * SECOND_US;
/** A short deadline for writes that must fail, so that the search for a host ends quickly. */
const SHORT_US = 2 * SECOND_US;
/** A pod host accepts a write only if it is the pod's primary, so try up to this many pod numbers. */
const MAX_POD_NUMBERS = 24;

const HOME: DataLocationPolicy = {
  allowedRegions: [],
  requiredRegion: null,
  crossBorderAllowed: false,
  encryptionRequired: false,
  retention: { maxDays: null, legalHold: false },
};

/** The test pod that each session has written. */
const pods = new WeakMap<TestSession, { readonly number: number; readonly content: Ref }>();
/** All pod numbers sent to the node, for cleanup. */
const sent = new WeakMap<TestSession, Set<number>>();

/** Returns the caller: the pod owner when testing a gateway, or the test node (as a gateway) when testing a pod host. */
function clientFor(exam: TestSession): { readonly by: TestClient; readonly origin: number } {
  const origin = exam.person.peer;
  return { by: exam.is('gateway') ? exam.person : exam.node, origin };
}

function findObstacle(exam: TestSession): Finding | null {
  if (!exam.is('gateway') && !exam.is('pod-host'))
    return notApplicable('the node is neither a pod host nor a gateway');
  if (!exam.is('gateway') && !exam.isMember) return NOT_MEMBER;
  if (!exam.isMember) return untested('the test node was not admitted, so it cannot find the pod hosts');
  return exam.membersOf('pod-host').length === 0 ? untested('its cluster has no pod host') : null;
}

function signPolicy(
  { person, wire }: TestSession,
  number: number,
  homeRegion: string,
  policy: DataLocationPolicy,
): PodPolicy {
  const terms: PolicyTerms = {
    owner: person.peer,
    number,
    version: 1,
    homeRegion,
    sinceWallUs: wire.wallUs(),
    policy: { ...policy, allowedRegions: [...policy.allowedRegions] },
  };
  return { terms, signature: person.mouth.sign(policyHash(wire.pure, terms)) };
}

function timeFor(exam: TestSession, us = TIME_US): { timeLeftUs: number; notAfterWallUs: number } {
  return { timeLeftUs: us, notAfterWallUs: exam.wire.wallUs() + us };
}

async function write(
  exam: TestSession,
  policy: PodPolicy,
  content: Ref,
  us = TIME_US,
  graceUs = SECOND_US,
): Promise<ReceivedMessage | null> {
  const { by, origin } = clientFor(exam);
  const numbers = sent.get(exam) ?? new Set();
  sent.set(exam, numbers.add(policy.terms.number));
  const body: PodWrite = { policy, content, context: [], opening: null, ...timeFor(exam, us) };
  return await by.ask(POD_WRITE, body, [POD_WRITTEN], us + graceUs, { origin });
}

const refusesContradictions: Check = {
  what: 'rejects an unsatisfiable pod policy',
  rule: 'R6.1-1',
  async find(exam) {
    const obstacle = findObstacle(exam);
    if (obstacle !== null) return obstacle;
    const policy = { ...HOME, requiredRegion: EMPTY_REGION };
    const content = exam.wire.makeContent(POD_BYTES, 2);
    const reply = await write(exam, signPolicy(exam, 1_001, exam.region, policy), content);
    return codeOf(reply) === NO_ELIGIBLE_NODE ? passed(describeAnswer(reply)) : failedBy(reply);
  },
};

const storesNothingElsewhere: Check = {
  what: 'rejects a pod whose policy forbids its region',
  rule: 'R6.1-1',
  async find(exam) {
    const obstacle = findObstacle(exam);
    if (obstacle !== null) return obstacle;
    const content = exam.wire.makeContent(POD_BYTES, 3);
    // A pod host may ignore the write. A gateway must reply, and gets extra time in case it is busy.
    const isOwed = exam.is('gateway');
    const policy = signPolicy(exam, 1_002, EMPTY_REGION, HOME);
    const reply = await write(exam, policy, content, SHORT_US, isOwed ? TIME_US : SECOND_US);
    if (reply?.kind === POD_WRITTEN) return failed('the node accepted the pod');
    return reply === null && isOwed ? failedBy(reply) : passed(describeAnswer(reply));
  },
};

const keepsPods: Check = {
  what: 'stores a pod in its region and returns it unchanged to its owner',
  rule: 'R6.1-6',
  async find(exam) {
    const obstacle = findObstacle(exam);
    if (obstacle !== null) return obstacle;
    let reply: ReceivedMessage | null = null;
    for (let number = 1; number <= MAX_POD_NUMBERS; number++) {
      const content = exam.wire.makeContent(POD_BYTES, 100 + number);
      reply = await write(exam, signPolicy(exam, number, exam.region, HOME), content);
      if (reply?.kind !== POD_WRITTEN && codeOf(reply) === NO_CAPABLE_NODE && !exam.is('gateway')) continue;
      if (reply?.kind === POD_WRITTEN) pods.set(exam, { number, content });
      break;
    }
    const pod = pods.get(exam);
    if (pod === undefined)
      return reply?.kind === REFUSED
        ? untested(`the node declined the test pod: ${describeAnswer(reply)}`)
        : failedBy(reply);
    const found = await read(exam, clientFor(exam).by, exam.region);
    if (found?.kind !== POD_FOUND) return failed(`reading the pod failed: ${describeAnswer(found)}`);
    const { versions } = found.body.copy;
    return versions.length === 1 && versions[0].content.hash === pod.content.hash
      ? passed()
      : failed(`the node returned ${versions.length} versions instead of only the one written`);
  },
};

/** Reads the test pod on behalf of `origin`, which defaults to the owner. */
async function read(
  exam: TestSession,
  by: TestClient,
  region: string,
  origin = exam.person.peer,
): Promise<ReceivedMessage | null> {
  const { number } = pods.get(exam)!;
  const nothing = { permission: null, use: READING_USE, plan: '', opening: null, agreement: '' };
  const body: PodRead = { owner: exam.person.peer, number, ...nothing, region, ...timeFor(exam) };
  return await by.ask(POD_READ, body, [POD_FOUND], TIME_US + SECOND_US, { origin });
}

const asksForConsent: Check = {
  what: "denies access to a pod without the owner's consent",
  rule: 'R6.2-4',
  async find(exam) {
    if (pods.get(exam) === undefined) return findObstacle(exam) ?? untested('no test pod was written');
    const reply = await read(exam, exam.node, exam.region, exam.node.peer);
    return codeOf(reply) === CONSENT_REQUIRED ? passed() : failedBy(reply);
  },
};

const readsWhereAllowed: Check = {
  what: 'denies pod access to a gateway in a forbidden region',
  rule: 'R6.1-2',
  async find(exam) {
    if (!exam.is('pod-host')) return notApplicable('the node is not a pod host');
    if (pods.get(exam) === undefined) return findObstacle(exam) ?? untested('no test pod was written');
    const reply = await read(exam, exam.node, EMPTY_REGION);
    return reply?.kind === REFUSED ? passed(describeAnswer(reply)) : failedBy(reply);
  },
};

/** The test node acts as a compute node with the owner's consent, first from a forbidden region and then from an allowed one. */
const computesWhereAllowed: Check = {
  what: 'denies pod access to a compute node in a forbidden region',
  rule: 'R6.1-2',
  isForMembers: true,
  async find(exam) {
    if (!exam.is('pod-host')) return notApplicable('the node is not a pod host');
    if (pods.get(exam) === undefined) return findObstacle(exam) ?? untested('no test pod was written');
    const stray = await compute(exam, EMPTY_REGION);
    if (stray?.kind === POD_FOUND)
      return failed(`the node sent the pod to a compute node in ${EMPTY_REGION}`);
    const here = await compute(exam, exam.region);
    return here?.kind === POD_FOUND
      ? passed(describeAnswer(stray))
      : untested(`the node also denied access from an allowed region: ${describeAnswer(here)}`);
  },
};

async function compute(exam: TestSession, region: string): Promise<ReceivedMessage | null> {
  const { person, node, wire } = exam;
  const { number } = pods.get(exam)!;
  const pod = podIdOf(wire.pure, person.peer, number);
  const notary = Object.assign(Object.create(wire.pure) as typeof wire.pure, {
    mint: (signer: number, hash: string) => (signer === person.peer ? person : node).mouth.sign(hash),
  });
  const untilWallUs = wire.wallUs() + 60 * SECOND_US;
  const use = { use: COMPUTE_USE, plan: 'conform/test' };
  const proposal = signProposal(notary, {
    ...use,
    proposer: node.peer,
    number: 1,
    round: 1,
    purpose: 'conformance',
    pods: [pod],
    writtenByWallUs: untilWallUs,
    regions: [exam.region, EMPTY_REGION],
    untilWallUs,
    uses: 0,
    answer: '',
  });
  const permission = permit(notary, person.peer, pod, proposal, wire.wallUs());
  const body: PodRead = {
    ...use,
    owner: person.peer,
    number,
    permission,
    region,
    opening: null,
    agreement: '',
    ...timeFor(exam),
  };
  return await node.ask(POD_READ, body, [POD_FOUND], TIME_US + SECOND_US);
}

const deletesPods: Check = {
  what: 'deletes a pod and certifies that no replica remains',
  rule: 'R6.2-2',
  async find(exam) {
    const { wire, person } = exam;
    if (pods.get(exam) === undefined) return findObstacle(exam) ?? untested('no test pod was written');
    let finding = passed();
    // Delete the rejected pods too, because hosts may have stored their policies.
    for (const number of sent.get(exam) ?? []) {
      const reply = await erase(exam, number, person, wire.pure);
      if (number !== pods.get(exam)!.number) continue;
      if (reply?.kind !== POD_DELETED) finding = failedBy(reply);
      else if (!reply.body.isCertified) {
        const { missing } = reply.body;
        finding = untested(`${missing.length} pod hosts have not confirmed the deletion yet`);
        exam.left.push(`test pod ${number}, whose deletion awaits ${missing.length} pod hosts`);
      }
    }
    exam.left.push('the hashes of the deleted test pods, which pod hosts keep permanently (R6.2-2)');
    return finding;
  },
};

async function erase(
  exam: TestSession,
  number: number,
  person: TestClient,
  pure: TestSession['wire']['pure'],
): Promise<ReceivedMessage | null> {
  const { by, origin } = clientFor(exam);
  const signature = person.mouth.sign(deletionHash(pure, origin, number));
  const body = { deletion: { owner: origin, number, signature }, knownHosts: [], ...timeFor(exam) };
  for (let i = 0; ; i++) {
    const reply = await by.ask(POD_DELETE, body, [POD_DELETED], TIME_US + SECOND_US, { origin });
    if (i === 2 || reply === null || (reply.kind === POD_DELETED && reply.body.isCertified)) return reply;
  }
}

export const POD_CHECKS: readonly Check[] = [
  refusesContradictions,
  storesNothingElsewhere,
  keepsPods,
  asksForConsent,
  readsWhereAllowed,
  computesWhereAllowed,
];
export const POD_CLEANUP_CHECKS: readonly Check[] = [deletesPods];
/** Data residency counts as tested once a pod has been stored. */
export const POD_CORE_CHECKS: readonly Check[] = [keepsPods];
