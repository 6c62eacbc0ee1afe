import { expect } from 'chai';
import { Accelerator } from '../../../live/devices/accelerator.ts';
import { TINY_CHAT, TINY_EMBED, chat, embed, failureOf, generate, useVariants } from './tiny-models.ts';

const ENDLESS = '{% for a in range(99999) %}{% for b in range(9999) %}{% endfor %}{% endfor %}';
/** Doubles a string 28 times, then needs it in one piece. In a thread, this allocation would abort the whole process. */
const HUGE =
  "{% set n = namespace(s='水') %}{% for a in range(28) %}{% set n.s = n.s + n.s %}{% endfor %}{{ n.s | upper }}";

describe('an untrusted tokenizer or chat template', () => {
  const variant = useVariants();
  const withTemplate = (source: string) => variant(TINY_CHAT, { 'chat_template.jinja': source });
  const onSecret = (body: string) =>
    withTemplate(`{% if messages[0].content == 'secret' %}${body}{% endif %}a`);
  let accelerator: Accelerator;

  before(async () => {
    const models = [{ name: 'healthy', path: TINY_EMBED }];
    const tokenizerLimits = { timeoutMs: 1_500, heapMib: 96 };
    accelerator = await Accelerator.create({ models, provider: 'cpu', tokenizerLimits });
  });
  after(() => accelerator.close());

  const normalizer = { type: 'Replace', pattern: { Regex: '(a+)+$' }, content: '' };
  for (const [title, makeFolder, message] of [
    ['an endless template', () => onSecret(ENDLESS), /took longer than 1500 ms$/],
    ['a huge template', () => onSecret(HUGE), /more than 96 MiB of memory$|took longer/],
    ['a template error', () => onSecret('{{ messages | secret }}'), /failed$/],
  ] as const) {
    it(`fails only the request that meets ${title}`, async () => {
      await accelerator.load({ name: title, path: makeFolder() });
      const failing = failureOf(generate(accelerator, title, chat('secret')));
      const next = generate(accelerator, title, chat('harmless'), { maxTokens: 1 });
      expect((await embed(accelerator, 'healthy', ['a'])).promptTokens).to.equal(3);
      expect(await failing).to.include({ code: 'INFERENCE_FAILED' });
      expect((await failing).message).to.match(message);
      expect(await next).to.include({ promptTokens: 1, generatedTokens: 1 });
    });
  }

  it('interrupts a catastrophic regular expression, and cancels a job that waits for it', async () => {
    await accelerator.load({
      name: 'regex',
      path: variant(TINY_EMBED, { 'tokenizer.json': { normalizer } }),
    });
    let hasFailed = false;
    const failing = failureOf(embed(accelerator, 'regex', ['a'.repeat(45) + 'b'])).finally(
      () => (hasFailed = true),
    );
    const cancelled = await embed(accelerator, 'regex', ['a'], { signal: AbortSignal.timeout(10) });
    expect([cancelled.vectors, hasFailed]).to.deep.equal([[], false]);
    expect((await failing).message).to.equal("the model's tokenizer took longer than 1500 ms");
  });

  it('refuses to load a template that never ends', async () => {
    const error = await failureOf(accelerator.load({ name: 'endless', path: withTemplate(ENDLESS) }));
    expect(error.message).to.match(/took longer than 1500 ms; correct or replace the chat template/);
  });
});
