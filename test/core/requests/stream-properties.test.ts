import { expect } from 'chai';
import fc from 'fast-check';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import { Rig, SECOND_US } from '../../support/rig.ts';
import { Call, emitPiece, finishJob, runOf, jobCancelsOf } from '../../support/streaming-rig.ts';
import { itProperty } from '../../support/property.ts';

/** Repeated entries are drawn more often. */
const STEPS = [
  ...Array<string>(10).fill('deliver'),
  ...Array<string>(6).fill('emit'),
  'pump',
  'pump',
  'pump',
  'lose',
  'duplicate',
  'duplicate',
  'wait',
  'cancel',
  'finish',
  'restart',
];
const scripts = fc.record({
  model: fc.constantFrom('a', 'b'),
  steps: fc.array(fc.tuple(fc.constantFrom(...STEPS), fc.nat(20)), {
    minLength: 15,
    maxLength: 60,
    size: 'max',
  }),
});

const runningOn = (rig: Rig): Envelope[] => [...rig.stations.values()].flatMap(({ inferring }) => inferring);

/** Plays a script against one streamed request: the network loses, duplicates and reorders messages, and remote nodes restart. */
function play(
  model: string,
  steps: readonly (readonly [string, number])[],
): { call: Call; hasCancelled: boolean } {
  const rig = new Rig().start();
  const call = new Call(rig, { model });
  const emitted = new Map<Envelope, number>();
  let hasCancelled = false;
  for (const [step, pick] of steps) {
    const job = runningOn(rig).at(pick % Math.max(1, runningOn(rig).length));
    const between = rig.wire.filter(({ from, to }) => from >= 0 && from !== to && rig.stations.has(to));
    const message = between.at(pick % Math.max(1, between.length));
    if (step === 'emit' && job !== undefined) {
      emitPiece(rig, job, emitted.get(job) ?? 0);
      emitted.set(job, (emitted.get(job) ?? 0) + 1);
      rig.deliver(rig.wire.pop()!);
    } else if (step === 'finish' && job !== undefined && pick < 7) finishJob(rig, job);
    else if (step === 'pump') rig.pump();
    else if (step === 'wait') rig.advance(pick * 100_000);
    else if (step === 'cancel' && pick < 7) {
      call.cancel();
      hasCancelled = true;
    } else if (step === 'restart' && pick < 7) rig.boot(pick < 2 ? 'brazil-front' : call.server);
    else if (message !== undefined && ['deliver', 'lose', 'duplicate'].includes(step)) {
      if (step !== 'duplicate') rig.wire.splice(rig.wire.indexOf(message), 1);
      if (step !== 'lose') rig.deliver(message);
    }
  }
  rig.pump();
  return { call, hasCancelled };
}

describe('properties of streams', () => {
  itProperty(
    'R5.3-5, R5.3-6: the user gets the pieces of one run in order, then one outcome, and no job is left',
    scripts,
    ({ model, steps }) => {
      const { call, hasCancelled } = play(model, steps);
      const { rig } = call;
      rig.advance(5 * SECOND_US);
      const stopped = jobCancelsOf(rig).map(runOf);
      if (hasCancelled || call.outcomes.length > 0)
        expect(stopped).to.include.members(runningOn(rig).map(runOf));
      for (let round = 0; round < 4; round++) {
        for (const job of runningOn(rig)) finishJob(rig, job);
        rig.pump();
        rig.advance(4 * SECOND_US);
      }
      expect(call.outcomes).to.have.length(1);
      expect(call.indexes).to.deep.equal(call.indexes.map((_, i) => i));
      expect(rig.mail.at(-1), 'the outcome comes last').to.equal(rig.outcomes('ann', 1)[0]);
      const runs = call.pieces.map(({ content }) => content.hash.split(' ')[0]);
      if (call.outcomes[0] === 'OK') runs.push(call.answer.answer.hash);
      expect(new Set(runs).size).to.be.at.most(1);
      if (call.outcomes[0] === 'OK' && !hasCancelled) expect(stopped).not.to.include(call.answer.answer.hash);
      for (const { node } of rig.stations.values()) expect(node.compute?.jobs ?? []).to.deep.equal([]);
      return call.indexes.length > 0;
    },
    { seed: 535, runs: 150 },
  );
});
