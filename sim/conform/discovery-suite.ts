import { SECOND_US } from '../../core/kernel/time.ts';
import type { Application } from '../../core/membership/affiliation-bodies.ts';
import * as kinds from '../../core/schema/kinds.ts';
import { NOT_ADMITTED, NOT_READY } from '../../core/schema/outcomes.ts';
import { admissionHash } from '../../core/trust/admission.ts';
import type { Certificate } from '../../core/schema/admission-documents.ts';
import {
  failed,
  failedBy,
  NOT_MEMBER,
  passed,
  notApplicable,
  untested,
  type Check,
  type TestSession,
  type Suite,
} from './test-session.ts';
import { codeOf, describeAnswer, until } from './test-client.ts';
import type { ReceivedMessage } from './wire.ts';
import { signTester } from '../../core/trust/tester-certificate.ts';

/** Time limit for joining. It includes the node's call back to the applicant, which takes three seconds to time out. */
const JOIN_US = 15 * SECOND_US;
const ANSWER_US = 5 * SECOND_US;
/** The number of other compute nodes whose heartbeats the tester collects, to learn the cluster's models. */
const MAX_VISITED = 32;

const NOT_INVITED = untested(
  'the tester has no invitation; get one with `watershed cluster invite --tester`, or pass a key with --operator',
);

/** Returns true if the node treats the test node as unknown, by answering a probe with a membership query. */
async function isChallenged({ wire, node }: TestSession): Promise<boolean> {
  const before = node.challenges;
  for (let i = 0; i < 5; i++) {
    // Leave first, also at the start: an interrupted test may have joined with the same invitation.
    node.leave();
    await wire.pass(wire.receivedUs);
    node.say(kinds.PING, { items: [] });
    if (await until(wire, () => node.challenges > before, 3 * SECOND_US)) return true;
  }
  return false;
}

const asksStrangers: Check = {
  what: 'challenges an unknown peer that acts as a member',
  rule: 'R5.1-2',
  async find(exam) {
    return (await isChallenged(exam))
      ? passed(`the node belongs to cluster ${exam.node.cluster}`)
      : failed('the node sent no challenge');
  },
};

const listsClusters: Check = {
  what: 'lists the known clusters, including its own',
  rule: 'R5.1-5',
  isForMembers: true,
  async find(exam) {
    if (!exam.is('gateway') && !exam.is('bridge'))
      return notApplicable('the node is neither a gateway nor a bridge');
    const { person, node } = exam;
    for (let i = 0; i < 3; i++) {
      const reply = await person.ask(kinds.FIND_CLUSTERS, { from: 0 }, [kinds.CLUSTERS], ANSWER_US);
      if (reply === null || reply.kind !== kinds.CLUSTERS) continue;
      const { clusters } = reply.body;
      const own = clusters.find(({ isOwn }) => isOwn);
      if (own === undefined && clusters.length === 0)
        return untested('no bridge in its cluster lists any clusters');
      if (own === undefined || own.cluster !== node.cluster)
        return failed(`its own cluster is missing from the ${clusters.length} listed`);
      // The cluster's region is only a fallback, because a node may be in a subregion.
      node.region = exam.manifest?.region ?? own.region;
      return passed(
        `${clusters.length} listed, ${clusters.filter(({ isPeered }) => isPeered).length} peered`,
      );
    }
    return failed('no reply');
  },
};

const keepsStrangersOut: Check = {
  what: 'rejects directory lookups from non-members',
  rule: 'R5.1-2',
  async find({ node }) {
    const find = { model: 'conform/none', withBridges: true, minTrust: 1, allowedRegions: [] };
    const reply = await node.askReady(kinds.FIND, find, [kinds.FOUND], ANSWER_US);
    // A live node drops the lookup before its core sees it.
    if (reply === null) return passed('the node ignored the lookup');
    const isRefused = [NOT_ADMITTED, NOT_READY].some((code) => code === codeOf(reply));
    return isRefused ? passed(describeAnswer(reply)) : failedBy(reply);
  },
};

/** Returns a check that an application is refused. `spoil` changes one part of an otherwise valid application. */
function refusesApplication(what: string, spoil: (exam: TestSession) => Partial<Application>): Check {
  return {
    what,
    rule: 'R5.1-2',
    async find(exam) {
      if (exam.wire.invitation === null) return NOT_INVITED;
      const reply = await askToJoin(exam, exam.wire.invitation, spoil(exam));
      return codeOf(reply) === NOT_ADMITTED ? passed() : failedBy(reply);
    },
  };
}

const refusesUnsigned = refusesApplication(
  'rejects an application with an invalid signature',
  ({ person }) => ({
    signature: person.mouth.sign('something else'),
  }),
);

/** The applicant claims the address of the node under test, so the test makes that node contact no third party. */
const dialsBack = refusesApplication('rejects an unreachable applicant', ({ member }) => ({
  address: member?.address ?? '',
}));

const refusesForged: Check = {
  what: 'rejects a certificate that no operator has signed',
  rule: 'R9-2',
  async find(exam) {
    const { invitation } = exam.wire;
    if (invitation === null) return NOT_INVITED;
    const reply = await askToJoin(exam, { ...invitation, untilWallUs: invitation.untilWallUs - 1 });
    return codeOf(reply) === NOT_ADMITTED ? passed() : failedBy(reply);
  },
};

const awaitsOperators: Check = {
  what: 'refuses an applicant without a certificate, or issues an admission ticket',
  rule: 'R5.1-2',
  async find(exam) {
    const { node, wire } = exam;
    const reply = await askToJoin(exam, null);
    if (codeOf(reply) === NOT_ADMITTED) return passed(describeAnswer(reply));
    if (reply?.kind !== kinds.PENDING) return failedBy(reply);
    const pending = reply.body;
    if (pending.terms.subject !== node.peer) return failed('the ticket names a different node');
    if (pending.ticket !== admissionHash(wire.pure, pending.terms))
      return failed('the ticket is not the hash of its terms');
    return passed(`${pending.signed} of ${pending.needed} required signatures`);
  },
};

export const ADMISSION_CHECK: Check = {
  what: 'admits a tester that an operator has invited',
  rule: 'R9-2',
  async find(exam) {
    const { invitation } = exam.wire;
    if (invitation === null) return NOT_INVITED;
    const reply = await askToJoin(exam, invitation);
    if (reply?.kind !== kinds.JOINED) return failedBy(reply);
    exam.node.certificate = reply.body.certificate;
    return passed();
  },
};

const tellsMembers: Check = {
  what: 'sends the tester its member list, and does not count it as a member',
  rule: 'R9-2',
  async find(exam) {
    const { node, wire } = exam;
    if (node.certificate === null) return NOT_MEMBER;
    for (let i = 0; i < 3 && !exam.isMember; i++) {
      node.askMembers();
      exam.isMember = (await node.listen(({ kind }) => kind === kinds.MEMBERS, ANSWER_US)) !== null;
    }
    if (!exam.isMember) return failed('the node sent no member list');
    // A long list comes in several messages.
    await wire.pass(wire.receivedUs);
    if (node.members.has(node.peer)) return failed('the node lists the test node as a member');
    node.visit(exam.membersOf('compute').slice(0, MAX_VISITED));
    return passed(node.members.size === 1 ? '1 member' : `${node.members.size} members`);
  },
};

const letsLeave: Check = {
  what: 'forgets a tester that has left',
  rule: 'R9-2',
  isForMembers: true,
  async find(exam) {
    return (await isChallenged(exam)) ? passed() : failed('the node still treats the test node as admitted');
  },
};

export const DISCOVERY: Suite = {
  name: 'discover-and-join',
  requirement: 'Can discover and join its cluster',
  checks: [
    asksStrangers,
    keepsStrangersOut,
    refusesUnsigned,
    dialsBack,
    refusesForged,
    awaitsOperators,
    ADMISSION_CHECK,
    tellsMembers,
    listsClusters,
  ],
  core: { of: 'all', checks: [tellsMembers] },
  closing: [letsLeave],
};

function askToJoin(
  { node, wire }: TestSession,
  invitation: Certificate | null,
  changes: Partial<Application> = {},
): Promise<ReceivedMessage | null> {
  const certificate = invitation === null ? null : signTester(wire.pure, invitation, wire.person);
  const body = { application: { ...node.application(), ...changes }, certificate, seeds: [] };
  return node.ask(kinds.JOIN, body, [kinds.PENDING, kinds.JOINED], JOIN_US);
}
