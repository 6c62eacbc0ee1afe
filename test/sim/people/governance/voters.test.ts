import { expect } from 'chai';
import { OUTCOMES } from '../../../../core/governance/documents/documents.ts';
import { Voters } from '../../../../sim/people/governance/voters.ts';
import { simulate } from '../../../../sim/run/simulate.ts';
import { World } from '../../../../sim/world/world.ts';
import { load } from '../../support/scenario-text.ts';
import { itLong } from '../../../support/long.ts';

const scenario = (governance: string, more = '', operators = 3): string => `
scenario: decisions
duration: 4min
regions: { eu/fr: { label: France, latitude: 49, longitude: 2 } }
clusters:
  france:
    region: eu/fr
    operators: { count: ${operators} }
    nodes: { node: { types: [gateway, index], count: ${operators + 1} } }
governance: { ballot: 1min, ${governance} }
${more}`;
const RETRIES = 'proposals: [{ at: 20s, by: 2, parameters: { retries: 5 } }]';

const run = (text: string): World => simulate(load(text)).world;

const archivesOf = ({ machines }: World) =>
  machines.map(({ node }) => node.features.governance!.scopes.get('cluster')!.archive);

/** Returns the outcome of each counted proposal, and asserts that all nodes agree. */
function outcomesOf(world: World): string[] {
  const all = archivesOf(world).map(({ chain }) => [...chain.outcomes.values()].map((at) => OUTCOMES[at]));
  for (const one of all) expect(one).to.deep.equal(all[0]);
  return all[0]!;
}

const retriesOf = ({ machines }: World): number[] => [
  ...new Set(machines.map(({ node }) => node.config.parameters.retries)),
];

const numbersOf = (world: World): number[] =>
  world.machines[0]!.node.config.genesis.operators.map((operator) =>
    Number(/operator (\d+)/.exec(world.identities.names[operator]!)![1]),
  );

describe('simulated voters', () => {
  it('change a cluster parameter, with the same digest in checking mode and from a checkpoint', () => {
    const world = run(scenario(RETRIES));
    expect(outcomesOf(world)).to.deep.equal(['passed']);
    expect(retriesOf(world)).to.deep.equal([5]);
    const checked = simulate(load(scenario(RETRIES)), { isChecking: true });
    expect(checked.world.digest()).to.equal(world.digest());
    const begun = new World(load(scenario(RETRIES)));
    begun.start();
    begun.run(50e6);
    const restored = World.restore(begun.checkpoint());
    restored.run(240e6);
    expect(restored.digest()).to.equal(world.digest());
  });

  it('reject a proposal that the majority opposes', () => {
    const world = run(scenario(RETRIES.replace('by: 2,', 'by: 2, against: [1, 3],')));
    expect(outcomesOf(world)).to.deep.equal(['rejected']);
    expect(retriesOf(world)).to.deep.equal([2]);
  });

  it('admit an operator, who then takes part in removing another', () => {
    const world = run(
      scenario(
        `probation: 0s, proposals: [
          { at: 20s, admit: france/node-4 },
          { at: 110s, by: 4, remove: 1, for: [2, 3, 4], against: 1 }]`,
      ),
    );
    expect(outcomesOf(world)).to.deep.equal(['passed', 'passed']);
    expect(numbersOf(world)).to.deep.equal([2, 3, 4]);
  });

  const people = (who: string, more: string, operators?: number): string[] =>
    outcomesOf(
      run(
        scenario(
          `people: [${who}], proposals: [{ at: 20s, parameters: { retries: 5 }, ${more} }]`,
          '',
          operators,
        ),
      ),
    );

  it('miss the quorum if they are absent', () => {
    expect(people('{ operators: [1, 2, 3], are: absent }', 'for: 1')).to.deep.equal(['no quorum']);
  });

  it('may delegate', () => {
    const delegating = '{ operators: 3, are: delegating, to: 2 }';
    expect(people(delegating, 'for: 2, against: 1')).to.deep.equal(['passed']);
  });

  it('lose their vote if a captured key signs conflicting ballots', () => {
    expect(people('{ operators: 3, are: captured }', 'against: 1')).to.deep.equal(['rejected']);
  });

  itLong('change the outcome through collusion, bribes or Sybil identities', () => {
    const against = 'for: 1, against: 2';
    expect(people('{ operators: [2, 3], are: colluding }', against)).to.deep.equal(['rejected']);
    expect(people('{ operators: 3, are: bribed, by: 2, pays: 3 }', against)).to.deep.equal(['rejected']);
    expect(people('{ operators: 3, are: bribed, by: 2, pays: 0 }', against)).to.deep.equal(['passed']);
    expect(people('{ operators: 3, are: sybils, by: 2 }', against)).to.deep.equal(['rejected']);
  });

  it('get an extension if the outcome flips just before the deadline', () => {
    const late = '{ operators: [3, 4], are: late }, { operators: 5, votes: 0% }';
    expect(people(late, 'against: [2, 3, 4]', 5)).to.deep.equal(['rejected']);
    expect(people(late, 'against: [3, 4], for: [1, 2, 5]', 5)).to.deep.equal(['passed']);
  });

  itLong('stop voting when an operator floods them with proposals', () => {
    const spamming = 'tires: 60%, people: [{ operators: 3, are: spamming, every: 8s }]';
    const outcomes = outcomesOf(run(scenario(`${spamming}, ${RETRIES.replace('20s', '90s')}`)));
    expect(outcomes.length).to.be.above(5);
    expect(outcomes).to.include('no quorum');
  });

  it('make an emergency measure permanent, and change the voting rules', () => {
    const world = run(
      scenario(
        `tracks: { emergency: { lasts: 100s } }, proposals: [
          { at: 10s, name: at-once, track: emergency, parameters: { retries: 5 } },
          { at: 12s, name: for-good, confirm: at-once },
          { at: 14s, threshold: 2, tracks: { policy: { ballot: 30s } } }]`,
      ),
    );
    expect(outcomesOf(world)).to.deep.equal(['passed', 'passed', 'passed']);
    expect(retriesOf(world)).to.deep.equal([5]);
    const { rules } = archivesOf(world)[0]!.chain;
    expect([rules.threshold, rules.tracks[1]!.ballotUs]).to.deep.equal([2, 30e6]);
  });

  it('appoint another validator after theirs crashes, and still decide', () => {
    const crash = 'faults: [{ at: 15s, crash: france/node-2 }]';
    const world = run(scenario(RETRIES, crash));
    expect(archivesOf(world)[0]!.chain.rules.seats.map(({ validator }) => validator)).to.include(3);
    expect(world.machines[0]!.node.config.parameters.retries).to.equal(5);
  });

  it('leave a node that answers without the decision log, and still vote', () => {
    const text = scenario(`recovers: 5s, ${RETRIES.replace('by: 2,', 'by: 2, against: [1, 3],')}`).replace(
      'nodes: { node:',
      'nodes: { outsider: { types: [index], joins: 1h }, node:',
    );
    const world = new World(load(text));
    world.start();
    world.run(19e6);
    // After one timeout, each operator uses the cluster's first node, which has not joined.
    const voters = world.populations.find((one) => one instanceof Voters)!;
    for (const { messenger } of voters.list) messenger.turnToNext(world.nowUs);
    world.run(240e6);
    const { chain } = world.machines.at(-1)!.node.features.governance!.scopes.get('cluster')!.archive;
    expect([...chain.outcomes.values()].map((at) => OUTCOMES[at])).to.deep.equal(['rejected']);
  });

  it('rotate their validator periodically if configured to', () => {
    const world = run(scenario(`people: [{ operators: 2, moves: 1min }], ${RETRIES}`));
    const validators = archivesOf(world)[0]!.decisions.flatMap(({ entry }) =>
      entry.appointments.map(({ validator }) => world.identities.names[validator]),
    );
    expect(validators).to.deep.equal(['france/node-4', 'france/node-2', 'france/node-4']);
    expect(retriesOf(world)).to.deep.equal([5]);
  });
});
