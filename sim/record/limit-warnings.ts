/** Tells the user when requests reached a limit on their length. More servers do not raise these limits. */
import { MINUTE_US } from '../../core/kernel/time.ts';
import { MAX_STREAM_US } from '../../core/schema/request-spec.ts';
import { isCutOff, willExceedStreamLimit } from '../base/open-requests.ts';
import type { ContextLimit, ContextLimitHit } from '../devices/context-limit.ts';
import type { Warning } from '../base/warnings.ts';
import type { World } from '../world/world.ts';

/** If more answers are cut, the percentiles describe a lighter workload than the scenario's. */
const TOLERATED_CUT_PERCENT = 1;

const REMEDIES: Readonly<Record<ContextLimit['key'], string>> = {
  contextLimit: 'Raise contextLimit if the model supports a longer context',
  kvCapacity: 'Raise kvCapacity by quantising the model or its cache, or by giving each server more GPUs',
};

/** The texts have no measured figures, so that a study can list all its affected variants in one line. */
export function listLimitWarnings(world: World): Warning[] {
  const { cut, latencyUs } = world.users.measured.all;
  const isCutOften = cut > (TOLERATED_CUT_PERCENT * latencyUs.count) / 100;
  const hits = world.serving.contextLimitHits.list();
  return [...hits.map((hit) => describeHit(hit, isCutOften)), ...listStreamWarnings(world)];
}

function describeHit({ effect: kind, cluster, key, tokens }: ContextLimitHit, isCutOften: boolean): Warning {
  const cause = `in ${cluster}: ${key} allows ${tokens} tokens for a prompt and its answer`;
  const remedy = `${REMEDIES[key]}; otherwise shorten the prompts`;
  if (kind === 'prompts-refused') {
    const effect = 'Prompts of that length or more fail with INVALID_REQUEST, and more servers do not help';
    return { type: 'result', kind, text: `prompts were refused ${cause}. ${effect}. ${remedy}` };
  }
  const effect = isCutOften
    ? `Over ${TOLERATED_CUT_PERCENT}% of the answers were cut, so the latencies and the load are too low`
    : 'Cut answers miss the objective and okAtLeast';
  const text = `answers were cut short ${cause}. ${effect}. ${remedy} or set maxTokens`;
  return { type: isCutOften ? 'invalid' : 'result', kind, text };
}

function listStreamWarnings({ scenario, serving, users, nowUs }: World): Warning[] {
  const isExpected = users
    .openRequests()
    .some((request) => isCutOff(request, scenario) && willExceedStreamLimit(request, nowUs));
  if (!serving.hasExpiredStreams && !isExpected) return [];
  const qualifier = serving.hasExpiredStreams ? '' : ', or would have if the run had continued';
  const text = `streams failed at the time limit${qualifier}: the protocol ends a stream with DEADLINE_EXCEEDED ${MAX_STREAM_US / MINUTE_US} minutes after its first token, and no setting changes that. Shorten the answers with maxTokens, or use faster servers. More servers help only if an idle one can finish an answer in that time`;
  return [{ type: 'result', kind: 'stream-limit', text }];
}
