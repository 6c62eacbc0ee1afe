import { expect } from 'chai';
import { ALIVE, SUSPECT, type Member } from '../../../../core/membership/member.ts';
import { ACK, ANSWER, FIND, GOSSIP, NOTED, NOTE_DEAD, PING, RUN } from '../../../../core/schema/kinds.ts';
import { MemberAdmissionCheck } from '../../../../sim/invariants/membership/admission.ts';
import { IncarnationsCheck } from '../../../../sim/invariants/membership/incarnations.ts';
import { FalseDeathCheck } from '../../../../sim/invariants/membership/false-death.ts';
import { Lineage } from '../../../../sim/checks/lineage.ts';
import { FIND_UNMET } from '../../../../sim/checks/unmet.ts';
import { Simulation } from '../../../../sim/run/simulate.ts';
import { envelopeOf } from '../../../support/rig.ts';
import { testEnvelope, type TestEnvelope } from '../../../support/test-envelope.ts';
import { tinyNode, tinyScenario } from '../../support/tiny-scenario.ts';
import { FRANCE_COMPUTE, FRANCE_FRONT, createStage } from '../stage.ts';

function gossip(from: number, peer: number, incarnation: number): TestEnvelope {
  const reported: Member = {
    peer,
    incarnation,
    state: ALIVE,
    types: 0,
    address: '',
    from: null,
    certificate: null,
  };
  return testEnvelope({ kind: GOSSIP, from, to: FRANCE_FRONT, body: { items: [reported] } });
}

function death(from: number, chosen: number): TestEnvelope {
  return testEnvelope({ kind: NOTED, from, body: { note: NOTE_DEAD, chosen } });
}

describe('membership invariants', () => {
  it('admission-honoured detects messages to and answers from a node that was never admitted', () => {
    const stranger = tinyNode('france/newcomer', 'france', 'eu/fr', ['compute']);
    const nodes = [...tinyScenario().nodes, { ...stranger, isAdmitted: false as const }];
    const { world } = new Simulation(tinyScenario({ faults: [], nodes }));
    const invariant = new MemberAdmissionCheck(new Lineage());
    for (const kind of [PING, FIND, RUN]) invariant.onHandled(world, envelopeOf(kind, 0, 1, {}));
    expect([invariant.checked, invariant.violated]).to.deep.equal([3, 0]);
    for (const kind of [PING, RUN]) invariant.onHandled(world, envelopeOf(kind, 0, 4, {}));
    invariant.onSent(world, envelopeOf(ANSWER, 4, 0, {}));
    invariant.onSent(world, envelopeOf(ANSWER, 1, 0, {}));
    expect([invariant.checked, invariant.violated]).to.deep.equal([7, 3]);
    expect(invariant.breaches[0].what).to.match(
      /france\/front treats france\/newcomer as a member although it was never/,
    );
  });

  it('incarnation-numbers detects an incarnation that its node never announced', () => {
    const { world, lineage } = createStage();
    const invariant = new IncarnationsCheck(lineage);
    invariant.onSent(world, gossip(FRANCE_COMPUTE, FRANCE_COMPUTE, 7));
    invariant.onSent(world, gossip(FRANCE_FRONT, FRANCE_COMPUTE, 7));
    expect([invariant.checked, invariant.violated]).to.deep.equal([1, 0]);
    invariant.onSent(world, gossip(FRANCE_FRONT, FRANCE_COMPUTE, 8));
    expect(invariant.breaches[0].what).to.equal(
      'france/front gossips incarnation 8 for france/compute, which never announced one so high',
    );
  });

  it('incarnation-numbers detects a lower incarnation after a restart, and an unrefuted suspicion', () => {
    const { world, lineage } = createStage();
    const invariant = new IncarnationsCheck(lineage);
    invariant.onSent(world, gossip(FRANCE_COMPUTE, FRANCE_COMPUTE, 70_000));
    world.machines[FRANCE_COMPUTE].startCount++;
    invariant.onSent(world, gossip(FRANCE_COMPUTE, FRANCE_COMPUTE, 70_001));
    expect(invariant.violated).to.equal(0);
    world.machines[FRANCE_COMPUTE].startCount++;
    invariant.onSent(world, gossip(FRANCE_COMPUTE, FRANCE_COMPUTE, 65_536));
    expect(invariant.breaches[0].what).to.match(/announces incarnation 65536 after 70001/);
    const items = [{ peer: FRANCE_COMPUTE, state: SUSPECT, incarnation: 7 }];
    const answer = (incarnation: number): number => {
      invariant.onHandled(world, envelopeOf(PING, FRANCE_FRONT, FRANCE_COMPUTE, { items }));
      const denial = [{ peer: FRANCE_COMPUTE, state: ALIVE, incarnation }];
      invariant.onSent(world, envelopeOf(ACK, FRANCE_COMPUTE, FRANCE_FRONT, { items: denial }));
      return invariant.breaches.filter(({ what }) => what.endsWith('does not refute it')).length;
    };
    expect([answer(8), answer(7)]).to.deep.equal([0, 1]);
  });

  it('no-false-death detects a healthy node declared dead, and ignores deaths explained by faults', () => {
    const { world, lineage } = createStage();
    const invariant = new FalseDeathCheck(lineage);
    invariant.onTick(world);
    expect(invariant.checked).to.equal(4);
    world.faults.setPlannedOutage(world.faults.addPlannedOutage('france/compute'), true);
    invariant.onNoted(world, death(FRANCE_FRONT, FRANCE_COMPUTE));
    expect(invariant.violated).to.equal(0);
    const fresh = new FalseDeathCheck(lineage);
    fresh.onNoted(createStage().world, death(FRANCE_FRONT, FRANCE_COMPUTE));
    expect(fresh.breaches[0].what).to.equal(
      'france/front declares france/compute dead although it had no fault',
    );
  });

  it('membership-agrees is unmet while a running node is unknown or a crashed node is listed as alive', () => {
    const { world } = createStage();
    const owed = (): string[] => FIND_UNMET['membership-agrees'](world, world.machines);
    expect(owed()).to.deep.equal([]);
    world.machines[FRANCE_COMPUTE].isUp = false;
    expect(owed()).to.deep.equal(['france/front thinks france/compute is alive']);
    world.machines[FRANCE_COMPUTE].isUp = true;
    const { table } = world.machines[FRANCE_FRONT].node.membership!;
    table.remove(1, 0);
    expect(owed()).to.deep.equal(['france/front does not see france/compute as alive']);
  });
});
