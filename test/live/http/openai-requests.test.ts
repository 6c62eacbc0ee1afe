import { expect } from 'chai';
import { ApiError } from '../../../live/http/openai-errors.ts';
import {
  readChatRequest,
  readCompletionRequest,
  readEmbeddingRequest,
} from '../../../live/http/openai-requests.ts';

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
      { ...CHAT, stream_options: { include_usage: true } },
      'stream_options',
      'invalid_value',
    ],
    [readChatRequest, { ...CHAT, logprobs: true }, 'logprobs', 'unsupported_parameter'],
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
