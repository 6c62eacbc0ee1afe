import { explain, isCodedReason, type CodedReason } from '../../core/wording/reason.ts';

type InEnglish<T> = T extends CodedReason
  ? string
  : T extends object
    ? { [K in keyof T]: InEnglish<T[K]> }
    : T;

/** Returns a copy of plain data in which each reason is replaced by the text that users see. */
export function inEnglish<T>(value: T): InEnglish<T>;
export function inEnglish(value: unknown): unknown {
  if (isCodedReason(value)) return explain(value);
  if (Array.isArray(value)) return value.map(inEnglish);
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([name, field]) => [name, inEnglish(field)]));
}
