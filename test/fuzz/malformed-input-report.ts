import { expect } from 'chai';
import { ALL_KINDS } from '../support/arbitraries.ts';
import type { MalformedInputReport } from './malformed-input.ts';

/** The reasons for rejecting input. A run must trigger each of them. */
const REFUSALS = [
  'truncated',
  'trailing-bytes',
  'too-large',
  'bad-magic',
  'bad-version',
  'unknown-type',
  'unknown-operation',
  'out-of-range',
  'too-many-items',
  'bad-text',
  'bad-peer',
  'not-canonical',
  'sent by a remote device',
];
const STATES = [
  'loading',
  'storing',
  'signing',
  'ready',
  'busy',
  'waiting for an index node',
  'holding cached outcomes',
];
/** A generous bound on the mean CPU time per input, which catches steps that scan a large structure. */
const MAX_MEAN_US = 5_000;

/** Asserts that a run covered every rejection reason, message kind and node state. */
export function expectFullCoverage(report: MalformedInputReport): void {
  const { refused, receivedOfKind, taken, counted, inputs, meanUs } = report;
  const total = (counts: ReadonlyMap<string, number>): number =>
    [...counts.values()].reduce((sum, more) => sum + more, 0);
  expect(
    total(refused) + total(receivedOfKind),
    'every input was either rejected with a reason or delivered',
  ).to.equal(inputs);
  expect(total(taken) + total(counted)).to.equal(total(receivedOfKind));
  for (const refusal of REFUSALS) expect(refused.get(refusal) ?? 0, refusal).to.be.greaterThan(0);
  for (const { name } of ALL_KINDS) expect(receivedOfKind.get(name) ?? 0, name).to.be.greaterThan(10);
  for (const state of STATES) expect(counted.get(state) ?? 0, `refused when ${state}`).to.be.greaterThan(10);
  for (const state of STATES.slice(3))
    expect(taken.get(state) ?? 0, `accepted when ${state}`).to.be.greaterThan(10);
  expect(total(receivedOfKind) / inputs, 'share of inputs that reach the node').to.be.within(0.2, 0.8);
  expect(meanUs).to.be.below(MAX_MEAN_US);
}
