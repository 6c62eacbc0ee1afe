import { expect } from 'chai';
import { AggregateSimulation, simulateAggregate } from '../../../sim/aggregate/simulation.ts';
import { zoomIn } from '../../../sim/aggregate/zoom.ts';
import { load, town, TOWN } from './support.ts';

const subjectsOf = (warnings: readonly string[]) => warnings.map((warning) => warning.split(': ')[0]);
const proposing = (fields: string) => `governance.proposals=[{ at: 1d, ${fields} }]`;
const faulting = (fields: string) => `faults=[{ at: 1d, for: 1d, ${fields} }]`;
const VOTE = proposing('prices: 100%');
const GPUS = ['include=[regions.yaml, llm-demand.yaml, gpus.yaml]', 'duration=1mo'];

describe('input in aggregate mode', () => {
  it('gives no warning for defaults and implemented keys', () => {
    expect(
      town(VOTE, 'faults=[{ at: 20d, for: 1d, pause: town/gpu-1 }]', 'parameters.tariffRise=5%').warnings,
    ).to.deep.equal([]);
  });

  for (const [subject, ...settings] of [
    ['parameters.retries', 'parameters.retries=1'],
    ['objective', 'objective={ latency: 5s }'],
    ['bills', 'bills={ accounts: 10, fixed: 1EUR, blocks: [{ price: 0.01EUR }] }'],
    ['economy.people.worth', 'users.0.demand=azure-conversation-2023', 'economy.people={ worth: 0.001EUR }'],
    ['expect.sometimes', 'expect.sometimes=[OVERLOADED]'],
    ['expect.levels', 'expect.levels=[{ p95: 1s }]'],
    ['users.retry', 'users.0.retry=never'],
    ['demands.gaps', 'users.0.demand=azure-code-2023'],
    ['roundTrips', 'users.0.deadline=10ms'],
    [
      'nodes.prefixCache',
      'profiles.p={ prefill: { 1: 1ms }, decode: { 1: 1ms }, prefixCache: 9 }',
      'templates.gpu.profile=p',
    ],
    ['economy.people.late', 'economy.people={ late: 50% }'],
    ['governance.tracks.endsEarly', proposing('remove: 2, track: emergency')],
    ['governance.proposals.attestors', proposing('attestors: { town/gpu-1: true }')],
    ['governance.proposals.parameters.billingDay', proposing('parameters: { billingDay: 1h }')],
    ['users.from', 'users.0.from=29d'],
    ['users.until', 'users.0.until=32d'],
    ['town, validators', VOTE, faulting('crash: town/gpu')],
  ])
    it(`passes with a note on ${subject}`, () => {
      const { verdict, typedWarnings } = town('duration=2mo', ...settings);
      const notes = typedWarnings!.filter(({ type }) => type === 'note').map(({ text }) => text);
      expect(subjectsOf(notes)).to.include(subject);
      expect(verdict).to.equal('pass');
    });

  for (const [what, remedy, ...settings] of [
    ['"swarm"', 'Remove it', 'swarm={}'],
    ['"network.loss"', 'Remove it', 'network.loss=1%'],
    ['"users.turns"', 'Remove it', 'users.0.turns=3'],
    ['"users.maxTokens"', 'Remove it', 'users.0.maxTokens=10'],
    ['"clusters.scaling"', 'Remove it', 'clusters.town.scaling={ policy: fixed }'],
    ['the fault "fullDisk"', 'crash: NODE', faulting('fullDisk: town/gpu')],
    ['a network partition of single nodes', 'crash: NODE', faulting('cut: { isolate: town/gpu-1 }')],
    ['a fault with "flap"', 'crash: NODE', faulting('crash: town/gpu-1, flap: { down: 1h, up: 1h }')],
    ['late voters', 'another behaviour', 'governance.people=[{ operators: 1, are: late }]'],
    ['a proposal that repeats', 'every: 1mo', proposing('prices: 100%, every: 7d')],
    [
      'the refusal of long prompts',
      'contextLimit: ',
      'profiles.p={ prefill: { 1: 1ms }, decode: { 1: 1ms }, contextLimit: 1000 }',
      'templates.gpu.profile=p',
    ],
    [
      'the refusal of prompts that exceed the KV cache',
      'kvCapacity: ',
      'profiles.p={ prefill: { 1: 1ms }, decode: { 1: 1ms }, kvCapacity: 500 }',
      'templates.gpu.profile=p',
    ],
  ])
    it(`refuses to model ${what}`, () => {
      expect(() => load(TOWN, ...settings))
        .to.throw(`aggregate mode cannot model ${what}`)
        .with.property('message')
        .that.contains(remedy);
    });

  it('points at the line of a refused fault', () => {
    const text = `${TOWN}faults:\n  - { at: 1d, for: 1d, crash: town/gpu }\n  - { at: 3d, for: 1d, fullDisk: town/gpu }`;
    expect(() => load(text)).to.throw(`town.yaml:${text.split('\n').length}:24`);
  });

  it('gives no verdict to a saved scenario with a field that is not declared', () => {
    const scenario = load(TOWN, 'duration=1mo');
    const nodes = scenario.nodes.map((node) => ({ ...node, warmUpUs: 5 }));
    expect(simulateAggregate({ ...scenario, nodes })).to.deep.include({
      verdict: 'unknown',
      reasons: ['nodes.warmUp: aggregate mode cannot model "nodes.warmUp"'],
    });
  });

  it('gives no verdict if the validators are down when a ballot closes', () => {
    const { verdict, reasons } = town(VOTE, 'faults=[{ at: 1d, for: 1y, crash: town/gpu }]');
    expect([verdict, ...subjectsOf(reasons)]).to.deep.equal(['unknown', 'town, consensus']);
  });

  it('gives no verdict if people who wait for their answers overload the nodes', () => {
    const thinking = (people: number) =>
      town(
        `users=[{ in: town, people: ${people}, think: 1s, deadline: 60s, demand: azure-conversation-2023, asks: [{ model: m }] }]`,
        'duration=1mo',
        'economy.blocks.0.price=0EUR',
      ).verdict;
    expect([thinking(2), thinking(50)]).to.deep.equal(['pass', 'unknown']);
  });

  it('answers no request while every index node is down', () => {
    const { months } = town(
      'duration=2mo',
      'templates.door.types=[gateway]',
      'clusters.town.nodes.list={ types: [index] }',
      'faults=[{ at: 1mo, crash: town/list }]',
    );
    expect(months.map(({ answered, sent }) => Math.round(answered / sent))).to.deep.equal([1, 0]);
  });

  it('runs only as many requests at once as the KV cache holds', () => {
    const answered = (slots: number, limit = '') =>
      town(
        'duration=1mo',
        `profiles.p={ prefill: { 1: 1ms, 10000: 2ms }, decode: { 1: 50ms, 64: 51ms }${limit} }`,
        'templates.gpu.profile=p',
        `templates.gpu.slots=${slots}`,
        'economy.blocks.0.price=0EUR',
        'users.0.rate=2/s',
      ).metric('answered, %');
    // A running request has about 1,260 tokens.
    expect(answered(64, ', kvCapacity: 5500')).to.equal(answered(4)).and.be.below(50);
    expect(answered(64)).to.be.above(99);
    expect(answered(64, ', kvCapacity: 5500, cacheLayers: [{ share: 1, window: 80 }]')).to.be.above(99);
  });

  it('derives capacity from the profile of an included template, and keeps the profile in a zoom', () => {
    const on = (gpu: string) => [
      ...GPUS,
      `clusters.town.nodes={ door: 1, ${gpu}: 1 }`,
      'economy.blocks.0.price=0EUR',
      'users.0.rate=4.5/s',
      'users.0.asks.0.model=meta/llama-2-70b',
    ];
    // The message level answers 96.3 % on an H100 and 52.6 % on an A100, whose full batches take almost half the deadline.
    const fast = town(...on('h100'));
    const slow = town(...on('a100'));
    expect(fast.metric('answered, %')).to.be.closeTo(96.3, 5);
    expect(fast.warnings).to.deep.equal([]);
    expect(slow.metric('answered, %')).to.be.closeTo(52.6, 11);
    expect(subjectsOf(slow.warnings)).to.deep.equal(['town, overload']);
    const simulation = new AggregateSimulation(load(TOWN, ...on('a100')));
    simulation.step();
    const { nodes } = load(JSON.stringify(zoomIn(simulation).scenario));
    expect(nodes[1].profile).to.deep.equal(simulation.context.scenario.nodes[1].profile);
  });

  it('merges overlapping entries of people in either order', () => {
    const entries = ['{ operators: [1, 2, 3], weight: 10 }', '{ operators: town, votes: 0% }'];
    for (const people of [entries, entries.toReversed()])
      expect(town(VOTE, `governance.people=[${people.join()}]`).votes[0]).to.include({
        electorate: 57,
        turnout: 0,
      });
  });

  it('keeps the leader of a bloc whose members get other weights', () => {
    const entries = ['{ operators: [1, 2, 3], are: colluding }', '{ operators: 3, weight: 5 }'];
    const vote = proposing('prices: 100%, appeal: -10, for: 1');
    for (const people of [entries, entries.toReversed()])
      expect(town(vote, `governance.people=[${people.join()}]`).votes[0].yes).to.equal(7);
  });

  it('notes that a new behaviour resets turnout', () => {
    const people =
      'governance.people=[{ operators: town, votes: 0% }, { operators: [1, 2], are: colluding }]';
    expect(load(TOWN, people).notes!.join()).to.contain('governance.people.1: "are" resets the "votes"');
    expect(town(VOTE, people).votes[0].turnout).to.equal(2);
  });

  it('reports discarded delegations, and counts them under a higher limit', () => {
    const people =
      'governance.people=[{ operators: town, are: delegating, to: 1 }, { operators: 1, are: honest }]';
    const limited = town(VOTE, people);
    const free = town(VOTE, people, 'governance.delegateLimit=29');
    expect([limited.votes[0].turnout, free.votes[0].turnout]).to.deep.equal([4, 30]);
    expect(limited.warnings[0]).to.contain('the limit of 3 per delegate discarded 26');
    expect(free.warnings).to.deep.equal([]);
    expect(() => load(TOWN, 'fidelity=message', 'governance.delegateLimit=1')).to.throw(
      'support "delegateLimit"',
    );
  });

  it('leaves out an incomplete last month, and warns of it', () => {
    const year = town('duration=365d');
    const longer = town('duration=366d');
    expect(longer.months.map(({ left }) => left)).to.deep.equal(year.months.map(({ left }) => left));
    expect(subjectsOf(longer.warnings)).to.deep.equal(['duration']);
    expect(subjectsOf(town('duration=1d', 'parameters.billingMonth=1mo').warnings)).to.deep.equal([
      'duration',
    ]);
  });

  it('applies a decision from its own time within a month', () => {
    const [month] = town(proposing('nodes: { town/gpu-1: false, town/gpu-2: false }')).months;
    expect(month.answered / month.sent).to.be.closeTo((8 * 24) / 730, 0.01);
  });

  it('shrinks demand if growth is negative', () => {
    const { months } = town('aggregate={ growth: -5%, churn: none }');
    expect(months[13].wanted / months[1].wanted).to.be.closeTo(0.95, 0.001);
    expect(() => load(TOWN, 'aggregate.growth=-100%')).to.throw('between -99% and 100%');
  });

  it('refuses a share without its percent sign', () => {
    const targeting = (target: string) => () =>
      load(
        TOWN,
        `aggregate={ hardware: { price: 1EUR }, investment: { name: headroom, target: ${target} } }`,
      );
    expect(targeting('80')).to.throw('did you mean "80%"?');
    expect(targeting('120%')).not.to.throw();
  });

  it('names the amount and the parameter that limit a tariff', () => {
    expect(town(proposing('prices: 130%')).warnings[0]).to.contain(
      '3.45EUR at most, because tariffRise is 15%',
    );
  });
});
