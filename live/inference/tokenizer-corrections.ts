/** Patches tokenizer.json where `@huggingface/tokenizers` handles Unicode differently from Python's tokenizers. */
import { asConfig } from '../models/json-config.ts';

/** The Chinese characters beyond U+FFFF that BERT treats as separate words. */
const RARE_CHINESE = '[\u{20000}-\u{2A6DF}\u{2A700}-\u{2B81F}\u{2B920}-\u{2CEAF}\u{2F800}-\u{2FA1F}]';

export function correctNormalizer(normalizer: unknown): unknown {
  const { type, normalizers, handle_chinese_chars } = asConfig(normalizer);
  if (type === 'Sequence' && Array.isArray(normalizers))
    return { type, normalizers: normalizers.map(correctNormalizer) };
  if (handle_chinese_chars !== true) return normalizer;
  const spacing = { type: 'Replace', pattern: { Regex: RARE_CHINESE }, content: ' $& ' };
  return { type: 'Sequence', normalizers: [spacing, normalizer] };
}
