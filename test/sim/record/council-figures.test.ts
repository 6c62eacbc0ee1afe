import { expect } from 'chai';
import { beginChain } from '../../../core/governance/log/chain.ts';
import { lotterySeedOf } from '../../../core/governance/councils/lottery.ts';
import { simulate } from '../../../sim/run/simulate.ts';
import { measure } from '../../../sim/study/measures.ts';
import { World } from '../../../sim/world/world.ts';
import { load } from '../support/scenario-text.ts';

const federation = (governance: string, seed = 1): string => `
scenario: council
seed: ${seed}
duration: 80s
regions:
  eu/fr: { label: France, latitude: 49, longitude: 2 }
  americas/br: { label: Brazil, latitude: -23, longitude: -46 }
  asia/jp: { label: Japan, latitude: 36, longitude: 140 }
roundTrips: { eu/fr: { americas/br: 90ms, asia/jp: 90ms }, americas/br: { asia/jp: 90ms } }
templates: { node: { types: [gateway, index, bridge], trust: verified } }
clusters:
  france: { region: eu/fr, operators: { count: 6 }, nodes: { node: 6 } }
  brazil: { region: americas/br, operators: { count: 3 }, nodes: { node: 3 } }
  japan: { region: asia/jp, operators: { count: 3 }, nodes: { node: 3 } }
peerings: full-mesh
governance:
  ballot: 8s
${governance}`;
const LIMIT = 'limits: { most: { retries: 5 } }';

describe('council metrics', function () {
  this.timeout(60_000);

  it('the tie-breaking lot of a first election depends on the seed', () => {
    const lotFor = (seed: number): number => {
      const { scopes, identities } = new World(load(federation('  regions: { eu: {} }', seed)));
      return lotterySeedOf(
        beginChain(identities, { threshold: 1 }, scopes.at(-1)!.charter!.document.charter!),
      );
    };
    expect(new Set([1, 2, 3, 4, 1].map(lotFor)).size).to.equal(4);
  });

  it('exclude the votes by which clusters join the council', () => {
    const text = federation(`  council:
    people: [{ operators: [1, 2, 3, 4, 5, 6, 7, 8], are: absent }]
    proposals: [{ at: 50s, by: 9, ${LIMIT} }]`);
    expect(measure(simulate(load(text)).summary())).to.include({
      'blocked, %': 100,
      'no quorum, %': 100,
      'proposals that most want': 1,
      decisions: 4,
    });
  });

  it('use the current members’ preferences after an election, and list uncounted proposals', () => {
    const text = federation(`  regions:
    eu:
      proposals: [{ at: 28s, name: seats, elect: [4, 5, 6] }]
  council:
    proposals:
      - { at: 60s, by: 4, name: after, ${LIMIT}, for: [4, 5, 6, 10, 11, 12], against: [1, 2, 3, 7, 8, 9] }
      - { at: 60s, by: 1, name: unseated, ${LIMIT} }
      - { at: 76s, by: 4, name: late, ${LIMIT} }`);
    const summary = simulate(load(text)).summary();
    expect(summary.decisions!.find(({ proposal }) => proposal === 'after')).to.include({
      yes: 6,
      wantedBy: 6,
    });
    expect(summary.proposals!.map(({ proposal, fate }) => `${proposal}: ${fate}`)).to.deep.equal([
      'seats: passed',
      'after: passed',
      'unseated: not counted',
      'late: not counted',
    ]);
    expect(summary.verdict).to.equal('vacuous');
    expect(summary.reasons).to.deep.equal([
      'the proposal unseated (council) was not counted: its author, operator 1, has no seat',
      'the proposal late (council) was not counted: its ballot closes at 1.4min, and the run ends before the count',
    ]);
    expect(measure(summary)).to.include({
      'council: captured, %': null,
      'council: blocked, %': 0,
      'council: proposals not counted': 2,
      'region eu: proposals that most want': 0,
    });
  });
});
