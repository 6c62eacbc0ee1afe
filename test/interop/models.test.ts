/**
 * Compares the model runtime with Python's libraries, on real weights from the hub. PYTHON must name an interpreter with
 * the packages in test/tiny-models/README.md. SMOLLM2_ONNX may name an earlier export, which saves a few minutes.
 */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import fc from 'fast-check';
import { Accelerator } from '../../live/devices/accelerator.ts';
import { PromptEncoder } from '../../live/inference/prompt-encoder.ts';
import type { ChatMessage } from '../../live/inference/task.ts';
import { fetchHubModel } from '../../live/models/hub-model.ts';
import { chat, embed, generate, largestDifference } from '../live/inference/tiny-models.ts';

const PYTHON = process.env['PYTHON'];
const SMOLLM2 = 'HuggingFaceTB/SmolLM2-135M-Instruct';
const MINILM = 'sentence-transformers/all-MiniLM-L6-v2';
/** Two logits that are closer than this are a tie, and either token is right. */
const TIE = 1e-4;

const PROMPTS = [
  'What is the capital of France?',
  'Explain gravity to a child.',
  'Write a haiku about rivers.',
  'Write a Python function that reverses a string.',
  'What is 17 * 23?',
  'Translate "good morning" into German.',
  'List three uses of a paperclip.',
  'Why is the sky blue?',
  'Résume en une phrase : la crue a duré trois jours.',
  '水はなぜ低いところへ流れるのですか？',
  'Reply with five emoji 🌊🏞️',
  'Fix this HTML: <b>bold<i>both</b></i>',
  'What does x² + ½ mean, and ٣٤?',
  '  Leading spaces,\ttabs\nand new lines  ',
  'Give me a JSON object with a "name" and an "age".',
  "Who wrote 'Pride and Prejudice'?",
  'How do I boil an egg?',
  'Tell me a story about a robot.',
  'hi',
  `Summarise this: ${'The river rose by two metres overnight, and the village moved its cattle uphill. '.repeat(10)}`,
];

function askPython(request: object) {
  const script = fileURLToPath(new URL('model-reference.py', import.meta.url));
  const options = { input: JSON.stringify(request), encoding: 'utf8', maxBuffer: 2 ** 28 } as const;
  return JSON.parse(execFileSync(PYTHON!, [script], options));
}

describe("models against Python's libraries", function () {
  this.timeout(1_800_000);
  if (PYTHON === undefined) {
    it('need the PYTHON variable', function () {
      this.skip();
    });
    return;
  }
  let folder: string;
  let accelerator: Accelerator;

  before(async () => {
    folder = mkdtempSync(join(tmpdir(), 'watershed-interop-'));
    accelerator = await Accelerator.create({ models: [], provider: 'cpu' });
  });
  after(async () => {
    await accelerator.close();
    rmSync(folder, { recursive: true, force: true });
  });

  it('embeds with MiniLM as sentence-transformers does', async () => {
    await accelerator.load({ name: 'embed', ...(await fetchHubModel('hf:Xenova/all-MiniLM-L6-v2')) });
    const expected = askPython({ action: 'embed', model: MINILM, texts: PROMPTS });
    const results = await Promise.all(PROMPTS.map((text) => embed(accelerator, 'embed', [text])));
    expect(results.map((result) => result.promptTokens)).to.deep.equal(expected.tokens);
    const vectors = results.flatMap((result) => result.vectors);
    const difference = largestDifference(vectors, expected.vectors);
    console.log(`      largest difference: ${difference.toExponential(1)}`);
    expect(difference).to.be.below(1e-5);
  });

  it('generates with SmolLM2 as transformers does', async () => {
    const path = process.env['SMOLLM2_ONNX'] ?? join(folder, 'smollm2');
    if (process.env['SMOLLM2_ONNX'] === undefined) {
      const command = `export onnx --model ${SMOLLM2} --task text-generation-with-past`.split(' ');
      execFileSync(PYTHON, ['-m', 'optimum.commands.optimum_cli', ...command, path], { stdio: 'pipe' });
    }
    await accelerator.load({ name: 'chat', path });
    const conversations = PROMPTS.map((content, i): ChatMessage[] => [
      ...(i % 4 === 0 ? [{ role: 'system', content: 'Answer briefly.' } as const] : []),
      { role: 'user', content },
    ]);
    const references = askPython({ action: 'generate', model: SMOLLM2, conversations, max_tokens: 32 });
    let equal = 0;
    for (const [i, { promptIds, generatedIds, gaps, texts }] of references.entries()) {
      const result = await generate(accelerator, 'chat', chat(conversations[i]));
      // Python writes U+FFFD for an incomplete last character, which we drop.
      const textOf = (tokens: number): string => texts[tokens].replace(/\uFFFD$/, '');
      const tie = gaps.findIndex((gap: number) => gap < TIE);
      expect(result.promptTokens, PROMPTS[i]).to.equal(promptIds.length);
      if (result.text === textOf(generatedIds.length)) equal++;
      if (tie >= 0) expect(result.text.startsWith(textOf(tie)), PROMPTS[i]).to.equal(true);
      else
        expect(result).to.include({
          text: textOf(generatedIds.length),
          generatedTokens: generatedIds.length,
        });
    }
    console.log(`      ${equal} of ${PROMPTS.length} outputs are identical`);
  });

  for (const model of [SMOLLM2, MINILM, 'sentence-transformers/paraphrase-multilingual-MiniLM-L12-v2']) {
    it(`tokenizes as ${model} does`, () => {
      const unit = fc.constantFrom(
        ...PROMPTS.join(' ').split(/\b/),
        ...' \t\n\u00a0\u3000\u0085\ufeff<>[]|éßİΣΟΔ²½𠀀वर्षा한',
      );
      const texts = [
        ...PROMPTS,
        ...fc.sample(fc.string({ unit, maxLength: 30, size: 'max' }), { seed: 1, numRuns: 1_000 }),
      ];
      const saved = mkdtempSync(join(folder, 'tokenizer-'));
      const expected: number[][] = askPython({ action: 'tokenize', model, texts, folder: saved });
      const encoder = new PromptEncoder(saved, false);
      const differing = texts.filter(
        (text, i) => encoder.encodeText(text, 4_096).join() !== expected[i].join(),
      );
      expect(
        differing
          .sort((a, b) => a.length - b.length)
          .slice(0, 8)
          .map(escape),
        `${differing.length} texts differ`,
      ).to.deep.equal([]);
    });
  }
});
