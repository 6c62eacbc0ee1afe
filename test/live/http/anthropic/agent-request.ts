/** Requests with the shape of Claude Code 2.1's default ones. The texts are our own. */
const CACHED = { cache_control: { type: 'ephemeral' } };
const SCHEMA = {
  $schema: 'https://json-schema.org/draft/2020-12/schema',
  type: 'object',
  properties: { path: { type: 'string' } },
  required: ['path'],
  additionalProperties: false,
};

export const AGENT_HEADERS = {
  'anthropic-beta': 'claude-code-20250219,interleaved-thinking-2025-05-14,context-management-2025-06-27',
  'anthropic-dangerous-direct-browser-access': 'true',
  'x-app': 'cli',
};

/** @param later the turns after the first */
export function agentRequest(model: string, ...later: object[]): object {
  return {
    model,
    system: [
      { type: 'text', text: 'x-anthropic-billing-header: cc_version=1.2.3.abc; cc_entrypoint=test;' },
      { type: 'text', text: 'You edit files.', ...CACHED },
      { type: 'text', text: 'Be brief.', ...CACHED },
    ],
    messages: [
      {
        role: 'user',
        content: [
          { type: 'text', text: 'It is Monday.' },
          { type: 'text', text: 'Read rain.txt.' },
        ],
      },
      { role: 'system', content: [{ type: 'text', text: 'The folder is /notes.', ...CACHED }] },
      ...later,
    ],
    tools: [
      { name: 'open', description: 'Opens a file.', input_schema: SCHEMA },
      { name: 'spare', description: 'Waits.', input_schema: SCHEMA, defer_loading: true },
    ],
    metadata: { user_id: '{"device_id":"1","account_uuid":"","session_id":"2"}' },
    max_tokens: 32_000,
    thinking: { type: 'adaptive', display: 'omitted' },
    context_management: { edits: [{ type: 'clear_thinking_20251015', keep: 'all' }] },
    output_config: { effort: 'high' },
  };
}
