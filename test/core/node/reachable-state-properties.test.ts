import { expect } from 'chai';
import { Outbox } from '../../../core/kernel/envelope.ts';
import { receive, wake } from '../../../core/node/node.ts';
import { cloneNode, diffNodes, foldNode, READY, type Node } from '../../../core/node/node-state.ts';
import { Encoder } from '../../../core/node/codec.ts';
import { decodeEnvelope } from '../../../core/node/codec.ts';
import { Envelope } from '../../../core/kernel/envelope.ts';
import { ANSWER, REFUSED } from '../../../core/schema/kinds.ts';
import { ERROR_CODES, NOT_READY, OK } from '../../../core/schema/outcomes.ts';
import { deepFreeze, SECOND_US, type Rig, type RigNode } from '../../support/rig.ts';
import { itProperty } from '../../support/property.ts';
import {
  MIXED_ROLES,
  applyAction,
  actionSequences,
  startMixed,
  type Action,
} from '../../support/random-steps.ts';

function reach(script: readonly Action[]): Rig {
  const rig = startMixed();
  for (const action of script) applyAction(rig, action);
  return rig;
}

const foldOf = (node: Node): string => foldNode(node).hex();

/** The bytes of everything in an outbox. */
function bytesOf(rig: Rig, out: Outbox): string[] {
  const encoder = new Encoder(rig.cast);
  return Array.from({ length: out.count }, (_, i) =>
    Buffer.from(encoder.envelope(out.at(i))).toString('hex'),
  );
}

function hasOpenWork({ node }: RigNode): boolean {
  const searchers = [node.gateway?.searcher, node.bridge?.outward, node.bridge?.inward];
  return (
    searchers.some((searcher) => (searcher?.searches.size ?? 0) > 0) || (node.compute?.jobs.length ?? 0) > 0
  );
}

const isInteresting = (rig: Rig): boolean => [...rig.stations.values()].some(hasOpenWork);

describe('properties of reachable node states', () => {
  itProperty(
    'an early wake changes no state and sends nothing',
    actionSequences(),
    (script) => {
      const rig = reach(script);
      let early = 0;
      for (const station of rig.stations.values()) {
        const now = rig.nowOf(station);
        if (!station.isUp || now.monoUs >= station.node.wakeAtUs) continue;
        early++;
        const before = foldOf(station.node);
        const out = new Outbox();
        wake(station.node, now, out);
        expect(out.count).to.equal(0);
        expect(foldOf(station.node)).to.equal(before);
      }
      return early > 0 && isInteresting(rig);
    },
    { seed: 11, runs: 250 },
  );

  itProperty(
    'every wake sets the next alarm in the future',
    actionSequences(),
    (script) => {
      const rig = reach(script);
      rig.nowUs += script.length * 200_000;
      for (const station of rig.stations.values()) {
        if (!station.isUp) continue;
        rig.wake(station.name);
        expect(station.node.wakeAtUs).to.be.greaterThan(rig.nowOf(station).monoUs);
      }
      return isInteresting(rig);
    },
    { seed: 12, runs: 150 },
  );

  itProperty(
    'a clone is equal, shares no mutable state, and behaves identically on the same input',
    actionSequences(),
    (script) => {
      const rig = reach(script);
      const isWorthIt = isInteresting(rig);
      for (const station of rig.stations.values()) {
        const { node } = station;
        const original = foldOf(node);
        const inAlarm = cloneNode(node);
        const inFuture = cloneNode(node);
        expect(diffNodes(node, inAlarm)).to.deep.equal([]);
        expect(foldOf(inAlarm)).to.equal(original);

        // Running the clones must not affect the original.
        const now = rig.nowOf(station);
        const out = new Outbox();
        wake(inAlarm, { ...now, monoUs: now.monoUs + 4 * SECOND_US }, out);
        const later = { ...now, monoUs: now.monoUs + 70 * SECOND_US };
        for (const envelope of rig.sent.slice(-40)) {
          if (envelope.to === node.self) receive(inFuture, now, envelope, out);
        }
        wake(inFuture, later, out);
        out.clear();
        expect(foldOf(node)).to.equal(original);

        // Give the original and a new clone the same input.
        const twin = cloneNode(node);
        const outHere = new Outbox();
        const outThere = new Outbox();
        wake(node, later, outHere);
        wake(twin, later, outThere);
        expect(bytesOf(rig, outThere)).to.deep.equal(bytesOf(rig, outHere));
        expect(foldOf(twin)).to.equal(foldOf(node));
        expect(diffNodes(twin, node)).to.deep.equal([]);
      }
      return isWorthIt;
    },
    { seed: 13, runs: 150 },
  );

  itProperty(
    'digests and sent bytes do not depend on peer numbering',
    actionSequences({ withStrays: false }),
    (script) => {
      const rig = startMixed();
      const { names } = rig.cast;
      const other = startMixed([...names.slice(7), ...names.slice(0, 7)].reverse());
      const encoders = [new Encoder(rig.cast), new Encoder(other.cast)];
      const hex = (encoder: Encoder, envelope: Envelope): string =>
        Buffer.from(encoder.envelope(envelope)).toString('hex');
      for (const action of script) {
        applyAction(rig, action);
        applyAction(other, action);
      }
      expect(other.sent.length).to.equal(rig.sent.length);
      rig.sent.forEach((envelope, i) => {
        expect(hex(encoders[1], other.sent[i])).to.equal(hex(encoders[0], envelope));
      });
      for (const { name, node } of rig.stations.values()) {
        const here = foldOf(node);
        const there = foldOf(other.node(name));
        expect(there, name).to.equal(here);
      }
      return isInteresting(rig);
    },
    { seed: 14, runs: 80 },
  );

  itProperty(
    'R5.3-2: a request has one terminal outcome despite message loss, duplication and reordering',
    actionSequences({ withStrays: false, withCrashes: false, maxLength: 60 }),
    (script) => {
      const rig = startMixed();
      for (const action of script) applyAction(rig, action);
      rig.isInferring = true;
      rig.pump();
      rig.advance(65 * SECOND_US);
      let answered = 0;
      for (const user of ['ann', 'ben']) {
        for (const gateway of ['front', 'brazil-front']) {
          for (let n = 1; n <= 12; n++) {
            const reported = rig
              .outcomes(user, n)
              .filter(({ from }) => from === rig.peer(gateway))
              .map(({ kind, body }) => JSON.stringify([kind, body]));
            expect(new Set(reported).size, reported.join(' | ')).to.be.at.most(1);
            answered += reported.length;
          }
        }
      }
      for (const { node } of rig.stations.values()) {
        for (const searcher of [node.gateway?.searcher, node.bridge?.outward, node.bridge?.inward]) {
          expect(searcher?.searches.size ?? 0, 'no search outlives its deadline').to.equal(0);
          expect(searcher?.inFlight.size ?? 0, 'no request is counted as in flight').to.equal(0);
          expect(searcher?.retriesInFlight ?? 0).to.equal(0);
        }
      }
      return answered > 2;
    },
    { seed: 15, runs: 150 },
  );

  itProperty(
    'every sent message decodes, and refusals carry valid error codes',
    actionSequences(),
    (script) => {
      const rig = reach(script);
      const encoder = new Encoder(rig.cast);
      const read = new Envelope();
      for (const envelope of rig.sent) {
        expect(decodeEnvelope(encoder.envelope(envelope), rig.cast, read)).to.equal(null);
        if (envelope.kind === REFUSED) {
          const { code, retryAfterUs } = envelope.body;
          expect(code).to.be.within(OK + 1, ERROR_CODES.length - 1);
          if (code === NOT_READY) expect(retryAfterUs).to.be.greaterThan(0);
        }
        if (envelope.kind === ANSWER) expect(envelope.body.answer.hash).to.be.a('string');
      }
      return rig.sent.length > 100;
    },
    { seed: 16, runs: 60 },
  );

  it('all nodes of the test federation start and become ready', () => {
    const rig = startMixed();
    expect([...rig.stations.values()].every(({ node }) => node.phase === READY)).to.equal(true);
    expect(MIXED_ROLES.length).to.equal(rig.stations.size);
    deepFreeze(MIXED_ROLES);
  });
});
