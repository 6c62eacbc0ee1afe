/** Passes every kind of decision in every scope, and compares the run with one in which the same vote is never counted. */
import { expect } from 'chai';
import { CHANGES, type ChangeName } from '../../../core/governance/documents/changes.ts';
import { simulateAggregate } from '../../../sim/aggregate/simulation.ts';
import { load, town, TOWN } from './support.ts';

/** A new kind of change needs an entry here. Only the protocol itself proposes `seat`. */
const PROPOSALS: Record<Exclude<ChangeName, 'seat'> | 'prices' | 'leave', string> = {
  'admit-operator': 'admit: town/gpu-9',
  'remove-operator': 'remove: 2',
  threshold: 'threshold: 2',
  parameter: 'parameters: { tariffRise: 1% }',
  track: 'tracks: { any: { ballot: 40d } }',
  export: 'exports: { m: false }',
  peering: 'peerings: { rio: false }',
  model: 'models: { big@1: false }',
  confirm: 'confirm: brief',
  join: 'follow: { eu: false }',
  limit: 'limits: { most: { tariffRise: 1% } }',
  node: 'nodes: { town/gpu-1: false }',
  stand: 'elect: [2, 3, 4]',
  recall: 'recall: 1',
  election: 'elections: { method: lot }',
  release: 'release: { big@1: eu }',
  protocol: 'protocol: { overflow: false }',
  cluster: 'clusters: { rio: false }',
  ready: 'ready: { overflow: true }',
  implementation: 'implements: { overflow: acme }',
  objection: 'objects: { overflow: true }',
  tariff: 'tariff: dear',
  attestor: 'attestors: { town/gpu-1: true }',
  publisher: 'publishers: { town/gpu-1: true }',
  auditor: 'auditors: { town/gpu-1: true }',
  audits: 'requireAudits: true',
  prices: 'prices: 102%',
  leave: 'leave: true',
};
const SCOPES = ['cluster', 'region', 'council', 'appointed council'] as const;

/** Later votes reveal a change of the electorate, a track, an election rule or a tariff limit. */
function federation(scope: (typeof SCOPES)[number], fields: string, passes = true, fidelity = 'aggregate') {
  const body = (name: string, later: string) => `
    tracks: { any: { decides: [${CHANGES.join()}] }, short: { decides: [track], lasts: 2mo } },
    proposals: [${later}
      { at: 20d, name: brief, track: short, tracks: { short: { ballot: 40d } } },
      { at: 5mo, name: probe, track: any, tracks: { any: { quorum: 1% } } },
      { at: 5mo, name: probe-short, track: short, tracks: { short: { quorum: 1% } } },
      ${scope.endsWith(name) ? `{ at: ${passes ? '1mo' : '7.9mo'}, name: tested, track: any, ${fields} }` : ''}]`;
  const seats = scope === 'appointed council' ? 'seats: [town, rio, tokyo], yes: 51%,' : '';
  return load(
    TOWN,
    `fidelity=${fidelity}`,
    'duration=8mo',
    'peerings=full-mesh',
    'models.big={ memory: 1GB, reads: 1, writes: 1, size: 1MB }',
    'users.0.in=[town, rio]',
    'users.0.people=5',
    'users.0.rate=50/d',
    'users.0.asks.0.regions=anywhere',
    `clusters={
      town: { region: eu/fr, exports: all, operators: { count: 9 }, nodes: { door: 1, gpu: 9 },
        economy: { tariffs: { dear: { from: 2mo, fixed: 3.1EUR }, dearer: { from: 6mo, fixed: 3.3EUR } } },
        governance: { ${body('cluster', '')} } },
      rio: { region: americas/brazil, operators: { count: 3 }, nodes: { door: 3 } },
      tokyo: { region: asia-pac/japan, operators: { count: 3 }, nodes: { door: 3 } } }`.replaceAll('\n', ' '),
    `governance={ regions: { eu: { ${body('region', '{ at: 3mo, name: poll, elect: [1, 2, 3, 4] },')} } },
      council: { ${seats} ${body('council', '')} } }`.replaceAll('\n', ' '),
  );
}

describe('a passed vote', () => {
  for (const scope of SCOPES)
    it(`of the ${scope} changes an aggregate run, gives a warning or is refused`, () => {
      const usual = simulateAggregate(federation(scope, PROPOSALS.track)).warnings;
      const silent = Object.entries(PROPOSALS).filter(([, fields]) => {
        let scenario;
        try {
          scenario = federation(scope, fields);
        } catch (error) {
          expect(String(error), fields).to.match(/cannot decide "\w+" here|later tariff/);
          return false;
        }
        const passed = simulateAggregate(scenario);
        expect(passed.votes.find(({ proposal }) => proposal === 'tested')!.outcome, fields).to.equal(
          'passed',
        );
        if (passed.warnings.some((one) => /no effect|ignores/.test(one) && !usual.includes(one)))
          return false;
        const [after, without] = [passed, simulateAggregate(federation(scope, fields, false))].map(
          ({ months, votes }) =>
            JSON.stringify([months, votes.filter(({ proposal }) => proposal !== 'tested')]),
        );
        return after === without;
      });
      expect(silent.map(([kind]) => kind)).to.deep.equal([]);
    }).timeout(30_000);

  it('gets a note at the message level if its body cannot apply it', () => {
    const noted = (scope: (typeof SCOPES)[number]) =>
      (['parameter', 'node', 'export', 'threshold', 'election', 'track'] as const).filter((kind) =>
        federation(scope, PROPOSALS[kind], true, 'message').notes?.some((one) => one.includes('tested: ')),
      );
    expect(noted('cluster')).to.deep.equal(['election']);
    expect(noted('region')).to.deep.equal(['parameter', 'node', 'export', 'threshold']);
    expect(noted('council')).to.deep.equal(['node', 'threshold', 'election']);
  }).timeout(30_000);

  for (const [cause, fields, ...set] of [
    ['there is no model x', 'exports: { x: false }'],
    ['there is no cluster x', 'peerings: { x: false }'],
    ['there is no track x', 'tracks: { x: { quorum: 1% } }'],
    ['operator 2 has no vote', 'remove: 2, every: 1mo'],
    ['x is not a temporary', 'name: x, confirm: x'],
    ['it limits only new tariffs', 'parameters: { lifelineRequests: 50 }'],
    ['the tariff starts in month 13', 'prices: 101%', 'parameters.tariffNotice=1y'],
    ['its timelock', 'remove: 2', 'governance.timelock=1y'],
  ])
    it(`warns that ${cause}`, () => {
      const { warnings } = town('duration=3mo', `governance.proposals=[{ at: 1d, ${fields} }]`, ...set);
      expect(warnings.join()).to.include(`no effect, because ${cause}`);
    });
});
