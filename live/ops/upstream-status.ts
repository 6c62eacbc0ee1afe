/** What `node status` says about a node's upstreams: their abilities, their problems, and notes on their settings. */
import { counted, formatNumber } from '../../formats/quantity-text.ts';
import { AGENT_CONTEXT_TOKENS, type Abilities } from '../upstream/abilities.ts';
import { CAPABILITIES, type UpstreamConfig } from '../upstream/config.ts';
import type { HealthReport } from '../upstream/health.ts';
import type { Upstream } from '../upstream/upstream.ts';
import { error, warning, type Note, type Problem } from './problem.ts';

export interface UpstreamReport
  extends HealthReport, Abilities, Pick<UpstreamConfig, 'model' | 'server' | 'type'> {
  /** The number of requests of the last hour that exceeded the context. */
  readonly overflows: number;
}

const MAX_NAMES = 10;
const MAX_NAME_LENGTH = 200;
const SLOT_SOURCES = {
  settings: 'as node.yaml says',
  server: 'as the server says',
  default: 'assumed; if the server runs more, set `slots` in its entry in node.yaml',
} as const;
const CONTEXT_REMEDIES = {
  model: 'The model allows no more, so serve one with a longer context.',
  memory:
    "The node could not raise it within the server's memory. Use a smaller model, or set `context` in the upstream's entry in node.yaml and restart.",
  server: 'Start the server with a larger context: `--ctx-size` for llama.cpp, `--max-model-len` for vLLM.',
  settings: "Raise `context` in the upstream's entry in node.yaml, and restart.",
} as const;

export function reportUpstream({ config, health, abilities }: Upstream): UpstreamReport {
  const { model, server, type } = config;
  return { model, server, type, ...health.report, ...abilities, overflows: health.overflows };
}

export function describeAbilities(upstream: UpstreamReport): string[] {
  const { contextTokens, overflows, slots, slotsSource, capabilities, type } = upstream;
  const size = contextTokens === undefined ? 'unknown' : counted(contextTokens, 'token');
  const exceeded = overflows === 0 ? '' : `, exceeded by ${counted(overflows, 'request')} in the last hour`;
  const support = CAPABILITIES.map((name) => `${name} ${capabilities?.includes(name) ? 'yes' : 'no'}`);
  return [
    `Context: ${size}${exceeded}`,
    `Requests at once: ${formatNumber(slots)} (${SLOT_SOURCES[slotsSource]})`,
    ...(type === 'chat' ? [`Supports: ${capabilities === undefined ? 'unknown' : support.join(', ')}`] : []),
  ];
}

export function* checkUpstream(upstream: UpstreamReport): Generator<Problem> {
  const { model, state, problem, overflows, contextTokens, contextLimit = 'server' } = upstream;
  const remedy = "If this persists, read the upstream server's log.";
  if (state === 'loading') yield warning('model', `The upstream of ${model} is still loading.`, remedy);
  if (state === 'degraded')
    yield warning('model', `The last request for ${model} failed: ${problem}.`, remedy);
  if (state === 'down')
    yield error(
      'model',
      `Model ${model} is unavailable: ${problem}.`,
      'The node keeps trying. Restart it if you change node.yaml or the API key.',
    );
  if (overflows > 0 && hasSmallContext(upstream))
    yield warning(
      'model',
      `In the last hour, ${counted(overflows, 'request')} for ${model} exceeded its context of ${counted(contextTokens!, 'token')}.`,
      CONTEXT_REMEDIES[contextLimit],
    );
}

function hasSmallContext({ type, contextTokens = Infinity }: UpstreamReport): boolean {
  return type === 'chat' && contextTokens < AGENT_CONTEXT_TOKENS;
}

/** @param unusedSlots the value of `compute.slots`, if it applies to no model */
export function* listUpstreamNotes(upstreams: Iterable<Upstream>, unusedSlots?: number): Generator<Note> {
  for (const upstream of upstreams) {
    const report = reportUpstream(upstream);
    const { model, state, slots, contextTokens, contextLimit = 'server', capabilities, overflows } = report;
    yield* listNameNotes(upstream);
    if (hasSmallContext(report) && overflows === 0 && capabilities?.includes('tools') !== false)
      yield {
        code: 'upstream-context',
        message: `The context of ${model} is ${counted(contextTokens!, 'token')}, and coding agents need ${formatNumber(AGENT_CONTEXT_TOKENS)}.`,
        remedy: CONTEXT_REMEDIES[contextLimit],
      };
    if (unusedSlots !== undefined && slots !== unusedSlots && state === 'up')
      yield {
        code: 'upstream-slots',
        message: `The node sends the upstream of ${model} ${counted(slots, 'request')} at once. \`compute.slots: ${unusedSlots}\` applies only to local models.`,
        remedy:
          "Delete that line from node.yaml. To send another number, set `slots` in the upstream's entry.",
      };
  }
}

/** This is no problem, because some servers answer to any name. */
function* listNameNotes({ config, otherNames }: Upstream): Generator<Note> {
  if (otherNames.length === 0) return;
  const names = otherNames.slice(0, MAX_NAMES).map((name) => `"${name.slice(0, MAX_NAME_LENGTH)}"`);
  const more = otherNames.length > MAX_NAMES ? ` and ${otherNames.length - MAX_NAMES} more` : '';
  yield {
    code: 'upstream-name',
    message: `The upstream of ${config.model} does not list "${config.upstreamModel}", so requests may fail. It lists ${names.join(', ')}${more}.`,
    remedy:
      'Set `upstreamModel` in node.yaml to a listed name, and restart. If the server answers to any name, this note ends with the first successful request.',
  };
}
