import { expect } from 'chai';
import fc from 'fast-check';
import { restart, salvage } from '../../support/large-pods.ts';
import { itProperty } from '../../support/property.ts';
import { envelopeOf, type NodeSpec, type Rig } from '../../support/rig.ts';
import { Assembly, change } from './assembly.ts';
import { DOCUMENTS } from '../../../core/documents/documents.ts';
import { NODE_KEY } from '../../../core/schema/disk-records.ts';

const MEMBER: NodeSpec = { name: 'member', cluster: 'home', region: 'eu/fr', types: ['compute'] };

function decide(assembly: Assembly): void {
  assembly.vote(1, assembly.propose(1, 'policy', [change('parameter', { name: 'retries', value: 1 })]), true);
  assembly.advance(70);
}

/** Gives the validator the admissions of all nodes, as its driver does after each boot. */
function supplyBoard(rig: Rig): void {
  const { attestations, record, seeds, models } = rig.node('n1').given;
  const body = {
    admitted: [...rig.stations.keys()].map((subject) => ({ subject, untilWallUs: Number.MAX_SAFE_INTEGER })),
    overrides: { attestations, record, seeds, models, peerings: [] },
    certificate: null,
    partners: [],
    departed: [],
  };
  rig.deliver(envelopeOf(DOCUMENTS, rig.peer('operator 1 of home'), rig.peer('n1'), body));
}

/** Makes decisions, and rolls the validator's disk back to before the last `lost` of them. */
function loseDecisions(
  members: readonly NodeSpec[],
  kept: number,
  lost: number,
  recover = salvage,
): Assembly {
  const assembly = new Assembly(1, members).found();
  const { disk } = assembly.rig.station('n1');
  for (let i = 0; i < kept; i++) decide(assembly);
  const backup = [...disk];
  for (let i = 0; i < lost; i++) decide(assembly);
  expect(assembly.heights()).to.deep.equal([kept + lost]);
  for (const { name } of members) assembly.rig.crash(name);
  disk.clear();
  for (const [key, record] of backup) disk.set(key, record);
  recover(assembly.rig, 'n1');
  supplyBoard(assembly.rig);
  return assembly;
}

describe('a sole validator that has lost decisions', function () {
  this.timeout(120_000);

  itProperty(
    'R6.1-12: signs no second entry at their heights, however late the member that has them returns',
    fc.record({ kept: fc.nat(1), lost: fc.integer({ min: 1, max: 3 }), awaySeconds: fc.nat(90) }),
    ({ kept, lost, awaySeconds }) => {
      const assembly = loseDecisions([MEMBER], kept, lost);
      const signed = [...assembly.stateOf('member').archive.chain.names];
      decide(assembly);
      assembly.advance(awaySeconds);
      restart(assembly.rig, 'member');
      assembly.advance(40);
      for (const node of ['n1', 'member'])
        expect(assembly.stateOf(node).archive.chain.names.slice(0, -1)).to.deep.equal(signed);
      return true;
    },
    { seed: 825, runs: 12 },
  );

  it('continues without an absent member once its operator appoints it again', () => {
    const assembly = loseDecisions([MEMBER], 1, 1);
    decide(assembly);
    expect(assembly.heights()).to.deep.equal([1]);
    assembly.appoint(1, 'n1');
    assembly.advance(30);
    expect(assembly.heights()).to.deep.equal([3]);
  });

  it('signs nothing after a salvage until it is appointed, if no other node could have its decisions', () => {
    const assembly = loseDecisions([], 1, 1);
    decide(assembly);
    expect(assembly.heights()).to.deep.equal([1]);
    assembly.appoint(1, 'n1');
    assembly.advance(30);
    expect(assembly.heights()).to.deep.equal([3]);
  });

  it('continues by itself after a full restore, if the cluster has no other node', () => {
    const assembly = loseDecisions([], 1, 1, (rig, name) => {
      rig.station(name).disk.delete(NODE_KEY);
      restart(rig, name);
    });
    decide(assembly);
    expect(assembly.heights()).to.deep.equal([2]);
  });
});
