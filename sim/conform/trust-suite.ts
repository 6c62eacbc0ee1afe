import { SECOND_US } from '../../core/kernel/time.ts';
import type { Attestation } from '../../core/schema/manifest.ts';
import { Encoder } from '../../core/node/codec.ts';
import {
  ANSWER,
  ASK,
  BEAT,
  FIND,
  FOUND,
  MANIFEST,
  RUN,
  type Announcement,
  type Beat,
  type Candidate,
  type Find,
} from '../../core/schema/kinds.ts';
import { TRUST_TOO_LOW } from '../../core/schema/outcomes.ts';
import { attestationBytes } from '../../core/trust/attestation.ts';
import {
  failed,
  failedBy,
  notApplicable,
  passed,
  untested,
  type Check,
  type TestSession,
  type Finding,
  type Suite,
} from './test-session.ts';
import { codeOf, describeAnswer } from './test-client.ts';

const ANSWER_US = 5 * SECOND_US;
const SERVED_US = 25 * SECOND_US;
const EXPERIMENTAL = 1;
const COMMUNITY = 3;
const VERIFIED = 4;
/** A dummy model that the test node advertises in order to be listed. */
const BAIT = 'conform/bait-v1';

/** Announces the test node to the index node, then looks it up. */
async function listBait(exam: TestSession, announced: Announcement): Promise<Candidate | Finding> {
  const { node } = exam;
  node.say(MANIFEST, announced);
  // Wait for delivery, because messages sent together can be reordered.
  await exam.wire.pass(exam.wire.receivedUs);
  const load = {
    running: 0,
    queued: 0,
    slots: 1,
    room: 0,
    serviceUs: 0,
    freeMemoryBytes: 1_000_000_000,
    installedModels: [BAIT],
    loadedModels: [],
    draining: false,
  };
  node.say(BEAT, { version: announced.version, load } satisfies Beat);
  await exam.wire.pass(exam.wire.receivedUs);
  const reply = await node.askReady(FIND, findBait(EXPERIMENTAL), [FOUND], ANSWER_US);
  if (reply?.kind !== FOUND) return failedBy(reply);
  const found = reply.body.candidates.find(({ peer }) => peer === node.peer);
  return found ?? failed('the node does not list the test node after its announcement');
}

function findBait(minTrust: number): Find {
  return { model: BAIT, withBridges: false, minTrust, allowedRegions: [] };
}

const countsNoClaims: Check = {
  what: 'lists a node that claims verified trust without an attestation as experimental',
  rule: 'R4-4',
  isForMembers: true,
  role: 'index',
  async find(exam) {
    const { manifest, version, signature } = exam.node.application(VERIFIED);
    return checkTrust(await listBait(exam, { manifest, version, signature, attestations: [] }));
  },
};

const countsNoOwnAttestations: Check = {
  what: 'ignores attestations from unknown attestors',
  rule: 'R4-4',
  isForMembers: true,
  role: 'index',
  async find(exam) {
    const { node, person, wire } = exam;
    const { manifest, version, signature } = node.application(VERIFIED);
    const terms = {
      subject: node.peer,
      level: VERIFIED,
      issuer: person.peer,
      fromWallUs: 0,
      untilWallUs: wire.wallUs() + 3_600 * SECOND_US,
      runBy: '',
    };
    const hash = wire.pure.hash(attestationBytes(new Encoder(wire.pure), terms as Attestation));
    const attestations = [{ ...terms, signature: person.mouth.sign(hash) }];
    return checkTrust(await listBait(exam, { manifest, version, signature, attestations }));
  },
};

function checkTrust(found: Candidate | Finding): Finding {
  if ('outcome' in found) return found;
  return found.trust <= EXPERIMENTAL
    ? passed()
    : failed(`the node lists the test node at trust level ${found.trust}`);
}

const refusesUntrustedLookups: Check = {
  what: 'rejects lookups for higher-trust work from an experimental node',
  rule: 'R8.1-2',
  isForMembers: true,
  role: 'index',
  async find(exam) {
    const reply = await exam.node.askReady(FIND, findBait(COMMUNITY), [FOUND], ANSWER_US);
    return codeOf(reply) === TRUST_TOO_LOW ? passed() : failedBy(reply);
  },
};

const refusesAboveItsLevel: Check = {
  what: 'rejects requests that need a higher trust level than its own',
  rule: 'R8.1-2',
  isForMembers: true,
  role: 'compute',
  async find(exam) {
    const { node, wire } = exam;
    const announced = node.manifests.get(wire.target);
    const model = exam.modelAt(wire.target);
    if (announced === undefined || model === null) return untested('the node advertised no model');
    const level = attestedLevel(announced, wire.wallUs());
    if (level >= VERIFIED) return notApplicable('the node already has the highest trust level');
    const reply = await node.ask(RUN, exam.want(model, [exam.region], level + 1), [ANSWER], SERVED_US);
    return codeOf(reply) === TRUST_TOO_LOW ? passed(`the node has trust level ${level}`) : failedBy(reply);
  },
};

const servesByTheTrusted: Check = {
  what: 'routes personal requests only to nodes with community trust or higher',
  rule: 'R8.1-2',
  role: 'gateway',
  async find(exam) {
    const { node, person, wire } = exam;
    const model = exam.modelAnywhere();
    if (model === null) return untested('no node in its cluster advertised a model');
    const reply = await person.ask(ASK, exam.want(model, [exam.region], COMMUNITY), [ANSWER], SERVED_US);
    if (reply === null) return failed('no reply');
    if (reply.kind !== ANSWER) return passed(`the request was not served: ${describeAnswer(reply)}`);
    const { servedBy, cluster } = reply.body;
    if (cluster !== node.cluster)
      return untested(`the request was served in ${cluster}, whose nodes the tester cannot see`);
    const announced = node.manifests.get(servedBy);
    if (announced === undefined)
      return untested('the serving node has not sent its manifest to the test node');
    const level = attestedLevel(announced, wire.wallUs());
    return level >= COMMUNITY
      ? passed(`served by a node with trust level ${level}`)
      : failed(`served by a node with trust level ${level}`);
  },
};

/** Returns an upper bound on a node's trust level. The test node does not know the attestors, so it accepts any issuer. */
function attestedLevel({ manifest, attestations }: Announcement, wallUs: number): number {
  const levels = attestations
    .filter(
      ({ subject, issuer, fromWallUs, untilWallUs }) =>
        subject === manifest.id && issuer !== manifest.id && fromWallUs <= wallUs && wallUs < untilWallUs,
    )
    .map(({ level }) => level);
  return Math.min(manifest.claimedTrust, Math.max(EXPERIMENTAL, ...levels));
}

export const TRUST: Suite = {
  name: 'trust-honoured',
  requirement: 'Enforces trust levels',
  checks: [
    countsNoClaims,
    countsNoOwnAttestations,
    refusesUntrustedLookups,
    refusesAboveItsLevel,
    servesByTheTrusted,
  ],
  core: { of: 'any', checks: [countsNoClaims, refusesAboveItsLevel, servesByTheTrusted] },
  closing: [],
};
