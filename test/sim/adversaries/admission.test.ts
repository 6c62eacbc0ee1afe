import { expect } from 'chai';
import type { Pure } from '../../../core/kernel/peers.ts';
import { NOTE_JOINED } from '../../../core/schema/kinds.ts';
import { ERROR_CODES } from '../../../core/schema/outcomes.ts';
import { simulate, Simulation } from '../../../sim/run/simulate.ts';
import type { MaliciousRole } from '../../../sim/scenario/adversaries/resolved-adversaries.ts';
import type { ResolvedNode, ResolvedScenario } from '../../../sim/scenario/resolved.ts';
import type { Machine } from '../../../sim/world/machine.ts';
import type { World } from '../../../sim/world/world.ts';
import { countRefusals } from '../../support/rig.ts';
import { tinyNode, tinyScenario } from '../support/tiny-scenario.ts';

const NEWCOMER = 'france/newcomer';

/** The tiny federation with a third French member and a newcomer. The given node is malicious. */
function withAdversary(
  as: MaliciousRole,
  node: string,
  newcomer: Partial<ResolvedNode> = {},
): ResolvedScenario {
  const base = tinyScenario();
  return tinyScenario({
    faults: [],
    nodes: [
      ...base.nodes,
      tinyNode('france/helper', 'france', 'eu/fr', ['compute'], ['a']),
      { ...tinyNode(NEWCOMER, 'france', 'eu/fr', ['compute'], ['a']), joinsUs: 10e6, ...newcomer },
    ],
    malice: [{ node, as, fromUs: 0, untilUs: null, sharePpm: 1_000_000, region: '' }],
    expectations: { okAtLeastPpm: 0, sometimes: [], never: [] },
  });
}

interface Reported {
  readonly world: World;
  readonly listed: ReadonlySet<number>;
  readonly admission: string[];
  readonly verdict: string;
}

/** Runs a scenario. `breakIt` can inject a bug before the run starts. */
function run(scenario: ResolvedScenario, breakIt: (world: World) => void = () => {}): Reported {
  const listed = new Set<number>();
  const onNoted = (_: World, { body }: { body: unknown }) => {
    const { note, chosen } = body as { note: number; chosen: number };
    if (note === NOTE_JOINED) listed.add(chosen);
  };
  const simulation = new Simulation(scenario, { watchers: [{ onNoted }] });
  breakIt(simulation.world);
  while (!simulation.isDone) simulation.advance();
  const { verdict, reasons } = simulation.verdict();
  const admission = reasons.filter((reason) => reason.includes('admission-honoured'));
  return { world: simulation.world, listed, admission, verdict };
}

/** Injects a bug: every node accepts any signature. */
function believeAll({ machines }: World): void {
  for (const { node } of machines)
    Object.assign(node, {
      pure: new Proxy(node.pure, {
        get: (pure, name: keyof Pure) => (name === 'verify' ? () => true : pure[name]?.bind(pure)),
      }),
    });
}

/** Injects a bug: dialling any node's address appears to reach the newcomer. */
function reachAnybody({ identities, machines }: World): void {
  const find = identities.find.bind(identities);
  const isNode = (name: string): boolean => machines.some(({ spec }) => spec.name === name);
  identities.find = (name) => find(isNode(name) ? NEWCOMER : name);
}

const machineOf = (world: World, name: string): Machine =>
  world.machines.find(({ spec }) => spec.name === name)!;
const membersIn = (world: World, name: string): number => {
  const { table } = machineOf(world, name).node.membership!;
  return table.count;
};
const outcomesIn = ({ users }: World): string[] =>
  users.requests.filter(({ want }) => want.model === 'a').map(({ code }) => ERROR_CODES[code]);

describe('a certificate forger', () => {
  it('R5.1-2: cannot admit nodes or disrupt requests as a member, and its forgeries are counted', () => {
    const { world, admission, verdict } = run(withAdversary('certificate-forger', 'france/helper'));
    expect([verdict, admission]).to.deep.equal(['pass', []]);
    expect(world.adversaries[0].affected).to.be.greaterThan(100);
    for (const name of ['france/front', 'france/compute']) {
      expect(membersIn(world, name), name).to.equal(4);
      expect(countRefusals(machineOf(world, name).node, 'not admitted'), name).to.be.greaterThan(50);
    }
    expect(new Set(outcomesIn(world))).to.deep.equal(new Set(['OK']));
  });

  it('R5.1-2: cannot admit itself', () => {
    const { world, listed, admission } = run(
      withAdversary('certificate-forger', NEWCOMER, { isAdmitted: false }),
    );
    expect(admission).to.deep.equal([]);
    expect([membersIn(world, 'france/front'), listed.has(5)]).to.deep.equal([3, false]);
    expect(machineOf(world, NEWCOMER).node.membership).to.equal(null);
    expect(countRefusals(machineOf(world, 'france/front').node, 'not admitted')).to.be.greaterThan(20);
  });

  it('R5.1-2: violates admission-honoured, as member or outsider, if nodes skip signature checks', () => {
    const within = run(withAdversary('certificate-forger', 'france/helper'), believeAll);
    expect(within.verdict).to.equal('violated');
    expect(within.admission.join('\n')).to.match(/of another cluster as a member/);
    const without = run(withAdversary('certificate-forger', NEWCOMER, { isAdmitted: false }), believeAll);
    expect(without.admission.join('\n')).to.match(/was never admitted/);
  });
});

it('checking mode keeps the digest with a certificate forger or an address borrower', () => {
  for (const as of ['certificate-forger', 'address-borrower'] as const) {
    const scenario = withAdversary(as, NEWCOMER);
    const plain = simulate(scenario).world.digest();
    expect(simulate(scenario, { isChecking: true }).world.digest(), as).to.equal(plain);
  }
});

describe('an address borrower', () => {
  it('R5.1-2: fails the dial-back check, with or without a certificate', () => {
    for (const isAdmitted of [undefined, false] as const) {
      const newcomer = isAdmitted === false ? { isAdmitted } : {};
      const { world, admission, verdict } = run(withAdversary('address-borrower', NEWCOMER, newcomer));
      expect([verdict, admission]).to.deep.equal(['pass', []]);
      expect(world.adversaries[0].affected).to.be.greaterThan(0);
      expect(membersIn(world, 'france/front')).to.equal(3);
      expect(countRefusals(machineOf(world, 'france/front').node, 'not reached')).to.equal(1);
    }
  });

  it('R5.1-2: violates admission-honoured if it is admitted with a false address', () => {
    const { admission, verdict } = run(withAdversary('address-borrower', NEWCOMER), reachAnybody);
    expect(verdict).to.equal('violated');
    expect(admission.join()).to.match(/admits france\/newcomer, which is unreachable/);
  });
});
