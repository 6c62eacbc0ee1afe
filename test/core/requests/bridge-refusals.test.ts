import { expect } from 'chai';
import { CROSS, type Refused } from '../../../core/schema/kinds.ts';
import { ERROR_CODES, REJECTION_REASONS } from '../../../core/schema/outcomes.ts';
import { simulate } from '../../../sim/run/simulate.ts';
import { loadScenario } from '../../../sim/run/load.ts';
import { envelopeOf, Rig } from '../../support/rig.ts';

const describeRefusal = ({ code, rejected }: Refused): string =>
  `${ERROR_CODES[code]}: ${rejected.map(({ reason }) => REJECTION_REASONS[reason]).join(', ')}`;

describe('a bridge that refuses a request', () => {
  for (const [reason, from, want, path] of [
    ['region not allowed', 'front', { model: 'b', allowedRegions: ['eu'] }, ['france']],
    ['already forwarded between clusters', 'front', { model: 'b' }, ['japan', 'france']],
    ['no peering in force', 'compute-1', { model: 'b' }, ['france']],
  ] as const)
    it(`gives its reason: ${reason}`, () => {
      const rig = new Rig().start();
      const body = { want: rig.want(want as never), path, waitUs: null };
      const sent = rig.deliver(envelopeOf(CROSS, rig.peer(from), rig.peer('brazil-front'), body));
      expect(sent.map((one) => describeRefusal(one.body as Refused))).to.deep.equal([
        `NO_ELIGIBLE_NODE: ${reason}`,
      ]);
    });

  it('reports unpaid bills, not the region, as the cause', () => {
    const { world } = simulate(loadScenario('scenarios/neighbour-owes.yaml'));
    const refused = world.users.requests.filter(({ code }) => ERROR_CODES[code] === 'NO_ELIGIBLE_NODE');
    expect([...new Set(refused.map((one) => one.refused!.detail))]).to.deep.equal([
      'another cluster refused the request: the home cluster has unpaid bills',
    ]);
  }).timeout(60_000);
});
