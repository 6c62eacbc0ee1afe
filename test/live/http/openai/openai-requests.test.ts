import { expect } from 'chai';
import { ApiError } from '../../../../live/http/base/api-errors.ts';
import {
  readChatRequest,
  readCompletionRequest,
  readEmbeddingRequest,
} from '../../../../live/http/openai/openai-requests.ts';
import { RecentItems } from '../../../../live/http/openai/recent-items.ts';
import { readResponsesRequest } from '../../../../live/http/openai/responses-request.ts';

const CHAT = { model: 'a/b', messages: [{ role: 'user', content: 'Hello' }] };

describe('reading OpenAI requests', () => {
  it('accepts nulls and the default values that clients send with every request', () => {
    const defaults = {
      n: 1,
      logprobs: false,
      frequency_penalty: 0,
      logit_bias: {},
      tools: [],
      user: null,
      stop: null,
    };
    expect(readChatRequest({ ...CHAT, ...defaults })).to.deep.equal(readChatRequest(CHAT));
  });

  it('reads a token limit above 1,000,000 as 1,000,000, on every route', () => {
    const readers = [
      (limit: unknown) => readChatRequest({ ...CHAT, max_tokens: limit }),
      (limit: unknown) => readChatRequest({ ...CHAT, max_completion_tokens: limit }),
      (limit: unknown) => readCompletionRequest({ model: 'a/b', prompt: 'a', max_tokens: limit }),
      (limit: unknown) =>
        readResponsesRequest(
          { model: 'a/b', input: 'a', max_output_tokens: limit },
          new RecentItems().of('caller'),
        ),
    ];
    for (const read of readers) {
      expect(read(999_999).maxTokens).to.equal(999_999);
      for (const limit of [1_000_001, 1_048_576, 2 ** 63]) {
        expect(read(limit).maxTokens).to.equal(1_000_000);
        expect(read(limit).task).to.deep.equal(read(1_000_000).task);
      }
      for (const limit of [0, -1, 1_048_576.5, '1048576']) expect(() => read(limit)).to.throw(ApiError);
    }
  });

  it('R5.3-7: drops fields that cannot change the answer', () => {
    const harmless = {
      user: 'u',
      metadata: { a: 'b' },
      safety_identifier: 's',
      prompt_cache_key: 'k',
      service_tier: 'auto',
      store: true,
      modalities: ['text'],
      top_logprobs: 0,
      stream_options: { include_obfuscation: false },
      tool_choice: 'auto',
      parallel_tool_calls: false,
    };
    expect(readChatRequest({ ...CHAT, ...harmless }).task).to.deep.equal(readChatRequest(CHAT).task);
    expect(readEmbeddingRequest({ model: 'a/b', input: 'a', user: 'u' }).task).to.deep.equal({
      kind: 'embed',
      inputs: ['a'],
    });
  });

  it('R6.1-7: gives each user and cache key its own cache scope', () => {
    const callers = [{}, { user: 'a' }, { user: 'b' }, { prompt_cache_key: 'a' }, { safety_identifier: 'a' }];
    const scopes = callers.map((fields) => readChatRequest({ ...CHAT, ...fields }).cacheScope);
    expect(new Set(scopes).size).to.equal(callers.length);
  });

  it('accepts an assistant message as the API returned it, and a tool’s result', () => {
    const call = { id: 'c1', type: 'function', function: { name: 'rain', arguments: '{}' } };
    const messages = [
      { role: 'developer', content: 'Be brief.' },
      {
        role: 'assistant',
        content: null,
        refusal: null,
        annotations: [],
        tool_calls: [{ ...call, index: 0 }],
      },
      { role: 'tool', tool_call_id: 'c1', content: [{ type: 'text', text: '3 mm' }] },
    ];
    expect(readChatRequest({ ...CHAT, messages }).task).to.deep.include({
      messages: [
        { role: 'system', content: 'Be brief.' },
        { role: 'assistant', content: '', toolCalls: [call] },
        { role: 'tool', content: '3 mm', toolCallId: 'c1' },
      ],
    });
  });

  const image = [{ role: 'user', content: [{ type: 'image_url', image_url: { url: 'data:,' } }] }];
  const cases = [
    [readChatRequest, [], 'body', 'invalid_value'],
    [readChatRequest, { ...CHAT, model: 7 }, 'model', 'invalid_value'],
    [readChatRequest, { ...CHAT, messages: [] }, 'messages', 'invalid_value'],
    [readChatRequest, { ...CHAT, messages: [{ role: 'user' }] }, 'messages[0].content', 'invalid_value'],
    [
      readChatRequest,
      { ...CHAT, messages: [{ role: 'toString', content: '' }] },
      'messages[0].role',
      'invalid_value',
    ],
    [readChatRequest, { ...CHAT, messages: image }, 'messages[0].content[0]', 'unsupported_parameter'],
    [readChatRequest, { ...CHAT, max_tokens: 0 }, 'max_tokens', 'invalid_value'],
    [readChatRequest, { ...CHAT, max_tokens: 1, max_completion_tokens: 2 }, 'max_tokens', 'invalid_value'],
    [readChatRequest, { ...CHAT, top_p: '0.5' }, 'top_p', 'invalid_value'],
    [readChatRequest, { ...CHAT, stop: [''] }, 'stop', 'invalid_value'],
    [readChatRequest, { ...CHAT, seed: 0.5 }, 'seed', 'invalid_value'],
    [
      readChatRequest,
      { ...CHAT, stream_options: { include_usage: 1 } },
      'stream_options.include_usage',
      'invalid_value',
    ],
    [readChatRequest, { ...CHAT, top_logprobs: 21 }, 'top_logprobs', 'invalid_value'],
    [readChatRequest, { ...CHAT, modalities: ['audio'] }, 'modalities', 'unsupported_parameter'],
    [readCompletionRequest, { model: 'a/b', prompt: ['a', 'b'] }, 'prompt', 'unsupported_parameter'],
    [readCompletionRequest, { model: 'a/b', prompt: 'a', suffix: 'b' }, 'suffix', 'unsupported_parameter'],
    [readEmbeddingRequest, { model: 'a/b', input: [[1, 2]] }, 'input', 'unsupported_parameter'],
    [readEmbeddingRequest, { model: 'a/b', input: ['a', ''] }, 'input', 'invalid_value'],
    [readEmbeddingRequest, { model: 'a/b', input: Array(2_049).fill('a') }, 'input', 'invalid_value'],
  ] as const;
  for (const [read, body, param, code] of cases)
    it(`refuses ${param} in ${JSON.stringify(body).slice(-60)}`, () => {
      expect(() => read(body))
        .to.throw(ApiError)
        .that.includes({ status: 400, param, code });
    });
});
