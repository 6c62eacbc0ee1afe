import { expect } from 'chai';
import { EXTENDED, PASSED } from '../../../../core/governance/documents/documents.ts';
import { GOVERNANCE_SYNC, GOVERNANCE_GOSSIP } from '../../../../core/governance/gossip.ts';
import { SECOND_US } from '../../../support/rig.ts';
import { Assembly, change, QUICK } from '../assembly.ts';

const TRACKS = QUICK.map((track) => ({ ...track, swingUs: 20 * SECOND_US, extensionUs: 40 * SECOND_US }));

describe('a ballot that is extended after the extension would have ended', () => {
  const delays: Readonly<Record<string, (assembly: Assembly) => void>> = {
    'validators were down': (assembly) => {
      for (const node of assembly.nodes) assembly.rig.crash(node);
      assembly.advance(60);
      for (const node of assembly.nodes) assembly.rig.boot(node);
      assembly.rig.pump();
    },
    'validators were partitioned': (assembly) => {
      assembly.rig.drops = ({ kind }) => kind === GOVERNANCE_GOSSIP || kind === GOVERNANCE_SYNC;
      assembly.advance(60);
      assembly.rig.drops = () => false;
    },
  };
  for (const [why, delay] of Object.entries(delays))
    it(`R8.2-9: still gives operators time to vote if ${why}`, () => {
      const assembly = new Assembly(5, [], TRACKS).found();
      const proposal = assembly.propose(1, 'policy', [change('parameter', { name: 'retries', value: 5 })]);
      const outcome = (): number | undefined => assembly.stateOf('n1').archive.chain.outcomes.get(proposal);
      assembly.vote(1, proposal, true);
      assembly.advance(50);
      for (const by of [2, 3]) assembly.vote(by, proposal, false);
      assembly.advance(5);
      delay(assembly);
      for (let second = 0; second < 30 && outcome() === undefined; second++) assembly.advance(1);
      assembly.advance(10);
      expect(outcome()).to.equal(EXTENDED);
      for (const by of [4, 5]) assembly.vote(by, proposal, true);
      assembly.advance(30);
      expect(outcome()).to.equal(PASSED);
    });
});
