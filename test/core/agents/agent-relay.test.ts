import { expect } from 'chai';
import fc from 'fast-check';
import { KINDS, nameOfKind } from '../../../core/node/protocol.ts';
import { AGENT_STATE, AGENTS_FOUND, STEP_RESULT } from '../../../core/schema/kinds.ts';
import { envelopesOfKind } from '../../support/arbitraries.ts';
import { poolOf } from '../../support/random-steps.ts';
import { Rig } from '../../support/rig.ts';

describe("a gateway that relays an agent host's reply", () => {
  for (const kind of [AGENT_STATE, AGENTS_FOUND, STEP_RESULT])
    it(`sends ${nameOfKind(kind)} to its owner, but never to itself`, () => {
      const rig = new Rig().start();
      const [sample] = fc.sample(envelopesOfKind(KINDS[kind]!, poolOf(rig)), { seed: 1, numRuns: 1 });
      const receiversFor = (owner: string): number[] => {
        const route = { from: rig.peer('compute-1'), to: rig.peer('front'), origin: rig.peer(owner) };
        return rig.deliver(Object.assign(sample, route)).map(({ to }) => to);
      };
      expect(receiversFor('ann')).to.deep.equal([rig.peer('ann')]);
      expect(receiversFor('front')).to.deep.equal([]);
    });
});
