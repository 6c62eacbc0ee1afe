/** The longest context of one request on a node, and the requests that reached it. */
import { compareTexts } from '../../core/kernel/texts.ts';
import { isWarmUp } from '../base/token-timings.ts';
import type { UserRequest } from '../people/users/user-request.ts';
import type { ResolvedNode } from '../scenario/resolved.ts';
import type { World } from '../world/world.ts';
import { longestContextOf } from './cache-rule.ts';
import { profileOf } from './model-rates.ts';

export interface ContextLimit {
  /** The scenario key that sets the limit. */
  readonly key: 'contextLimit' | 'kvCapacity';
  /** The most tokens in a prompt and its answer. */
  readonly tokens: number;
}

export interface ContextLimitHit extends ContextLimit {
  readonly effect: 'answers-cut' | 'prompts-refused';
  readonly cluster: string;
}

export function contextLimitOf(node: ResolvedNode, model: string): ContextLimit {
  const { contextLimit = Infinity, kvCapacity = Infinity } = node.accelerator ?? {};
  const cacheTokens = longestContextOf(profileOf(node, model)?.cacheLayers, kvCapacity);
  return cacheTokens < contextLimit
    ? { key: 'kvCapacity', tokens: cacheTokens }
    : { key: 'contextLimit', tokens: contextLimit };
}

/** Records which limits had an effect after the warm-up. It never affects the run. */
export class ContextLimitHits {
  private readonly world: World;
  private readonly hits = new Map<string, ContextLimitHit>();

  constructor(world: World) {
    this.world = world;
  }

  /** The order does not depend on the seed. */
  list(): ContextLimitHit[] {
    return [...this.hits.keys()].sort(compareTexts).map((id) => this.hits.get(id)!);
  }

  /** The node reports this, because the user's error does not name the node. */
  onPromptRefused(node: ResolvedNode, limit: ContextLimit): void {
    const { nowUs, scenario } = this.world;
    if (nowUs >= (scenario.warmUpUs ?? -Infinity)) this.add('prompts-refused', node, limit);
  }

  /** Returns true if a limit cut the answer. Only a delivered one counts, because a job may end before it reaches the limit. */
  recordCut(request: UserRequest): boolean {
    const { answer, outputTokens, want } = request;
    if (answer === null || answer.generatedTokens >= outputTokens) return false;
    const node = this.world.machines.find(({ peer }) => peer === answer.servedBy)?.spec;
    if (node === undefined) return false;
    const limit = contextLimitOf(node, want.model);
    if (want.contextTokens + answer.generatedTokens !== limit.tokens) return false;
    if (!isWarmUp(request, this.world.scenario)) this.add('answers-cut', node, limit);
    return true;
  }

  private add(effect: ContextLimitHit['effect'], { cluster }: ResolvedNode, limit: ContextLimit): void {
    this.hits.set([effect, cluster, limit.key, limit.tokens].join(' '), { effect, cluster, ...limit });
  }
}
