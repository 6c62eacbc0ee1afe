import { expect } from 'chai';
import fc from 'fast-check';
import type { ChatMessage } from '../../../live/inference/task.ts';
import { simplifyRoles } from '../../../live/upstream/strict-roles.ts';
import { errorOf, TemplateRejection } from '../../../live/upstream/errors.ts';
import { testSeed } from '../../support/seeds.ts';

function messageOf([role, hasImage]: [ChatMessage['role'], boolean], i: number): ChatMessage {
  const call = { id: `<call${i}>`, type: 'function', function: { name: 'f', arguments: '' } } as const;
  return {
    role,
    name: `<name${i}>`,
    content: hasImage ? '' : `<text${i}>`,
    ...(hasImage && { parts: [{ type: 'image_url', image_url: { url: `<image${i}>` } }] }),
    ...(role === 'assistant' && { reasoning: `<thought${i}>`, toolCalls: [call] }),
    ...(role === 'tool' && { toolCallId: `<result${i}>` }),
  };
}

describe('simplifying the roles of a conversation', () => {
  it("follows vLLM's report that Qwen3.5 found no user message", () => {
    const error = { message: 'No user query found in messages.', type: 'BadRequestError', code: 400 };
    expect(errorOf(400, { error })).to.be.instanceOf(TemplateRejection);
    expect(simplifyRoles([{ role: 'system', content: 'a' }])).to.deep.equal([{ role: 'user', content: 'a' }]);
  });

  it("ends within two steps, loses nothing, and leaves it the model's turn", () => {
    const turns = fc.array(fc.tuple(fc.constantFrom('system', 'user', 'assistant', 'tool'), fc.boolean()), {
      minLength: 1,
    });
    const marksOf = (form: unknown) => JSON.stringify(form).match(/<\w+>/g)!;
    const property = fc.property(turns, (drawn) => {
      const messages = drawn.map(messageOf);
      for (let form = simplifyRoles(messages), step = 1; form !== null; form = simplifyRoles(form), step++) {
        expect(step).to.be.at.most(2);
        expect(marksOf(form)).to.have.members(marksOf(messages));
        expect(form.slice(1).map(({ role }) => role)).not.to.include('system');
        expect(form.at(-1)!.role === 'assistant').to.equal(messages.at(-1)!.role === 'assistant');
      }
    });
    fc.assert(property, { seed: testSeed(1), numRuns: 300 });
  });
});
