import { expect } from 'chai';
import { PASSED } from '../../../../core/governance/documents/documents.ts';
import { extendChain } from '../../../../core/governance/log/chain.ts';
import { makeRoster } from '../../../../core/governance/log/entries.ts';
import { electorateOf, rulesAt } from '../../../../core/governance/rules/rules.ts';
import { outlivesBackup } from '../../../../core/schema/disk-records.ts';
import { Assembly, change } from '../assembly.ts';

describe('a validator appointed while offline', () => {
  /**
   * Two operators vote while the third's node is permanently down. Returns the outcome at the new validator.
   */
  function decide(isRestored = false): number | undefined {
    const assembly = new Assembly(3, [
      { name: 'n4', cluster: 'home', region: 'eu/fr', operators: 3, types: ['compute'] },
    ]).found();
    const { rig } = assembly;
    assembly.advance(10);
    rig.crash('n4');
    expect(assembly.appoint(2, 'n4')).to.equal('');
    assembly.advance(10);
    for (const gone of ['n2', 'n3']) rig.crash(gone);
    const { disk } = rig.station('n4');
    if (isRestored) for (const [key, record] of disk) if (!outlivesBackup(record)) disk.delete(key);
    rig.boot('n4');
    assembly.advance(20);
    const proposal = assembly.propose(1, 'policy', [change('parameter', { name: 'retries', value: 4 })]);
    for (const by of [1, 2]) assembly.vote(by, proposal, true);
    assembly.advance(90);
    return assembly.stateOf('n4').archive.chain.outcomes.get(proposal);
  }

  it('R8.2-5: votes without waiting for dead validators if its disk shows that it never voted', () => {
    expect(decide()).to.equal(PASSED);
  });

  it('R8.2-5: waits for all validators after a restore from backup, because it may have voted', () => {
    expect(decide(true)).to.equal(undefined);
  });
});

describe('operators that appoint the same node', () => {
  it('R8.2-5: leave the vote with the last appointment, whatever the iteration order of maps', () => {
    const assembly = new Assembly(3, [
      { name: 'n4', cluster: 'home', region: 'eu/fr', operators: 3, types: ['compute'] },
    ]).found();
    const { cast } = assembly.rig;
    const { chain } = assembly.stateOf('n1').archive;
    const appointments = [1, 2].map((by) => ({
      chain: chain.id,
      operator: assembly.operator(by),
      validator: assembly.rig.peer('n4'),
      boot: 1,
      version: 1,
      signature: '',
    }));
    const next = extendChain(cast, chain, { entry: makeRoster(chain, appointments)!, votes: [] });
    for (const appointed of [next.appointed, new Map([...next.appointed].reverse())]) {
      const voters = electorateOf(rulesAt({ ...next, appointed }, [], next.wallUs), next.wallUs);
      expect(voters.map(({ operator }) => operator)).to.deep.equal([2, 3].map((i) => assembly.operator(i)));
    }
  });
});
