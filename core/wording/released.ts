/** Reads reasons that may come from another release: the replies of other nodes, and the files of stored runs. */
import { RELEASED_SENTENCES } from './core-wordings.ts';
import { readReason } from './reason-shape.ts';
import { countArgs, explain, isCodedReason, type Reason, type ReasonCode } from './reason.ts';

/** The released sentences are short. A longer text comes from a faulty node, and could make the patterns slow. */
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
  return rest === undefined ? received : explainReceived(first!) + separator + explainReceived(rest);
}

function numberOrName(value: string): number | string {
  return /^(0|[1-9]\d{0,14})$/.test(value) ? Number(value) : value;
}

/** Like `explain`, for a reason that a node of any release may have sent. */
export function explainReceived(received: Reason): string {
  return explain(upgradeReason(received));
}

/** Returns the reason in a JSON reply or record, given its text and the `reason` field beside it, if there is one. */
export function reasonOfJson(text: string, reason?: unknown): Reason {
  return isCodedReason(reason) ? reason : upgradeReason(readReason(text));
}
