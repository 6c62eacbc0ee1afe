import { expect } from 'chai';
import { copyEnvelope, Envelope } from '../../../core/kernel/envelope.ts';
import { ANSWER, ASK, REFUSED } from '../../../core/schema/kinds.ts';
import { SECOND_US, type Rig } from '../../support/rig.ts';
import { itProperty } from '../../support/property.ts';
import { applyAction, actionSequences, startMixed, type Action } from '../../support/random-steps.ts';

/** Gateways that cache every outcome. The all-in-one node caches only two. */
const REMEMBERING = ['front', 'brazil-front'];

/** Returns the distinct outcomes received, keyed by user, gateway and request number. */
function outcomesOf(rig: Rig): Map<string, Set<string>> {
  const reported = new Map<string, Set<string>>();
  for (const { kind, from, to, n, body } of rig.mail) {
    if ((kind !== ANSWER && kind !== REFUSED) || !REMEMBERING.includes(rig.cast.nameOf(from))) continue;
    const key = `${rig.cast.nameOf(to)} of ${rig.cast.nameOf(from)}, ${n}`;
    if (!reported.has(key)) reported.set(key, new Set());
    reported.get(key)!.add(JSON.stringify([kind, body]));
  }
  return reported;
}

function settle(rig: Rig): void {
  rig.isInferring = true;
  rig.pump();
  rig.advance(65 * SECOND_US);
}

describe('properties of request outcomes', () => {
  itProperty(
    'R5.3-2: replaying all earlier messages changes no outcome',
    actionSequences({ withStrays: false, withCrashes: false, maxLength: 40 }),
    (script) => {
      const rig = startMixed();
      const asked: Envelope[] = [];
      rig.drops = (envelope) => {
        if (envelope.kind === ASK) asked.push(envelope);
        return false;
      };
      for (const action of script) applyAction(rig, action);
      settle(rig);
      const before = outcomesOf(rig);
      const sent = [...rig.sent, ...asked].filter(({ from, to }) => from >= 0 && rig.stations.has(to));
      for (const envelope of sent) rig.deliver(copyEnvelope(envelope, new Envelope()));
      settle(rig);
      expect(asked.length).to.be.at.least(before.size);
      for (const [request, reported] of outcomesOf(rig)) {
        if (before.has(request)) expect([...reported], request).to.deep.equal([...before.get(request)!]);
      }
      return before.size > 2;
    },
    { seed: 51, runs: 100 },
  );

  itProperty(
    'R5.3-2: every request that reaches a gateway ends, despite compute node crashes and message loss',
    actionSequences({ withStrays: false, maxLength: 50 }),
    (script) => {
      const rig = startMixed();
      const reached = new Set<string>();
      rig.drops = ({ kind, from, to, n }) => {
        if (kind === ASK) reached.add(`${from} ${to} ${n}`);
        return false;
      };
      for (const action of script) applyAction(rig, sparingGateways(action));
      settle(rig);
      const ended = new Set(
        rig.sent
          .filter(({ kind }) => kind === ANSWER || kind === REFUSED)
          .map(({ from, to, n }) => `${to} ${from} ${n}`),
      );
      for (const request of reached) expect(ended.has(request), request).to.equal(true);
      return reached.size > 2;
    },
    { seed: 52, runs: 150 },
  );
});

/** Redirects crashes and reboots to the second and fifth nodes, which are compute-only. */
function sparingGateways(action: Action): Action {
  if (action.do !== 'crash' && action.do !== 'reboot') return action;
  return { ...action, node: action.node % 2 === 0 ? 1 : 4 };
}
