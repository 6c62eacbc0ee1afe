import { expect } from 'chai';
import type { Summary } from '../../../sim/record/summary.ts';
import { findMainEffect } from '../../../viz/pair/main-effect.ts';

const withFailures = (failed: number, ended = 1_000, open = 0) => ({
  total: ended + open,
  ok: ended - failed,
  open,
  errors: { BUSY: failed },
});
const voted = (fate: string) => [{ proposal: 'raise', cluster: 'france', fate }];
const elected = (...names: string[]) => [{ proposal: 'raise', cluster: 'france', elected: names }];
const INVALID = [{ type: 'invalid', kind: 'too-short', text: 'the run is too short' }];
const BASE = {
  verdict: 'pass',
  invariants: { 'one-outcome': { violated: 0 } },
  decisions: elected('ann', 'bob'),
  simulatedUs: 1e6,
  requests: withFailures(10),
  latencyMs: { p95: 1_000 },
  messages: { ask: 5_000 },
  proposals: voted('passed'),
  pods: { total: 50, ended: { written: 50 } },
  money: [1e6, 2e6].map((cashMicros) => ({ cluster: 'france', currency: 'EUR', cashMicros })),
};

describe('the main effect of a pair', () => {
  for (const [changes, text, column, view] of [
    [
      { requests: withFailures(90), latencyMs: { p95: 1_100 } },
      '90 of 1,000 requests failed, against 10 of 1,000',
      'failed_per_s',
      'metrics',
    ],
    [
      { requests: withFailures(11), latencyMs: { p95: 2_000 } },
      'latency was 2,000 ms, against 1,000 ms',
      'latency_p95_s',
      'requests',
    ],
    [{ requests: withFailures(90, 1_000, 5) }, '90 of 1,000 requests failed', 'failed_per_s', 'metrics'],
    [{ requests: withFailures(20, 2_000) }, '1,980 requests were answered', 'answered_per_s', 'metrics'],
    [
      { pods: { total: 50, ended: { written: 45, NO_HOST: 5 } } },
      '5 of 50 pod requests failed',
      'pod_failures_per_s',
      'map',
    ],
    [
      { money: [{ ...BASE.money[0], cashMicros: -3e6 }] },
      'cash was −3 EUR, against 2 EUR',
      'cash',
      'metrics',
    ],
    [
      { proposals: voted('rejected'), requests: withFailures(90) },
      '“rejected” in run B',
      'failed_per_s',
      'decisions',
    ],
    [
      { requests: withFailures(0, 950) },
      'In run B, 950 requests were answered, against 990 in run A; 0 of 950',
      'answered_per_s',
      'metrics',
    ],
    [
      { requests: withFailures(5, 500), latencyMs: { p95: 100 } },
      'In run B, 495 requests were answered, against 990 in run A.',
      'answered_per_s',
      'metrics',
    ],
    [
      { pods: { total: 99, ended: { written: 90, NO_HOST: 9 } } },
      'In run B, 90 pod requests succeeded, against 50',
      'pod_failures_per_s',
      'map',
    ],
    [
      { verdict: 'violated', invariants: { 'one-outcome': { violated: 1 } } },
      'Only run B violated an invariant',
      undefined,
      'map',
    ],
    [
      { verdict: 'violated', reasons: ['91 % succeeded'], requests: withFailures(90) },
      'Only run B missed an expectation: 91 % succeeded. In run B, 90 of',
      'failed_per_s',
      'metrics',
    ],
    [
      { verdict: 'violated', typedWarnings: INVALID, requests: withFailures(90) },
      'Only run B gave invalid figures: the run is too short.',
      undefined,
      undefined,
    ],
    [
      { decisions: elected('cy', 'ann'), messages: { ask: 50_000 } },
      'elected ann and cy in run B, but ann and bob in run A. In run B, 50,000 messages',
      'messages_per_s',
      'decisions',
    ],
    [{ decisions: elected('bob', 'ann') }, 'The main results are the same', undefined, undefined],
    [{ requests: withFailures(30), latencyMs: { p95: 9_000 } }, '30 of 1,000', 'failed_per_s', 'metrics'],
    [{ simulatedUs: 2e6 }, 'Run A is shorter', undefined, undefined],
    [{}, 'the same in both runs', undefined, undefined],
  ] as const)
    it(`selects the chart and the view for "${text}"`, () => {
      const effect = findMainEffect([BASE, { ...BASE, ...changes }] as unknown as [Summary, Summary]);
      expect(effect.text).to.contain(text);
      expect([effect.column, effect.target?.view]).to.deep.equal([column, view]);
    });
});
