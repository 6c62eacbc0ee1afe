import { expect } from 'chai';
import { readMessagesRequest } from '../../../../live/http/anthropic/messages-request.ts';
import { ApiError } from '../../../../live/http/base/api-errors.ts';
import type { Json } from '../../support/pilot.ts';

const user = (...content: object[]) => ({ role: 'user', content });
const text = (words: string) => ({ type: 'text', text: words });
const toolOf = (name: string, fields = {}) => ({ name, input_schema: { type: 'object' }, ...fields });
const imageOf = (fields = {}) => ({
  type: 'image',
  source: { type: 'base64', media_type: 'image/png', data: 'AAAA', ...fields },
});
const CALL = { type: 'tool_use', id: 'c1', name: 'rain', input: {} };
const read = (fields: object) =>
  readMessagesRequest({ model: 'a/b', max_tokens: 9, messages: [user(text('Rain?'))], ...fields });
const taskOf = (fields: object): Json => JSON.parse(JSON.stringify(read(fields).task));

describe('reading Messages requests', () => {
  it('sets no upstream field for a plain request, so that a local model accepts it', () => {
    expect(taskOf({ tools: [], tool_choice: { type: 'auto' }, stop_sequences: [] })).to.deep.equal({
      kind: 'chat',
      messages: [{ role: 'user', content: 'Rain?' }],
      sampling: {},
      upstream: {},
    });
  });

  it('puts tool results before the text of their turn, with their images and failures', () => {
    const failed = { type: 'tool_result', tool_use_id: 'c1', is_error: true, content: 'No gauge.' };
    const pictured = { type: 'tool_result', tool_use_id: 'c2', content: [imageOf()] };
    const image = { type: 'image_url', image_url: { url: 'data:image/png;base64,AAAA' } };
    expect(taskOf({ messages: [user(text('And?'), failed, pictured)] })['messages']).to.deep.equal([
      { role: 'tool', toolCallId: 'c1', content: 'Error:\nNo gauge.' },
      { role: 'tool', toolCallId: 'c2', content: '', parts: [image] },
      { role: 'user', content: 'And?' },
    ]);
  });

  it('reads a text document, and skips redacted thinking', () => {
    const source = { type: 'text', media_type: 'text/plain', data: '4 mm' };
    const messages = [
      user({ type: 'document', title: 'Gauge', source }),
      { role: 'assistant', content: [{ type: 'redacted_thinking', data: 'x' }, text('Wet.')] },
    ];
    expect(taskOf({ messages })['messages']).to.deep.equal([
      { role: 'user', content: 'Gauge\n\n4 mm' },
      { role: 'assistant', content: 'Wet.' },
    ]);
  });

  it('offers a deferred tool once the conversation names it, until it is removed', () => {
    const tools = [toolOf('rain'), toolOf('snow', { defer_loading: true })];
    const namesAfter = (...blocks: object[]) =>
      taskOf({ tools, messages: [user(text('Rain?'), ...blocks)] })['upstream'].tools.map(
        (tool: Json) => tool['function'].name,
      );
    const found = { type: 'tool_reference', tool_name: 'snow' };
    const added = { type: 'tool_addition', tool: { type: 'tool_definition', definition: toolOf('hail') } };
    const removed = { type: 'tool_removal', tool: { type: 'tool_reference', name: 'rain' } };
    expect(namesAfter()).to.deep.equal(['rain']);
    expect(namesAfter({ type: 'tool_result', tool_use_id: 'c1', content: [found] })).to.deep.equal([
      'rain',
      'snow',
    ]);
    expect(namesAfter(added, removed)).to.deep.equal(['hail']);
  });

  it("adds a tool's examples to its description", () => {
    const tools = [toolOf('rain', { description: 'Reads.', input_examples: [{ town: 'Pau' }] })];
    expect(taskOf({ tools })['upstream'].tools[0].function.description).to.equal(
      'Reads.\n\nExample inputs: [{"town":"Pau"}]',
    );
  });

  it('translates each choice of tool', () => {
    const fieldsOf = (choice: object) => taskOf({ tools: [toolOf('rain')], tool_choice: choice })['upstream'];
    expect(fieldsOf({ type: 'any' })).to.include({ tool_choice: 'required' });
    expect(fieldsOf({ type: 'none' })).to.include({ tool_choice: 'none' });
    expect(fieldsOf({ type: 'tool', name: 'rain', disable_parallel_tool_use: true })).to.deep.include({
      tool_choice: { type: 'function', function: { name: 'rain' } },
      parallel_tool_calls: false,
    });
  });

  it('translates thinking and effort into a level of reasoning', () => {
    const levelOf = (thinking?: object, effort?: string) =>
      taskOf({ thinking, output_config: { effort } })['upstream'].reasoning_effort;
    const budgets = [1_024, 4_096, 16_384].map((tokens) =>
      levelOf({ type: 'enabled', budget_tokens: tokens }),
    );
    expect(budgets).to.deep.equal(['low', 'medium', 'high']);
    expect(levelOf({ type: 'adaptive' })).to.equal(undefined);
    expect(levelOf({ type: 'disabled' }, 'high')).to.equal('none');
    expect(levelOf(undefined, 'max')).to.equal('high');
  });

  it("gives each of an application's users their own cache scope", () => {
    const scopeOf = (id: string) => read({ metadata: { user_id: id } }).cacheScope;
    expect(scopeOf('ann')).to.equal(scopeOf('ann')).and.not.equal(scopeOf('bob'));
  });

  it('names the field that it cannot honour', () => {
    const pdf = { type: 'document', source: { type: 'base64', media_type: 'application/pdf', data: '' } };
    const cases: [string, object][] = [
      ['inference_geo', { inference_geo: 'us' }],
      ['max_tokens', { max_tokens: 0 }],
      ['messages', { messages: [] }],
      ['messages[0].role', { messages: [{ role: 'tool', content: 'x' }] }],
      ['messages[0].content[0]', { messages: [user(CALL)] }],
      ['messages[0].content[0]', { messages: [user({ type: 'container_upload' })] }],
      ['messages[0].content[0].source', { messages: [user(pdf)] }],
      ['messages[0].content[0].source', { messages: [user(imageOf({ type: 'url' }))] }],
      ['messages[0].content[0].source.data', { messages: [user(imageOf({ data: 'A"A' }))] }],
      [
        'messages[0].content[0].source.media_type',
        { messages: [user(imageOf({ media_type: 'text/html' }))] },
      ],
      ['stop_sequences', { stop_sequences: [''] }],
      ['tools[0]', { tools: [{ type: 'web_search_20250305', name: 'web_search' }] }],
      ['tools[0].input_schema', { tools: [{ name: 'rain' }] }],
      ['tool_choice.type', { tool_choice: { type: 'required' } }],
      ['thinking.type', { thinking: { type: 'always' } }],
      ['output_config.effort', { output_config: { effort: 'huge' } }],
    ];
    for (const [param, fields] of cases)
      expect(() => read(fields), param)
        .to.throw(ApiError)
        .that.includes({ status: 400, param });
  });
});
