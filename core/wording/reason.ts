/**
 * Reasons: why a node refused a request or made a decision.
 *
 * The core states a reason as a code with arguments, and `explain` turns it into English with the table in `tables/`.
 * Digests and simulated message sizes cover only the code and the arguments, so the wording can change freely. Codes
 * are published, and must keep their meaning and their arguments. `reason-shape.ts` encodes reasons for the network and
 * the disk.
 */
import { BILLING } from './tables/billing.ts';
import { CANDIDATES } from './tables/candidates.ts';
import { CONSENT } from './tables/consent.ts';
import { GOVERNANCE } from './tables/governance.ts';
import { MEMBERSHIP } from './tables/membership.ts';
import { MODELS } from './tables/models.ts';
import { PODS } from './tables/pods.ts';
import { REQUESTS } from './tables/requests.ts';

/** The English for each code: a text, or a function of the reason's arguments. */
export const WORDINGS = {
  ...REQUESTS,
  ...CANDIDATES,
  ...CONSENT,
  ...PODS,
  ...MODELS,
  ...MEMBERSHIP,
  ...BILLING,
  ...GOVERNANCE,
};

/** A stable name for the cause of a refusal or a decision, e.g. `queue-full`. */
export type ReasonCode = keyof typeof WORDINGS;

/** The machine-readable cause of a refusal or a decision. */
export interface CodedReason {
  /** The stable name of the cause, e.g. `queue-full`. */
  readonly code: ReasonCode;
  /** The names, numbers and underlying reasons that the code's wording mentions. */
  readonly args: readonly (string | number | CodedReason)[];
}

/** A string is text from outside this core, such as a device's error. '' means none. */
export type Reason = CodedReason | string;

/** Wherever a wording takes a string, the argument may be another reason. */
type Nested<Args> = { [I in keyof Args]: string extends Args[I] ? Args[I] | CodedReason : Args[I] };
type ArgsOf<Wording> = Wording extends (...args: infer Args) => string ? Nested<Args> : [];

export function because<Code extends ReasonCode>(
  code: Code,
  ...args: ArgsOf<(typeof WORDINGS)[Code]>
): CodedReason {
  return { code, args };
}

export function codeOf(reason: CodedReason['args'][number] | null | undefined): ReasonCode | null {
  return typeof reason === 'object' && reason !== null ? reason.code : null;
}

/** Returns a reason in English, without a capital or a full stop. */
export function explain(reason: Reason): string {
  if (typeof reason === 'string') return reason;
  const wording = WORDINGS[reason.code] as string | ((...args: unknown[]) => string);
  if (typeof wording === 'string') return wording;
  return `${wording(...reason.args.map((arg) => (typeof arg === 'number' ? arg : explain(arg))))}`;
}

/** Returns the JSON field that accompanies a reason's English, or no field if the reason has no code. */
export function reasonField(reason: Reason): { readonly reason?: CodedReason } {
  return typeof reason === 'string' ? {} : { reason };
}

/** Like `reasonField`, for a rejected candidate, whose `reason` field holds the English. */
export function codeField(reason: Reason): { readonly code?: string } {
  return typeof reason === 'string' ? {} : { code: reason.code };
}

const MAX_NESTING = 8;

/** Checks untrusted JSON. A later release's code fails the check, so readers fall back to the English beside it. */
export function isCodedReason(json: unknown, depth = 0): json is CodedReason {
  const { code, args } = (json ?? {}) as Record<string, unknown>;
  if (
    typeof code !== 'string' ||
    !Object.hasOwn(WORDINGS, code) ||
    !Array.isArray(args) ||
    depth > MAX_NESTING
  )
    return false;
  return (
    args.length >= countArgs(code as ReasonCode) &&
    args.every((arg) => typeof arg === 'string' || Number.isFinite(arg) || isCodedReason(arg, depth + 1))
  );
}

export function countArgs(code: ReasonCode): number {
  const wording = WORDINGS[code];
  return typeof wording === 'string' ? 0 : wording.length;
}
