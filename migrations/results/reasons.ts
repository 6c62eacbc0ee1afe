/** Gives reason codes to the sentences in the runs of releases up to 0.2.0. */
import { countArgs, explain, type Reason, type ReasonCode } from '../../core/wording/reason.ts';
import { RELEASED_SENTENCES } from './sentences.ts';

/** The released sentences are short. A longer text is not among them, and could make the patterns slow. */
const MAX_LENGTH = 512;

/** An argument within a sentence is a name or a number. One that follows a colon or precedes a comma is a reason. */
const ARGUMENT = /(^\{\}(?=[,;])|(?<=: )\{\}$)|\{\}/g;

/** A specific sentence may also match a more general one, so short sentences and those that end in an argument come last. */
const RULES = Object.entries(RELEASED_SENTENCES)
  .sort(
    ([left], [right]) =>
      Number(left.endsWith('{}')) - Number(right.endsWith('{}')) || right.length - left.length,
  )
  .map(([sentence, code]) => ruleOf(sentence, code));

function ruleOf(
  sentence: string,
  code: ReasonCode,
): { code: ReasonCode; pattern: RegExp; isNested: boolean[] } {
  const isNested: boolean[] = [];
  const source = sentence
    .replaceAll(/[.*+?^$()[\]|\\]/g, '\\$&')
    .replaceAll(ARGUMENT, (_, nested?: string) => {
      isNested.push(nested !== undefined);
      return nested === undefined ? '((?:(?![:;] ).)+?)' : '(.+)';
    });
  return { code, pattern: new RegExp(`^${source}$`), isNested };
}

/** Gives an earlier release's sentence its code. In other text, it rewords the clauses that it recognises. */
export function upgradeReason(received: Reason): Reason {
  if (typeof received !== 'string' || received === '' || received.length > MAX_LENGTH) return received;
  for (const { code, pattern, isNested } of RULES) {
    const values = pattern.exec(received)?.slice(1, 1 + countArgs(code));
    if (values !== undefined)
      return {
        code,
        args: values.map((value, i) => (isNested[i] ? upgradeReason(value) : numberOrName(value))),
      };
  }
  const [, first, separator, rest] = /^(.+?)([:;] )(.+)$/.exec(received) ?? [];
  return rest === undefined
    ? received
    : explain(upgradeReason(first!)) + separator + explain(upgradeReason(rest));
}

function numberOrName(value: string): number | string {
  return /^(0|[1-9]\d{0,14})$/.test(value) ? Number(value) : value;
}
