/** The model list in Anthropic's format. */
import type { ListedModel } from '../inference/model-list.ts';

const UNKNOWN_DATE = '1970-01-01T00:00:00Z';
const NO = { supported: false };

/** The list is short, so it always has one page. */
export function describeList(models: readonly ListedModel[]): object {
  return {
    data: models.map(describeModel),
    has_more: false,
    first_id: models.at(0)?.name ?? null,
    last_id: models.at(-1)?.name ?? null,
  };
}

export function describeModel({ name, contextTokens, capabilities }: ListedModel): object {
  return {
    type: 'model',
    id: name,
    display_name: name,
    created_at: UNKNOWN_DATE,
    lifecycle: 'active',
    max_input_tokens: contextTokens ?? null,
    max_tokens: contextTokens ?? null,
    capabilities: capabilities === undefined ? null : describeCapabilities(capabilities),
  };
}

/** `chat` and `tools` are Watershed's additions, because every model of Anthropic's has both. */
function describeCapabilities(capabilities: NonNullable<ListedModel['capabilities']>): object {
  const support = (name: (typeof capabilities)[number]): object => ({
    supported: capabilities.includes(name),
  });
  const reasoning = support('reasoning');
  return {
    chat: support('chat'),
    tools: support('tools'),
    image_input: support('images'),
    thinking: {
      ...reasoning,
      types: { adaptive: reasoning, enabled: reasoning, disabled: reasoning, between_tools: NO },
    },
    effort: { ...reasoning, low: reasoning, medium: reasoning, high: reasoning, xhigh: NO, max: NO },
    batch: NO,
    citations: NO,
    code_execution: NO,
    context_management: NO,
    pdf_input: NO,
    server_tools: NO,
  };
}
