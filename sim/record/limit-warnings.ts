/** Tells the user when requests reached a limit on their length. More servers do not raise these limits. */
import { MINUTE_US } from '../../core/kernel/time.ts';
import { MAX_STREAM_US } from '../../core/schema/request-spec.ts';
import { isCutOff, willExceedStreamLimit } from '../base/open-requests.ts';
import type { ContextLimit, ContextLimitHit } from '../devices/context-limit.ts';
import type { Warning } from '../base/warnings.ts';
import type { World } from '../world/world.ts';

const REMEDIES: Readonly<Record<ContextLimit['key'], string>> = {
  contextLimit: 'Raise contextLimit if the model supports a longer context',
  kvCapacity: 'Raise kvCapacity by quantising the model or its cache, or by giving each server more GPUs',
};

/** The texts have no measured figures, so that a study can list all its affected variants in one line. */
export function listLimitWarnings(world: World): Warning[] {
  return [...world.serving.contextLimitHits.list().map(describeHit), ...listStreamWarnings(world)];
}

function describeHit({ effect, cluster, key, tokens }: ContextLimitHit): Warning {
  const opening = `${effect === 'answers-cut' ? 'answers were cut short' : 'prompts were refused'} in ${cluster}: ${key} allows ${tokens} tokens for a prompt and its answer`;
  const text =
    effect === 'answers-cut'
      ? `${opening}. Cut answers count as successes and take less time, so the service looks too good. ${REMEDIES[key]}; otherwise shorten the prompts or set maxTokens`
      : `${opening}. Prompts of that length or more fail with INVALID_REQUEST, and more servers do not help. ${REMEDIES[key]}; otherwise shorten the prompts`;
  return { type: effect === 'answers-cut' ? 'invalid' : 'result', kind: effect, text };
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
