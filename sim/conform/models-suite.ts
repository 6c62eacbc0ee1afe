import { SECOND_US } from '../../core/kernel/time.ts';
import {
  CHUNK,
  CHUNK_WANTED,
  FIND_HOLDERS,
  HOLDER,
  MODEL,
  MODEL_NEWS,
  MODEL_PAGE,
  MODEL_ROUND,
  MODEL_STATE,
  PAGE_WANTED,
} from '../../core/schema/kinds.ts';
import type { Channel, ModelEntry, Withdrawal } from '../../core/schema/model-documents.ts';
import { hashOfPage, idOfEntry } from '../../core/models/hashes.ts';
import {
  ORDER_CHECK,
  ORDER_PULL,
  ORDER_REMOVE,
  ORDER_UPDATE,
  type FindHolders,
  type ModelNews,
} from '../../core/schema/model-bodies.ts';
import { NO_CAPABLE_NODE, NOT_ADMITTED, UNKNOWN_MODEL } from '../../core/schema/outcomes.ts';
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
  type Suite,
} from './test-session.ts';
import { codeOf, describeAnswer, until } from './test-client.ts';
import { pointChannelTo, publish, withdraw, type TestVersion } from './test-model.ts';
import type { ReceivedMessage } from './wire.ts';
import { TEST_MODEL } from '../../core/membership/testers.ts';

const ANSWER_US = 2 * SECOND_US;
const PULL_US = 60 * SECOND_US;
/** Time limit for a model update, including the trial period of the new version. */
const UPDATE_US = 180 * SECOND_US;
/** Time limit for a rollback (R7.2-1). */
const ROLLBACK_US = 30 * SECOND_US;

interface Progress {
  first: TestVersion;
  second: TestVersion | null;
  /** The version that the node last reported as installed. */
  announced: TestVersion | null;
}
const progressByExam = new WeakMap<TestSession, Progress>();

const obeysItsOperator: Check = {
  what: 'accepts model orders only from its operators',
  rule: 'R7.2-1',
  isForMembers: true,
  async find({ node }) {
    const reply = await node.ask(MODEL, { order: ORDER_CHECK, model: TEST_MODEL }, [MODEL_STATE], ANSWER_US);
    if (reply === null) return untested('the node does not manage published models');
    return codeOf(reply) === NOT_ADMITTED ? passed() : failedBy(reply);
  },
};

const NO_PUBLISHER =
  'the tester has no trusted publisher key; pass its folder with --publisher (every operator is also a publisher)';

function findObstacle(exam: TestSession): Finding | null {
  if (!exam.isMember) return NOT_MEMBER;
  if (!exam.is('compute')) return notApplicable('the node is not a compute node');
  if (exam.wire.operators.length === 0)
    return untested('the tester has no operator key; pass its folder with --operator');
  return exam.wire.publisher === null ? untested(NO_PUBLISHER) : null;
}

const pulls: Check = {
  what: 'pulls a model on request',
  rule: 'R7.2-1',
  async find(exam) {
    const obstacle = findObstacle(exam);
    if (obstacle !== null) return obstacle;
    const { wire, node, region } = exam;
    const first = publish(wire, 1, region);
    node.versions.set(first.id, first);
    await release(exam, first, '');
    const state = await order(exam, ORDER_PULL, PULL_US);
    if (codeOf(state) === UNKNOWN_MODEL)
      return untested('the node ignored the test model; check that it trusts this publisher');
    exam.left.push(`the signed entries for ${TEST_MODEL} in the cluster's model registry`);
    // The node's own models may fill its memory budget (R7.2-3).
    if (codeOf(state) === NO_CAPABLE_NODE)
      return untested(`the node declined the test model: ${describeAnswer(state)}`);
    progressByExam.set(exam, { first, second: null, announced: null });
    return checkState(exam, state, first);
  },
};

const updates: Check = {
  what: "updates a model to the publisher's latest version",
  rule: 'R7.2-1',
  async find(exam) {
    const course = progressByExam.get(exam);
    if (course === undefined) return findObstacle(exam) ?? untested('the test model was not pulled');
    const { wire, node, region } = exam;
    const second = publish(wire, 2, region);
    node.versions.set(second.id, second);
    course.second = second;
    await release(exam, second, course.first.id);
    return checkState(exam, await order(exam, ORDER_UPDATE, UPDATE_US), second);
  },
};

const rollsBack: Check = {
  what: 'rolls back within 30 s when a version is withdrawn',
  rule: 'R7.2-1',
  async find(exam) {
    const course = progressByExam.get(exam);
    if (course === undefined || course.second === null)
      return findObstacle(exam) ?? untested('the test model was not updated');
    const { wire } = exam;
    const beganUs = wire.wallUs();
    sendNews(exam, { withdrawals: [withdraw(wire, course.second)] });
    let last: ReceivedMessage | null = null;
    for (;;) {
      last = await order(exam, ORDER_CHECK, ANSWER_US);
      const installed = last?.kind === MODEL_STATE ? last.body.installed : null;
      if (installed?.id === course.first.id)
        return passed(`in ${((wire.wallUs() - beganUs) / SECOND_US).toFixed(1)} s`);
      if (wire.wallUs() >= beganUs + ROLLBACK_US)
        return { ...failedBy(last), detail: `after 30 s the node has ${describeVersion(last)}` };
      await wire.pass(SECOND_US);
    }
  },
};

const servesSignedChunks: Check = {
  what: 'serves only the chunks that the publisher signed',
  rule: 'R7.2-1',
  isForMembers: true,
  role: 'compute',
  async find(exam) {
    const { node, wire } = exam;
    const announced = progressByExam.get(exam)?.announced ?? null;
    const entry = announced?.entry ?? (await findHeldEntry(exam));
    if (entry === null) return untested('the node has no published model');
    if (announced !== null && !(await holds(exam, announced.id)))
      return exam.mayDo('seed-model')
        ? failed(`the node reports version ${announced.version} to its operator but not to its peers`)
        : untested('the node has no attestation that allows it to serve models (R8.1-2)');
    const id = idOf(exam, entry);
    const page = await node.ask(PAGE_WANTED, { id, page: 0 }, [MODEL_PAGE, HOLDER], ANSWER_US);
    if (page?.kind !== MODEL_PAGE)
      return failed('the node claims to have the model but serves no chunk list');
    const { hashes } = page.body.hashes;
    if (hashOfPage(wire.pure, { hashes }) !== entry.pages[0])
      return failed('the chunk list does not match the signed entry');
    const chunk = await node.ask(CHUNK_WANTED, { id, page: 0, place: 0 }, [CHUNK, HOLDER], PULL_US);
    if (chunk?.kind !== CHUNK) return failed('the node claims to have the model but serves no chunk');
    const { hash } = chunk.body.chunk;
    return hash === hashes[0]
      ? passed(`${entry.name}, version ${entry.version}`)
      : failed('the chunk does not match the signed entry');
  },
};

/** Returns a model version that the node claims to store completely, or null. */
async function findHeldEntry(exam: TestSession): Promise<ModelEntry | null> {
  const reply = await exam.node.ask(MODEL_ROUND, { sum: '' }, [MODEL_NEWS], ANSWER_US);
  if (reply?.kind !== MODEL_NEWS) return null;
  for (const entry of reply.body.entries) if (await holds(exam, idOf(exam, entry))) return entry;
  return null;
}

/** Returns true if the node claims to store this model version completely. */
async function holds({ node }: TestSession, id: string): Promise<boolean> {
  const question: FindHolders = { id, isToKeep: false, isToPass: false };
  const holder = await node.ask(FIND_HOLDERS, question, [HOLDER], ANSWER_US);
  return holder?.kind === HOLDER && holder.body.isWhole;
}

function idOf({ wire }: TestSession, { signature: _signature, ...terms }: ModelEntry): string {
  return idOfEntry(wire.pure, terms);
}

const removes: Check = {
  what: 'removes a model on request',
  rule: 'R7.2-1',
  async find(exam) {
    if (progressByExam.get(exam) === undefined)
      return findObstacle(exam) ?? untested('the test model was not pulled');
    const reply = await order(exam, ORDER_REMOVE, 15 * SECOND_US);
    if (reply?.kind !== MODEL_STATE) return failedBy(reply);
    return reply.body.installed === null ? passed() : failed(`the node still has ${describeVersion(reply)}`);
  },
};

function sendNews(
  exam: TestSession,
  news: { entries?: ModelEntry[]; channels?: Channel[]; withdrawals?: Withdrawal[] },
): void {
  const body: ModelNews = { entries: [], channels: [], withdrawals: [], verdicts: [], asks: false, ...news };
  exam.node.say(MODEL_NEWS, body);
}

/** Publishes a version, then waits until the node knows of it or the timeout expires. */
async function release(exam: TestSession, version: TestVersion, previous: string): Promise<void> {
  const { wire } = exam;
  sendNews(exam, { entries: [version.entry], channels: [pointChannelTo(wire, version, previous)] });
  const untilUs = wire.wallUs() + ANSWER_US;
  while (wire.wallUs() < untilUs) {
    const reply = await order(exam, ORDER_CHECK, ANSWER_US);
    if (reply?.kind === MODEL_STATE && reply.body.latest?.id === version.id) return;
    await wire.pass(wire.lookUs);
  }
}

async function order({ wire }: TestSession, what: number, withinUs: number): Promise<ReceivedMessage | null> {
  let latest: ReceivedMessage | null = null;
  wire.operators[0].order(MODEL, { order: what, model: TEST_MODEL }, (reply) => {
    latest = reply;
  });
  await until(wire, () => latest !== null, withinUs);
  return latest;
}

function checkState(exam: TestSession, reply: ReceivedMessage | null, wanted: TestVersion): Finding {
  if (reply === null) return failed('the node did not confirm the order in time');
  if (reply.kind !== MODEL_STATE) return failedBy(reply);
  const { installed } = reply.body;
  if (installed?.id !== wanted.id) return failed(`the node has ${describeVersion(reply)}`);
  progressByExam.get(exam)!.announced = wanted;
  return passed(`version ${wanted.version}`);
}

function describeVersion(reply: ReceivedMessage | null): string {
  if (reply?.kind !== MODEL_STATE) return describeAnswer(reply);
  const { installed } = reply.body;
  return installed === null ? 'no version' : `version ${installed.version}`;
}

export const MODELS: Suite = {
  name: 'pull-update-roll-back',
  requirement: 'Pulls, updates and rolls back models',
  checks: [obeysItsOperator, pulls, updates, servesSignedChunks, rollsBack],
  core: { of: 'all', checks: [pulls, updates, rollsBack] },
  closing: [removes],
};
