/** The kinds of warning that an aggregate run gives, and the type of each. */
import type { Warning, WarningType } from '../base/warnings.ts';

const TYPES = {
  'ignored-input': 'note',
  'no-effect': 'note',
  unchecked: 'note',
  calendar: 'note',
  'council-seats': 'note',
  'price-cut': 'note',
  'mean-size': 'note',
  'tight-deadline': 'note',
  'few-incomes': 'note',
  'low-incomes': 'note',
  'lost-revenue': 'note',
  drift: 'note',
  budgets: 'note',
  'vote-timing': 'note',
  'tariff-refused': 'result',
  'equal-revenue': 'result',
  insolvency: 'result',
  'last-member': 'result',
  'no-quorum': 'result',
  'lost-votes': 'result',
  'order-of-votes': 'result',
  'not-decided': 'result',
  overload: 'result',
  unsupported: 'invalid',
  'contradicted-use': 'invalid',
  'closed-loop': 'invalid',
  'vote-blocked': 'invalid',
  overflow: 'invalid',
} as const satisfies Record<string, WarningType>;

export type AggregateWarningKind = keyof typeof TYPES;

export function warningOf(kind: AggregateWarningKind, text: string): Warning {
  return { type: TYPES[kind], kind, text };
}
