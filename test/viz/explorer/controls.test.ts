import { expect } from 'chai';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse, stringify } from 'yaml';
import { simulateAggregate } from '../../../sim/aggregate/simulation.ts';
import { hashScenario } from '../../../sim/scenario/hash.ts';
import { FILES_ON_DISK, SHIPPED } from '../../../sim/scenario/read-scenario.ts';
import { directionOf } from '../../../viz/explorer/effects.ts';
import { describeRun, Explorable } from '../../../viz/explorer/explorable.ts';
import { describeChoice, describeRange, listRangeWarnings } from '../../../viz/explorer/findings.ts';
import type { RunOutline } from '../../../viz/explorer/plan.ts';
import { QUESTIONS } from '../../../viz/playground-questions.ts';

const read = (path: string): string => readFileSync(join(SHIPPED, '..', path), 'utf8');
const LEVY = { ...(parse(read('examples/clusters/levy.yaml')) as object), duration: '6mo' };
const CONTROL = { label: 'Levy', about: 'A share.', set: 'economy.levy', from: '0%', to: '20%', step: '5%' };

const open = (explore?: object): Explorable =>
  new Explorable('levy.yaml', stringify({ ...LEVY, explore }), FILES_ON_DISK);
const withControl = (changes: object, rest: object = {}): Explorable =>
  open({ controls: { levy: { ...CONTROL, ...changes } }, ...rest });

describe("the explorer's controls", function () {
  this.timeout(60_000);

  it('include the baseline and the upper end when the steps miss them', () => {
    const [{ values, baseline }] = withControl({ step: '7%' }).section.controls;
    expect(values).to.deep.equal(['0%', '7%', '10%', '14%', '20%']);
    expect(baseline).to.equal(2);
  });

  it('write amounts with three decimals unambiguously', () => {
    const range = { set: 'clusters.island.economy.fixed', from: '1EUR', to: '5EUR', step: '0.125EUR' };
    expect(withControl(range).plan().controls[0].values[1]).to.equal('1.1250EUR');
  });

  it('set every listed path', () => {
    const set = ['clusters.valley.operators.count', 'clusters.island.operators.count'];
    const { clusters } = withControl({ set, from: 3, to: 12, step: 1 }).resolve([0]);
    expect(clusters.map(({ operators }) => operators!.count)).to.deep.equal([9, 9, 3, 3]);
  });

  it("leave the scenario's hash unchanged, also after a slider has moved", () => {
    const explorable = withControl({});
    explorable.resolve([0]);
    expect(hashScenario(explorable.resolve([2]))).to.equal(hashScenario(open().scenario));
  });

  for (const [changes, message] of [
    [{ set: 'economy.levi' }, 'no single value at economy.levi'],
    [{ set: ['economy.levy', 'economy.jobs'] }, 'the same baseline'],
    [{ set: ['economy.levy', 'economy.levy'] }, 'set twice'],
    [{ to: 20 }, 'the unit of the baseline, 10%'],
    [{ to: '5%' }, 'contains the baseline'],
    [{ step: '0%' }, 'at least 0.2%'],
    [{ step: '0.1%' }, 'at least 0.2%'],
    [{ step: '1.000%' }, 'is ambiguous'],
    [{ values: ['0%', '10%'] }, 'either from, to and step, or values'],
    [{ to: '120%' }, 'this control has an invalid position'],
  ] as const)
    it(`are refused with ${JSON.stringify(changes)}`, () => {
      expect(() => withControl(changes).plan()).to.throw(message);
    });

  it('are refused with an unknown metric or chart', () => {
    expect(() => withControl({}, { metrics: ['cost covered'] }).plan()).to.throw('"costs covered"');
    expect(() => withControl({}, { charts: ['cahs'] }).plan()).to.throw('no monthly chart "cahs"');
  });

  it("are valid in the guide's example", () => {
    const { explore } = parse(/```yml\n([^]*?)```/.exec(read('docs/guides/explorer.md'))![1]) as {
      explore: object;
    };
    expect(open(explore).plan().metrics).to.include('island: monthly bill, EUR');
  });

  for (const { path, question } of QUESTIONS.filter(({ hasSliders }) => hasSliders))
    it(`each change the run in ${path}`, () => {
      const explorable = new Explorable(path, read(path), FILES_ON_DISK);
      const plan = explorable.plan();
      const baselines = plan.controls.map(({ baseline }) => baseline);
      const settings = [baselines, ...baselines.map((_, i) => baselines.with(i, 0))];
      const digests = settings.map((positions) => simulateAggregate(explorable.resolve(positions)).digest);
      expect(new Set(digests).size).to.equal(settings.length);
      expect(plan.question).to.equal(question);
    });
});

describe("the explorer's findings", function () {
  this.timeout(60_000);
  const stays: RunOutline = { measurements: [], events: [], warnings: [], reasons: [] };
  const leaves: RunOutline = {
    ...stays,
    events: [{ month: 3, cluster: 'capital', kind: 'left', text: 'leaves' }],
    warnings: ['raise: not applied'],
  };

  it('tell positions at which every run has an event from those at which some do', () => {
    const plan = withControl({}).plan();
    const runs = [[], [stays, leaves], [stays, stays], [leaves, leaves], [leaves, leaves]];
    const scan = { control: plan.controls[0], runs, errors: new Map([[0, 'too low']]) };
    const [{ text, position }] = describeRange(plan, scan);
    expect(position).to.equal(3);
    expect([text, ...listRangeWarnings(scan)].map((one) => one.replaceAll('\u00a0', ''))).to.deep.equal([
      'Capital, the richest cluster, leaves the federation in every run at 15% to 20%, and in some runs at 5%.',
      'At 0%: nothing was run: too low',
      'At 5% and 15% to 20%: raise: not applied',
    ]);
  });

  it('say so when a setting has no effect', () => {
    const explorable = withControl({ set: 'aggregate.exit.tolerance' });
    const [baseline, chosen] = [3, 4]
      .map((at) => explorable.resolve([at]))
      .map((one) => [describeRun(one, simulateAggregate(one))]);
    expect(describeChoice(explorable.plan(), { baseline, chosen })[0]).to.contain('change nothing');
  });

  it('count a gain or a loss only if all seeds agree', () => {
    expect([directionOf([2, 1, 3]), directionOf([2, -1, 5]), directionOf([-2, -3, -1])]).to.deep.equal([
      1, 0, -1,
    ]);
  });
});
