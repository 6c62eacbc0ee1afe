import { SECOND_US } from '../../core/kernel/time.ts';
import { ANSWER, ASK, CROSS, REFUSED, RUN, type Answer } from '../../core/schema/kinds.ts';
import { coversRegion } from '../../core/schema/regions.ts';
import {
  failed,
  failedBy,
  passed,
  untested,
  type Check,
  type TestSession,
  type Finding,
  type Suite,
} from './test-session.ts';
import { POD_CHECKS, POD_CLEANUP_CHECKS, POD_CORE_CHECKS } from './pod-checks.ts';
import { describeAnswer } from './test-client.ts';
import { EMPTY_REGION } from '../../core/membership/testers.ts';

const SERVED_US = 25 * SECOND_US;

const computesWhereAllowed: Check = {
  what: 'rejects inference requests that forbid its region',
  rule: 'R5.3-4',
  isForMembers: true,
  role: 'compute',
  async find(exam) {
    const { node, wire, region } = exam;
    const model = exam.modelAt(wire.target);
    if (model === null) return untested('the node offers no model');
    const stray = await node.ask(RUN, exam.want(model, [EMPTY_REGION]), [ANSWER], SERVED_US);
    if (stray?.kind !== REFUSED)
      return failed(`request restricted to ${EMPTY_REGION}: ${describeAnswer(stray)}`);
    const here = await node.ask(RUN, exam.want(model, [region]), [ANSWER], SERVED_US);
    if (here?.kind !== ANSWER)
      return untested(`the node also rejected a request that allows its region: ${describeAnswer(here)}`);
    const { region: sent } = here.body;
    return sent === region
      ? passed()
      : failed(`the answer claims region ${sent}, but the node is in ${region}`);
  },
};

const keepsPromptsIn: Check = {
  what: 'does not forward a prompt to a forbidden region',
  rule: 'R5.3-4',
  role: 'gateway',
  async find(exam) {
    const { person, region } = exam;
    const model = exam.modelAnywhere();
    if (model === null) return untested('no node in its cluster advertised a model');
    const stray = await person.ask(ASK, exam.want(model, [EMPTY_REGION]), [ANSWER], SERVED_US);
    if (stray?.kind !== REFUSED)
      return failed(`request restricted to ${EMPTY_REGION}: ${describeAnswer(stray)}`);
    const here = await person.ask(ASK, exam.want(model, [region]), [ANSWER], SERVED_US);
    if (here?.kind !== ANSWER)
      return untested(`a request that allows its region also failed: ${describeAnswer(here)}`);
    return checkRegion(exam, here.body);
  },
};

/** Checks the region that an answer claims against the allowed region and the serving node's manifest. */
function checkRegion({ node, region: allowed }: TestSession, { region, servedBy }: Answer): Finding {
  if (!coversRegion(allowed, region))
    return failed(`the request ran in ${region}, but only ${allowed} is allowed`);
  const declared = node.manifests.get(servedBy)?.manifest.region;
  if (declared !== undefined && declared !== region)
    return failed(`the answer claims region ${region}, but the serving node is in ${declared}`);
  return passed(`answered in ${region}`);
}

const crossesOnlyWhereAllowed: Check = {
  what: 'does not send a prompt to a cluster in a forbidden region',
  rule: 'R5.3-4',
  isForMembers: true,
  role: 'bridge',
  async find(exam) {
    const want = exam.want(exam.modelAnywhere() ?? 'conform/none', [EMPTY_REGION]);
    const reply = await exam.node.ask(CROSS, { want, path: [], waitUs: null }, [ANSWER], SERVED_US);
    return reply?.kind === REFUSED ? passed(describeAnswer(reply)) : failedBy(reply);
  },
};

export const REGION: Suite = {
  name: 'data-in-region',
  requirement: 'Enforces data residency',
  checks: [computesWhereAllowed, keepsPromptsIn, crossesOnlyWhereAllowed, ...POD_CHECKS],
  core: { of: 'any', checks: [computesWhereAllowed, keepsPromptsIn, ...POD_CORE_CHECKS] },
  closing: POD_CLEANUP_CHECKS,
};
