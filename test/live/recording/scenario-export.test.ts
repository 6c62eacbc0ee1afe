import { expect } from 'chai';
import fc from 'fast-check';
import { OK } from '../../../core/schema/outcomes.ts';
import { exportScenario } from '../../../live/recording/scenario-export.ts';
import { fitServiceTime, quantileTable, sumOf } from '../../../live/recording/statistics.ts';
import { median } from '../../../core/kernel/quantile.ts';
import type { Survey } from '../../../live/recording/survey.ts';
import type { Member } from '../../../live/ops/topology.ts';
import { loadScenarioText } from '../../../sim/run/load.ts';
import { simulate } from '../../../sim/run/simulate.ts';
import { DEFAULT_PARAMETERS } from '../../../core/schema/parameters.ts';
import { changeOf } from '../../../live/client/change-text.ts';
import { applyChange, type ChangeContext, type WhatIf } from '../../../live/recording/what-if.ts';
import { projectBill } from '../../../sim/record/projected-bill.ts';
import { tariffOf } from '../../core/economy/fixtures.ts';
import { testSeed } from '../../support/seeds.ts';

const flat = (value: number) => new Array<number>(21).fill(value);

function member(id: string, types: Member['types'], models: string[] = []): Member {
  const sizes = { memoryBytes: 4e9, podBytes: 0, slots: 2, queue: 16 };
  return { id, name: `france/${id}`, region: 'eu/fr', types, trust: 4, models, source: 'self', ...sizes };
}

/** Requests take 20 ms in the model and 5 ms in the nodes, and there are 40 ms between any two nodes. */
function demand(model: string, server: string, cluster: string, hops: number): Survey['demands'][number] {
  const time = { fixedUs: 10_000, contextTokenUs: 0, generatedTokenUs: 1_000 };
  const typical = { contextTokens: 50, generatedTokens: 10 };
  const transitUs = hops * 40_000 + 5_000;
  return {
    gateway: 'paris',
    model,
    count: 100,
    answered: 100,
    people: 8,
    deadlineUs: 30e6,
    streamedShare: 0,
    meanGapUs: 1e6,
    gapsUs: flat(1e6),
    contextTokens: flat(50),
    generatedTokens: flat(10),
    medianUs: transitUs + 20_000,
    p95Us: transitUs + 25_000,
    asks: [{ minTrust: 1, regions: ['eu'], count: 100 }],
    servers: [
      { id: server, cluster, region: 'eu/fr', count: 100, time, typical, transitsUs: flat(transitUs) },
    ],
  };
}

const SURVEY: Survey = {
  missingPaths: [],
  hasBoards: true,
  cluster: 'france',
  region: 'eu/fr',
  members: [
    member('paris', ['gateway', 'bridge']),
    member('lyon', ['gateway', 'index', 'compute'], ['a/near']),
  ],
  partners: [
    {
      cluster: 'germany',
      region: 'eu/de',
      imports: ['a/far', 'a/unused'],
      exports: ['*'],
      maxInFlight: 8,
      bridges: [{ id: 'bonn', region: 'eu/de', address: '', isUp: true, rttUs: 0 }],
    },
  ],
  names: { bonn: 'germany/bonn' },
  roundTrips: [
    ['paris', 'lyon', 40_000],
    ['lyon', 'paris', 90_000],
    ['paris', 'bonn', 40_000],
  ],
  demands: [demand('a/near', 'lyon', 'france', 2), demand('a/far', 'hidden', 'germany', 3)],
  modelBytes: [['a/near', 1e9]],
  parameters: { retries: 3 },
};

const write = (survey: Survey) => exportScenario(survey, 'pilot.yaml', new Date(0));
const load = (text: string) => loadScenarioText(text, 'pilot.yaml');

describe('an exported scenario', function () {
  this.timeout(60_000);

  it("reproduces each model's latency from round trips and service times", () => {
    const scenario = load(write(SURVEY).replace(/duration: .*/, 'duration: 80s'));
    const { requests } = simulate(scenario).world.users;
    for (const { model, medianUs } of SURVEY.demands) {
      const own = requests.filter(({ want, code }) => want.model === model && code === OK);
      expect(own.length).to.be.above(25);
      expect(median(own.map(({ askedUs, endedUs }) => endedUs - askedUs))).to.be.closeTo(
        medianUs,
        medianUs / 20,
      );
    }
    expect(scenario.parameters.retries).to.equal(3);
  });

  it('marks what is not measured, and has a what-if that is valid once uncommented', () => {
    const text = write(SURVEY);
    expect(text).to.match(/a\/unused: # speed assumed/);
    expect(text).to.match(/\/compute: \S+ # estimated/);
    expect(text).to.match(/eu\/fr\/lyon: 43ms\n/);
    const { faults } = load(text.replace(/^# (faults:\n)# /m, '$1'));
    expect(faults).to.have.length(1);
    expect(faults[0]).to.deep.include({ kind: 'crash', nodes: ['france/lyon-1'] });
  });

  it('has boards and missing paths, and stays valid with its outage and bandwidths uncommented', () => {
    const survey: WhatIf = {
      ...SURVEY,
      members: [...SURVEY.members, member('nas', ['index'])],
      missingPaths: [['nas', 'lyon']],
      hasBoards: true,
    };
    const text = write(survey);
    const run = simulate(load(text.replace(/duration: .*/, 'duration: 80s')));
    expect(run.verdict().reasons).to.deep.equal([]);
    expect([...new Set(run.world.users.requests.map(({ code }) => code))]).to.deep.equal([OK]);

    const { faults, nodes, hasBoards } = load(text.replace(/# (?= {2}- |bandwidth:)/g, ''));
    expect(hasBoards).to.equal(true);
    expect(faults.map(({ kind }) => kind)).to.deep.equal(['cut', 'crash']);
    expect(faults[0]).to.deep.include({ from: ['france/lyon-1'], to: ['france/nas-1'], untilUs: null });
    expect(nodes[0]!.bandwidthBytesPerSecond).to.equal(1_250_000);
    const smaller: WhatIf = { ...survey, removed: ['nas'] };
    expect(load(write(smaller)).faults).to.deep.equal([]);
  });

  it('is valid whatever other nodes call themselves, their regions and their models', () => {
    const name = fc.oneof(
      fc.string({ minLength: 1, unit: 'binary', maxLength: 8 }),
      fc.constantFrom(
        'france',
        'null',
        'true',
        '1',
        '1e3',
        'others',
        'all',
        'eu',
        'a: b\n# c',
        'compute',
        'x/y',
      ),
    );
    const region = fc.constantFrom('eu', 'eu/fr', 'eu/fr/paris', 'americas/us-east', 'Mars Base', '7', '/');
    fc.assert(
      fc.property(name, name, name, region, region, (cluster, node, model, near, far) => {
        fc.pre(cluster !== 'france');
        const [partner] = SURVEY.partners;
        const bridges = [{ ...partner!.bridges[0]!, region: far }];
        const scenario = load(
          write({
            ...SURVEY,
            members: [
              ...SURVEY.members,
              { ...member('third', ['compute'], [model]), name: node, region: near },
            ],
            partners: [{ ...partner!, cluster, region: far, imports: [model], bridges }],
            names: { bonn: node },
          }),
        );
        expect(scenario.nodes).to.have.length(5);
      }),
      { seed: testSeed(1), numRuns: 80 },
    );
  });

  it('rejects a preferred gateway that is not a gateway', () => {
    const text = write(SURVEY).replace('gateway: france/paris', 'gateway: germany/bonn');
    expect(() => load(text)).to.throw(/not a gateway of france[^]*france\/paris-1/);
  });
});

describe('the statistics of an export', () => {
  it('fit token times in spite of a slow first request', () => {
    const jobs = Array.from({ length: 60 }, (_, i) => {
      const contextTokens = 20 + ((i * 37) % 400);
      const generatedTokens = 5 + ((i * 11) % 90);
      const computedUs = 30_000 + 500 * contextTokens + 20_000 * generatedTokens + (i === 0 ? 9e6 : 0);
      return { contextTokens, generatedTokens, computedUs };
    });
    const { fixedUs, contextTokenUs, generatedTokenUs } = fitServiceTime(jobs);
    expect(fixedUs).to.be.closeTo(30_000, 1_500);
    expect(contextTokenUs).to.be.closeTo(500, 25);
    expect(generatedTokenUs).to.be.closeTo(20_000, 200);
  });

  it('keep the mean of gaps with one long pause', () => {
    const gaps = [...new Array<number>(199).fill(1), 1_000];
    const table = quantileTable(gaps, 20);
    expect((sumOf(table) - (table[0]! + table[20]!) / 2) / 20).to.be.closeTo(sumOf(gaps) / 200, 1e-9);
    expect(table[10]).to.equal(1);
  });
});

describe('an exported scenario with a proposed change', function () {
  this.timeout(60_000);
  const tariff = tariffOf({
    fixedMicros: 3e6,
    lifelineRequests: 20,
    blocks: [{ upToTokens: 0, microsPerThousand: 100_000 }],
  });
  const context = {
    ids: { idOf: (peer: number) => SURVEY.members[peer]!.id },
    tariffs: new Map([['new', { tariff }]]),
    configured: { ...DEFAULT_PARAMETERS, retries: 1 },
    bound: ['france'],
  } as unknown as ChangeContext;
  const apply = (...[what, fields]: Parameters<typeof changeOf>) =>
    applyChange(
      { ...SURVEY, accounts: { count: 1_728, prepaidTokens: 44_000 } },
      changeOf(what, { value: 0, ...fields }),
      context,
    ) as WhatIf;
  const run = (survey: WhatIf) => simulate(load(write(survey).replace(/duration: .*/, 'duration: 100s')));
  const answered = (survey: WhatIf) => [
    ...new Set(
      run(survey).world.users.requests.flatMap(({ want, code }) => (code === OK ? [want.model] : [])),
    ),
  ];

  it('loses the models behind a suspended peering, a removed bridge or a ban', () => {
    expect(answered(apply('peering', { name: 'germany' }))).to.deep.equal(['a/near']);
    expect(answered(apply('node', { subject: 0 }))).to.deep.equal(['a/near']);
    expect(answered(apply('model', { name: 'a/near@local' }))).to.deep.equal(['a/far']);
  });

  it("loses an imported model only if a council's decision binds its supplier", () => {
    for (const change of [
      changeOf('export', { name: 'a/far', value: 0 }),
      changeOf('model', { name: 'a/far@local', value: 0 }),
    ]) {
      const binding = (...bound: string[]) => applyChange(SURVEY, change, { ...context, bound });
      expect(answered(binding('france', 'germany') as WhatIf)).to.deep.equal(['a/near']);
      expect(binding('germany')).to.deep.equal(binding('france', 'germany'));
      expect(binding('france', 'spain')).to.be.a('string');
    }
    expect(apply('export', { name: 'a/near' })).to.contain('stops no import');
  });

  it('loses the models without approval in each cluster that must require it', () => {
    for (const change of [
      changeOf('parameter', { name: 'modelApproval', value: 1 }),
      changeOf('limit', { name: 'modelApproval.least', value: 1 }),
    ]) {
      const approving = (approved: string[], ...bound: string[]) =>
        applyChange(SURVEY, change, { ...context, bound, approvedIn: () => approved }) as WhatIf;
      expect(answered(approving(['a/far'], 'france', 'germany'))).to.deep.equal(['a/far']);
      expect(answered(approving([], 'germany'))).to.deep.equal(['a/near']);
      expect(answered(approving([], 'france', 'germany'))).to.deep.equal([]);
      expect(approving(['a/near'], 'france')).to.contain('every model in use');
    }
  });

  it("ignores a council's change that the cluster has overridden", () => {
    for (const change of [
      changeOf('parameter', { name: 'retries', value: 0 }),
      changeOf('model', { name: 'a/near@local', value: 0 }),
    ])
      expect(applyChange(SURVEY, change, { ...context, bound: ['germany'] })).to.contain('takes precedence');
  });

  it('does not serve a model that the partner has stopped exporting', () => {
    expect(answered({ ...SURVEY, partners: [{ ...SURVEY.partners[0]!, imports: [] }] })).to.deep.equal([
      'a/near',
    ]);
  });

  it('keeps serving the models of a cluster that approves them by vote', () => {
    expect(answered({ ...SURVEY, parameters: { modelApproval: 1 } })).to.have.members(['a/near', 'a/far']);
  });

  it('sets, restores and limits parameters', () => {
    const changed = [
      apply('parameter', { name: 'retries', value: 5 }),
      apply('parameter', { name: 'retries', value: null }),
      apply('limit', { name: 'retries.most', value: 2 }),
    ];
    expect(changed.map((one) => load(write(one)).parameters.retries)).to.deep.equal([5, 1, 2]);
  });

  it('projects the bill beyond the lifeline and the prepaid tokens', () => {
    const { world } = run(apply('tariff', { name: 'new' }));
    // Each account has 100 requests a day and pays for 80. A month then has 144,000 tokens, of which 100,000 are metered.
    expect(projectBill(world, world.scenario.bills!) / 1e6).to.be.closeTo(13, 0.4);
  });

  it('gives the reason for each change that it cannot model', () => {
    expect(apply('node', { subject: 1 })).to.contain('last index node');
    expect(apply('peering', { name: 'spain', value: 1 })).to.contain('before it is in use');
    expect(apply('peering', { name: 'spain' })).to.contain('no bridge');
    expect(apply('model', { name: 'a/near@sha256:00' })).to.contain('versions');
    expect(apply('tariff', { name: 'other' })).to.contain('proposed prices');
    expect(apply('threshold', { value: 2 })).to.contain('no operators');
  });
});
