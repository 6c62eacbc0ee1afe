import { expect } from 'chai';
import { describeModel } from '../../../../live/http/anthropic/anthropic-models.ts';
import { MessagesFormat } from '../../../../live/http/anthropic/messages-format.ts';
import { ApiError } from '../../../../live/http/base/api-errors.ts';
import { ANTHROPIC } from '../../../../live/http/base/apis.ts';

const COUNTS = { contextTokens: 10, generatedTokens: 2 };
const OUTPUT = { kind: 'text', text: 'Wet.', finishReason: 'stop' } as const;

describe("answers in Anthropic's format", () => {
  it('stops each block of a stream before it starts the next', () => {
    const format = new MessagesFormat('a/b');
    const stream = [
      format.start(),
      format.add({ reasoning: 'Hm.', text: 'Wet.', logprobs: [] }),
      format.keepAlive(),
      format.end(OUTPUT, COUNTS),
    ].join('');
    const events = [...stream.matchAll(/^event: (\w+)\ndata: (.*)\n\n/gm)].map(([, name, json]) =>
      [name, JSON.parse(json).index].join(' ').trim(),
    );
    expect(events).to.deep.equal([
      'message_start',
      'content_block_start 0',
      'content_block_delta 0',
      'content_block_delta 0',
      'content_block_stop 0',
      'content_block_start 1',
      'content_block_delta 1',
      'ping',
      'content_block_stop 1',
      'message_delta',
      'message_stop',
    ]);
  });

  it('leaves cached tokens out of input_tokens', () => {
    const body = new MessagesFormat('a/b').body({ ...OUTPUT, cachedTokens: 8 }, COUNTS);
    expect(body).to.nested.include({ 'usage.input_tokens': 2, 'usage.cache_read_input_tokens': 8 });
  });

  it("gives an overload Anthropic's status and type", () => {
    const error = new ApiError(429, 'overloaded', 'Retry later.');
    expect(ANTHROPIC.statusOf(error)).to.equal(529);
    expect(ANTHROPIC.bodyOf(error)).to.nested.include({ 'error.type': 'overloaded_error' });
  });

  it('gives the numbers of an overflow as Claude Code reads them, or else the message', () => {
    const bodyOf = (message: string) =>
      ANTHROPIC.bodyOf(new ApiError(400, 'context_length_exceeded', message));
    expect(
      bodyOf('the input has 600 tokens, but the model accepts at most 512; shorten it'),
    ).to.nested.include({
      'error.message': 'prompt is too long: 600 tokens > 512 maximum',
    });
    expect(bodyOf('shorten it')).to.nested.include({ 'error.message': 'prompt is too long: shorten it' });
  });

  it("publishes a model's context and capabilities, or null if they are unknown", () => {
    const model = describeModel({ name: 'a/b', contextTokens: 4_096, capabilities: ['chat', 'images'] });
    expect(model).to.nested.include({
      max_input_tokens: 4_096,
      'capabilities.image_input.supported': true,
      'capabilities.thinking.supported': false,
      'capabilities.tools.supported': false,
    });
    expect(describeModel({ name: 'a/b' })).to.include({ max_input_tokens: null, capabilities: null });
  });
});
