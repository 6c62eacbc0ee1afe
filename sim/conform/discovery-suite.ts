import { SECOND_US } from '../../core/kernel/time.ts';
import type { Application, Joined, Pending } from '../../core/membership/affiliation-bodies.ts';
import { ALIVE, LEFT } from '../../core/membership/member.ts';
import * as kinds from '../../core/schema/kinds.ts';
import { NOT_ADMITTED, NOT_READY } from '../../core/schema/outcomes.ts';
import { admissionHash } from '../../core/trust/admission.ts';
import type { AdmissionTerms, Certificate } from '../../core/schema/admission-documents.ts';
import {
  failed,
  NOT_MEMBER,
  passed,
  notApplicable,
  untested,
  type Check,
  type TestSession,
  type Finding,
  type Suite,
} from './test-session.ts';
import { codeOf, describeAnswer, until } from './test-client.ts';
import type { ReceivedMessage } from './wire.ts';

/** Time limit for joining. It includes the node's call back to the applicant, which takes three seconds to time out. */
const JOIN_US = 15 * SECOND_US;
const ANSWER_US = 5 * SECOND_US;

const pendings = new WeakMap<TestSession, Pending>();

const asksStrangers: Check = {
  what: 'challenges an unknown peer that acts as a member',
  rule: 'R5.1-2',
  async find({ wire, node }) {
    for (let i = 0; i < 5; i++) {
      node.say(kinds.PING, { items: [] });
      const heard = await node.listen(
        ({ kind, from }) => kind === kinds.FIND_MEMBERS && from === wire.target,
        3 * SECOND_US,
      );
      if (heard !== null) return passed(`the node belongs to cluster ${node.cluster}`);
    }
    return failed('the node sent no challenge');
  },
};

const listsClusters: Check = {
  what: 'lists the known clusters, including its own',
  rule: 'R5.1-5',
  async find(exam) {
    if (!exam.is('gateway') && !exam.is('bridge'))
      return notApplicable('the node is neither a gateway nor a bridge');
    const { person, node } = exam;
    for (let i = 0; i < 3; i++) {
      const heard = await person.ask(kinds.FIND_CLUSTERS, { from: 0 }, [kinds.CLUSTERS], ANSWER_US);
      if (heard === null || heard.kind !== kinds.CLUSTERS) continue;
      const { clusters } = heard.body as kinds.Clusters;
      const own = clusters.find(({ isOwn }) => isOwn);
      if (own === undefined && clusters.length === 0)
        return untested('no bridge in its cluster lists any clusters');
      if (own === undefined || own.cluster !== node.cluster)
        return failed(`its own cluster is missing from the ${clusters.length} listed`);
      node.region = own.region;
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
    const heard = await node.askReady(kinds.FIND, find, [kinds.FOUND], ANSWER_US);
    const isRefused = [NOT_ADMITTED, NOT_READY].some((code) => code === codeOf(heard));
    return isRefused ? passed(describeAnswer(heard)) : failed(describeAnswer(heard));
  },
};

const refusesUnsigned: Check = {
  what: 'rejects an application with an invalid signature',
  rule: 'R5.1-2',
  async find({ node, person }) {
    const application = { ...node.application(), signature: person.mouth.sign('something else') };
    const heard = await askToJoin(node, application);
    return codeOf(heard) === NOT_ADMITTED ? passed() : failed(describeAnswer(heard));
  },
};

const dialsBack: Check = {
  what: 'rejects an unreachable applicant',
  rule: 'R5.1-2',
  async find({ node }) {
    const application = { ...node.application(), address: 'nobody.invalid:9' };
    const heard = await askToJoin(node, application);
    return codeOf(heard) === NOT_ADMITTED ? passed() : failed(describeAnswer(heard));
  },
};

const givesTicket: Check = {
  what: 'issues an admission ticket to a reachable applicant',
  rule: 'R5.1-2',
  async find(exam) {
    const { node, wire } = exam;
    const application = node.application();
    const heard = await askToJoin(node, application);
    if (heard?.kind === kinds.JOINED) return takeCertificate(exam, (heard.body as Joined).certificate);
    if (heard?.kind !== kinds.PENDING) return failed(describeAnswer(heard));
    const pending = heard.body as Pending;
    if (pending.terms.subject !== node.peer) return failed('the ticket names a different node');
    if (pending.ticket !== admissionHash(wire.pure, pending.terms))
      return failed('the ticket is not the hash of its terms');
    pendings.set(exam, pending);
    return passed(`${pending.signed} of ${pending.needed} required signatures`);
  },
};

const admits: Check = {
  what: 'admits an applicant once enough operators have signed',
  rule: 'R5.1-2',
  async find(exam) {
    const { node, wire } = exam;
    const pending = pendings.get(exam);
    if (pending === undefined)
      return untested(
        node.certificate === null
          ? 'the node issued no ticket'
          : 'the node admitted the tester without a ticket',
      );
    if (wire.operators.length < pending.needed)
      return untested(
        `the tester has ${wire.operators.length} of ${pending.needed} required operator keys; add them with --operator`,
      );
    for (const operator of wire.operators)
      operator.order(
        kinds.APPROVE,
        { ticket: pending.ticket, signature: operator.sign(pending.ticket) },
        () => undefined,
      );
    const heard = await node.listen(({ kind }) => kind === kinds.JOINED, JOIN_US);
    return heard === null
      ? failed('the node sent no certificate')
      : takeCertificate(exam, (heard.body as Joined).certificate);
  },
};

/** Accepts a certificate if it names the test node and all its signatures are valid. */
function takeCertificate({ node, wire }: TestSession, certificate: Certificate): Finding {
  const { genesis, subject, fromWallUs, untilWallUs, signatures } = certificate;
  const terms: AdmissionTerms = { genesis, subject, fromWallUs, untilWallUs };
  const hash = admissionHash(wire.pure, terms);
  if (subject !== node.peer) return failed('the certificate names a different node');
  const good = signatures.filter(({ operator, signature }) => wire.pure.verify(operator, hash, signature));
  if (good.length === 0) return failed('the certificate has no valid operator signature');
  if (good.length < signatures.length) return failed('the certificate has an invalid signature');
  node.certificate = certificate;
  return passed(`the certificate has ${good.length === 1 ? 'a signature' : `${good.length} signatures`}`);
}

const tellsMembers: Check = {
  what: 'accepts a certified node and sends it the member list',
  rule: 'R5.2-2',
  async find(exam) {
    const { node, wire } = exam;
    if (node.certificate === null) return NOT_MEMBER;
    for (let i = 0; i < 3 && !exam.isMember; i++) {
      node.introduce();
      exam.isMember = await until(
        wire,
        () => node.members.has(node.peer) && node.members.get(wire.target)?.state === ALIVE,
        ANSWER_US,
      );
    }
    return exam.isMember
      ? passed(`${node.members.size} members, including the test node`)
      : failed('the node sent no member list that includes the test node');
  },
};

const letsLeave: Check = {
  what: 'records the departure of a member',
  rule: 'R5.1-3',
  isForMembers: true,
  async find(exam) {
    const { node, wire } = exam;
    node.leave();
    const isGone = (): boolean => node.members.get(node.peer)?.state === LEFT;
    for (let i = 0; i < 3 && !isGone(); i++) {
      node.introduce();
      await until(wire, isGone, ANSWER_US);
    }
    exam.left.push('a record that the test node left, which the cluster eventually forgets');
    return isGone() ? passed() : failed('the node still lists the test node as a member');
  },
};

export const DISCOVERY: Suite = {
  name: 'discover-and-join',
  requirement: 'Can discover and join its cluster',
  checks: [
    asksStrangers,
    listsClusters,
    keepsStrangersOut,
    refusesUnsigned,
    dialsBack,
    givesTicket,
    admits,
    tellsMembers,
  ],
  core: { of: 'all', checks: [tellsMembers] },
  closing: [letsLeave],
};

function askToJoin(node: TestSession['node'], application: Application): Promise<ReceivedMessage | null> {
  const body = { application, certificate: null, seeds: [] };
  return node.ask(kinds.JOIN, body, [kinds.PENDING, kinds.JOINED], JOIN_US);
}
