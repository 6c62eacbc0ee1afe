import { expect } from 'chai';
import { rolesOf } from '../../../live/http/access/roles.ts';
import { change } from '../../core/governance/assembly.ts';
import { LosingAssembly } from '../../core/governance/log/lost-validators.ts';

describe('an operator whom only one branch of a fork has admitted', () => {
  it('R8.2-5: may reach the nodes until a settlement discards that branch', () => {
    const cluster = new LosingAssembly(1, 2);
    const newcomer = { subject: cluster.operator(2), validator: cluster.rig.peer('s2'), value: 1 };
    cluster.lose(['n1'], () => cluster.setRetries('n1', 4));
    const decided = cluster.chainOf('n1').head;
    cluster.continueWith({ 1: 's1' });
    cluster.decide('s1', 'membership', change('admit-operator', newcomer));
    cluster.bringBack(['n1']);
    expect(rolesOf(cluster.rig.node('n1'), newcomer.subject)).to.deep.equal(['contested']);
    for (const number of [1, 2]) cluster.settle(number, decided, 'n1');
    expect(rolesOf(cluster.rig.node('n1'), newcomer.subject)).to.deep.equal([]);
  });
});
