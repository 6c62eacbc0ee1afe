/** Patches tokenizer.json where `@huggingface/tokenizers` handles Unicode differently from Python's tokenizers. */
import { asConfig } from '../models/json-config.ts';

/** JavaScript's \s includes the byte order mark and excludes U+0085, unlike this class. */
const SPACE = '\\p{White_Space}';
const WORD = '\\p{Alphabetic}\\p{M}\\p{Nd}\\p{Pc}\\p{Join_Control}';
const GPT2_WORDS =
  `'s|'t|'re|'ve|'m|'ll|'d| ?\\p{L}+| ?\\p{N}+| ?[^${SPACE}\\p{L}\\p{N}]+|` +
  `${SPACE}+(?![^${SPACE}])|${SPACE}+`;
/** The Chinese characters beyond U+FFFF that BERT treats as separate words. */
const RARE_CHINESE = '[\u{20000}-\u{2A6DF}\u{2A700}-\u{2B81F}\u{2B920}-\u{2CEAF}\u{2F800}-\u{2FA1F}]';

export function correctNormalizer(normalizer: unknown): unknown {
  const { type, normalizers, lowercase, handle_chinese_chars } = asConfig(normalizer);
  if (type === 'Sequence' && Array.isArray(normalizers))
    return { type, normalizers: normalizers.map(correctNormalizer) };
  const before: unknown[] = [];
  // JavaScript lowercases a capital sigma differently at the end of a word.
  if (type === 'Lowercase' || lowercase === true)
    before.push({ type: 'Replace', pattern: { String: 'Σ' }, content: 'σ' });
  if (handle_chinese_chars === true)
    before.push({ type: 'Replace', pattern: { Regex: RARE_CHINESE }, content: ' $& ' });
  return before.length === 0 ? normalizer : { type: 'Sequence', normalizers: [...before, normalizer] };
}

export function correctPreTokenizer(preTokenizer: unknown): unknown {
  const { type, pretokenizers, individual_digits, use_regex, add_prefix_space } = asConfig(preTokenizer);
  if (type === 'Sequence' && Array.isArray(pretokenizers))
    return { type, pretokenizers: pretokenizers.map(correctPreTokenizer) };
  if (type === 'Digits') return matching(`\\P{N}+|\\p{N}${individual_digits === true ? '' : '+'}`);
  if (type === 'Whitespace') return matching(`[${WORD}]+|[^${WORD}${SPACE}]+`);
  if (type === 'WhitespaceSplit') return matching(`[^${SPACE}]+`);
  if (type === 'ByteLevel' && use_regex !== false && add_prefix_space !== true)
    return { type: 'Sequence', pretokenizers: [matching(GPT2_WORDS), { type, use_regex: false }] };
  return preTokenizer;
}

/** A pre-tokenizer whose words are the matches of a regular expression. */
function matching(Regex: string): unknown {
  return { type: 'Split', pattern: { Regex }, invert: true };
}
