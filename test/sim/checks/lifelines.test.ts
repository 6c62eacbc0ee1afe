import { expect } from 'chai';
import { RUN } from '../../../core/schema/kinds.ts';
import { OK, OVERLOADED } from '../../../core/schema/outcomes.ts';
import { LIFELINE } from '../../../core/schema/priority.ts';
import { simulate } from '../../../sim/run/simulate.ts';
import type { UserRequest } from '../../../sim/people/users/user-request.ts';
import type { Watcher } from '../../../sim/world/watcher.ts';
import { SECOND_US } from '../../support/rig.ts';
import { load } from '../support/scenario-text.ts';

/**
 * Each model takes 0.85 s on its only node and receives 3.5 requests per second from France. Half of the
 * users have an account. Their lifeline requests, one per 20 s each, need half of the capacity.
 */
const BUSY = `
scenario: busy
duration: 45s
start: settled
regions:
  eu/fr: { label: France, latitude: 49, longitude: 2 }
  americas/us: { label: US, latitude: 37, longitude: -79 }
roundTrips: { eu/fr: { americas/us: 90ms } }
models:
  lifeos/here-v1: { memory: 8GB, reads: 8000, writes: 60 }
  lifeos/there-v1: { memory: 8GB, reads: 8000, writes: 60 }
demands: { steady: { gaps: [100%, 100%], contextTokens: [100, 100], generatedTokens: [50, 50] } }
clusters:
  france:
    region: eu/fr
    nodes:
      front: { types: [gateway, index, bridge] }
      compute: { types: [compute], gpuMemory: 24GB, models: [lifeos/here-v1] }
    economy: { lifeline: 1, people: { accounts: 50% } }
  us:
    region: americas/us
    exports: all
    nodes:
      front: { types: [gateway, index, bridge] }
      compute: { types: [compute], gpuMemory: 24GB, models: [lifeos/there-v1] }
peerings: full-mesh
users:
  - { in: france, people: 20, rate: 210/min, from: 5s, until: 35s, deadline: 30s, demand: steady, asks: [{ model: lifeos/here-v1 }] }
  - { in: france, people: 20, rate: 210/min, from: 5s, until: 35s, deadline: 30s, demand: steady, asks: [{ model: lifeos/there-v1, regions: [eu, americas] }] }
parameters: { billingDay: 20s, lifelineRequests: 1 }
`;

const at = (times: readonly number[], share: number): number =>
  times.toSorted((left, right) => left - right)[Math.floor(share * times.length)]! / SECOND_US;

describe('lifelines under load', () => {
  it('R2-5: start within 5 s at triple load, locally and across clusters, while excess requests fail fast', () => {
    const lifelines = new Set<UserRequest>();
    const watcher: Watcher = {
      onSent({ users }, envelope) {
        if (envelope.kind === RUN && envelope.body.priority === LIFELINE)
          lifelines.add(users.requestOf(envelope)!);
      },
    };
    const { requests } = simulate(load(BUSY), { watchers: [watcher] }).world.users;
    for (const model of ['lifeos/here-v1', 'lifeos/there-v1']) {
      const asked = requests.filter(({ want }) => want.model === model);
      const first = asked.filter((request) => lifelines.has(request));
      const refused = asked.filter(({ code }) => code === OVERLOADED);
      const waits = first.map(
        ({ askedUs, endedUs, answer }) => endedUs - askedUs - (answer?.computedUs ?? 0),
      );
      const refusals = refused.map(({ askedUs, endedUs }) => endedUs - askedUs);
      expect(first.length).to.be.above(8);
      expect(first.every(({ code }) => code === OK)).to.equal(true);
      expect(at(waits, 0.95)).to.be.below(5);
      expect(refused.length / asked.length).to.be.above(0.4);
      expect(at(refusals, 0.5)).to.be.below(1);
    }
  });
});
