import { expect } from 'chai';
import { printStudy } from '../../../cli/experiments/study-report.ts';
import { count, mean, proportion } from '../../../sim/study/metric.ts';
import type { StoredRun } from '../../../sim/study/stored-run.ts';
import { analyse } from '../../../sim/study/analysis.ts';
import { reportStudy } from '../../../sim/study/report.ts';
import { compactResultOf } from '../../../sim/study/results.ts';
import type { Variant } from '../../../sim/study/variant.ts';
import type { Json } from '../../live/support/pilot.ts';
import { load, SMALL } from '../../sim/support/scenario-text.ts';

const scenario = load(SMALL);
const TARIFFS = ['{ fixed: 12.50EUR, prepaid: 1000000 }', '{ fixed: 5EUR, blocks: [{ price: 0.50EUR }] }'];
const variants: Variant[] = TARIFFS.flatMap((economy) =>
  ['0%', '5%'].map((levy) => ({
    name: `economy=${economy} levy=${levy}`,
    settings: { economy, levy },
    scenario,
  })),
);

const measured = (values: Record<string, number>) =>
  Object.entries(values).map(([name, value]) => {
    if (/covered|, s$/.test(name)) return mean(name, value);
    return name.endsWith('%') ? proportion(name, value, 100) : count(name, value);
  });

/** Returns the report of a study with two seeds per variant. */
function linesOf(...show: string[]): string[] {
  const parts = variants.map((_, i) =>
    [1, 2].map((seed): StoredRun => {
      const measures = {
        'answered, %': 90 + i,
        'city: poorest served, %': 50 - i,
        'city: richest served, %': seed,
      };
      return {
        run: 'r',
        seed,
        digest: '',
        verdict: 'pass',
        reason: '',
        measurements: measured(measures),
        tables: [],
      };
    }),
  );
  return printed(variants, parts, show);
}

function outcomeOf(variants: Variant[], parts: StoredRun[][]) {
  const results = parts.map((runs) => runs.map(compactResultOf));
  return {
    build: '',
    variants,
    seeds: { from: 1, to: 2 },
    progress: { done: 8, total: 8, precision: null },
    results,
  };
}

function printed(variants: Variant[], parts: StoredRun[][], show: string[] = []): string[] {
  const outcome = outcomeOf(variants, parts);
  const lines: string[] = [];
  const { log } = console;
  console.log = (line = '') => lines.push(String(line));
  try {
    printStudy(outcome, analyse(variants, outcome.results, { metrics: show }), show);
  } finally {
    console.log = log;
  }
  return lines;
}

describe('the report of a study', () => {
  it('prints the requested metrics in 80 columns, as a grid each', () => {
    const lines = linesOf('served');
    expect(lines.filter((line) => line.length > 80)).to.deep.equal([]);
    const text = lines.join('\n');
    expect(text)
      .to.match(/city: poorest served, %[^]*city: richest served, %/)
      .and.not.include('answered');
    // The second tariff is compared with the first at the same levy.
    expect(text).to.match(/\nb − a +−2 .* −2 /);
  });

  it('abbreviates long values with letters, and defines each letter once', () => {
    const text = linesOf().join('\n');
    expect(text).to.include('answered').and.not.include('served');
    expect(text).to.contain('with economy=a, levy=0%');
    expect(text).to.match(/by economy \(rows\) and levy \(columns\)\n +0% +5%\na +90 .* 91 .*\nb +92 .* 93 /);
    for (const tariff of TARIFFS) expect(text.split(tariff)).to.have.length(2);
  });

  const sweepOf = (all: Record<string, string>[]): string[] =>
    printed(
      all.map((settings) => ({ name: Object.values(settings).join(), settings, scenario })),
      all.map((_, i) =>
        [1, 2].map((seed) => ({
          run: 'r',
          seed,
          digest: '',
          verdict: 'pass',
          reason: '',
          measurements: measured({ messages: 1_000 * (i + 1) + seed }),
          tables: [],
        })),
      ),
    );

  it('continues a wide grid below, and keeps every cell', () => {
    const levies = ['1%', '2%', '3%', '4%', '5%', '6%', '7%', '8%', '9%'];
    const lines = sweepOf(['x', 'y'].flatMap((rule) => levies.map((levy) => ({ rule, levy }))));
    expect(lines.filter((line) => line.length > 80)).to.deep.equal([]);
    const thousands = (row: RegExp) =>
      lines.filter((line) => row.test(line)).flatMap((line) => line.match(/\d+(?=,002)/g)!.map(Number));
    expect(thousands(/^x {2}/)).to.deep.equal([1, 2, 3, 4, 5, 6, 7, 8, 9]);
    expect(thousands(/^y {2}/)).to.deep.equal([10, 11, 12, 13, 14, 15, 16, 17, 18]);
  });

  it('names the rows of one varied setting by its values, unless they are long', () => {
    const textFor = (...values: string[]): string => sweepOf(values.map((count) => ({ count }))).join('\n');
    expect(textFor('2', '3', '8')).to.match(
      /\ncount +messages\n2 +1,002.*\n3 +2,002.*\n8 +3,002[^]*\n8 − 2 +\+2,000/,
    );
    expect(textFor('2', '3', 'a-value-that-is-too-long')).to.match(/\n3 − 1 +\+2,000[^]*\n3 {2}a-value/);
  });

  it('numbers the variants of three varied settings', () => {
    const all = variants.flatMap(({ settings }) => ['x', 'y'].map((rule) => ({ ...settings, rule })));
    const text = sweepOf(all).join('\n');
    expect(text)
      .to.match(/\n1 +a +0% +x\n2 +a +0% +y\n[^]*\n8 +b +5% +y\n/)
      .and.match(/\n5 − 1 +\+4,000/);
  });

  it('lists the available metrics if none matches', () => {
    expect(linesOf('sreved').join(' ').replace(/\s+/g, ' ')).to.match(
      /no metric matches sreved; the metrics are: answered, %; city: poorest served, %/,
    );
  });
});

describe('the caveats in a study report', () => {
  const pair = variants.filter((_, i) => i % 2 === 0);
  const partsOf = (...all: Record<string, number>[]): StoredRun[][] =>
    all.map((measures) =>
      [1, 2].map((seed) => ({
        run: 'r',
        seed,
        digest: '',
        verdict: 'pass',
        reason: '',
        measurements: measured(measures),
        tables: [],
      })),
    );
  const textOf = (parts: StoredRun[][], some = pair): string =>
    printed(some, parts).join(' ').replaceAll(/ +/g, ' ');

  it('shows a missing share or duration as a dash, and a missing count as 0', () => {
    const text = textOf(partsOf({}, { 'served, %': 100, 'half answered within, s': 2, OVERLOADED: 3 }));
    expect(text)
      .to.contain('served, % – 100 –')
      .and.contain('within, s – 2 –')
      .and.contain('OVERLOADED 0 3 +3');
  });

  it('notes when no outcome differs, and does not round a small difference to 0', () => {
    expect(textOf(partsOf({ messages: 7 }, { messages: 7 }))).to.contain('no outcome differs');
    expect(textOf(partsOf({ messages: 7 }, { messages: 7.001 })))
      .to.contain('+0.001')
      .and.not.contain('no outcome');
  });

  it('says that all runs are alike instead of printing a margin of 0', () => {
    expect(textOf(partsOf({ messages: 7 }), pair.slice(0, 1))).to.contain('messages 7 alike');
    expect(textOf(partsOf({ messages: 7 }, { messages: 9 })))
      .to.contain('+2 alike A')
      .and.contain('all runs agree');
  });

  const acrossSeeds = (name: string, values: number[]): string =>
    textOf(
      [partsOf(...values.map((value) => ({ [name]: value }))).map(([first]) => first!)],
      pair.slice(0, 1),
    );

  it('prints two significant digits of the margin, only for values below 1', () => {
    expect(acrossSeeds('wait, s', [0.0148, 0.0165])).to.match(/0\.016 ± 0\.011 /);
    expect(acrossSeeds('wait, s', [5.0148, 5.0165])).to.contain('5.02 ± 0.01 ');
  });

  it('says when --intervals t is justified, and what consumer surplus is divided by', () => {
    expect(acrossSeeds('answered, %', [100, 99])).to.match(/thousands of people.*--intervals t/);
    expect(acrossSeeds('consumer surplus, EUR', [66, 67])).to.contain('surplus is per person and month');
  });

  it('keeps the interval of a share within 0 to 100, unless the share can exceed 100', () => {
    const parts = partsOf(...[100, 90].map((share) => ({ 'answered, %': share, 'costs covered, %': share })));
    const text = textOf([parts.map(([first]) => first!)], pair.slice(0, 1));
    expect(text).to.contain('answered, % 95 [15, 99.9]').and.contain('covered, % 95 ± 63.53');
  });

  const sixSeeds = (of: (variant: number, seed: number) => Record<string, number>): StoredRun[][] =>
    [0, 1].map((i) => partsOf(...[1, 2, 3, 4, 5, 6].map((seed) => of(i, seed))).map(([first]) => first));

  it('opens with a large effect rather than a tiny one or a count', () => {
    const parts = sixSeeds((i, seed) => ({
      requests: 50 + i * (50 + seed),
      'answered, %': 90 + (i * (10 + seed)) / 1_000,
      'served, %': 80 - i * (10 + seed),
    }));
    expect(textOf(parts))
      .to.contain(
        '“served” falls from 80 % with variant A to 66.5 % with variant B (−13.5 points; 95 % interval −15.46 to −11.54).',
      )
      .and.not.match(/warning|not statistically/);
  });

  it('warns above the results if one seed makes the difference', () => {
    const parts = sixSeeds((i, seed) => ({ 'served, %': 50 + seed + (seed === 1 ? 9 * i : 0) }));
    expect(textOf(parts)).to.match(
      /not statistically significant.*too few seeds for “served, %”.*means with/,
    );
  });

  it('uses one method for the means of all variants', () => {
    const { results } = outcomeOf(
      pair,
      sixSeeds((i, seed) => ({ 'served, %': i === 0 ? 50 + seed : 100 })),
    );
    const methods = analyse(pair, results).variants.map(({ measures }) => measures['served, %']!.method);
    expect(methods).to.deep.equal(['bounded', 'bounded']);
  });

  it('counts warnings that differ only in their figures together', () => {
    const parts = sixSeeds(() => ({ messages: 1 })).map((runs, i) =>
      runs.map((run, at) => ({
        ...run,
        warnings: ['key: ignored', ...(i * at > 3 ? [`town: full in month ${at}`] : [])].map((text) => ({
          type: 'note' as const,
          kind: 'other',
          text,
        })),
      })),
    );
    expect(textOf(parts)).to.contain(
      'note: variant B (2 of 6 runs): town: full in month 4 note: every run: key: ignored',
    );
  });

  it('reports vacuous runs', () => {
    const [one, other] = partsOf({ messages: 7 }, { messages: 8 });
    const vacuous = other!.map((part) => ({ ...part, verdict: 'vacuous', reason: 'the fault never came' }));
    expect(textOf([one!, vacuous])).to.match(/2 runs of .* vacuous: the fault never came/);
  });

  it('warns if the last billing month is incomplete', () => {
    const paid = load(`${SMALL}economy: {}\nparameters: { billingMonth: 100s, billingDay: 10s }\n`);
    const textAt = (seconds: number): string =>
      textOf(partsOf({ messages: 7 }), [
        { name: '', settings: {}, scenario: { ...paid, durationUs: seconds * 1e6 } },
      ]);
    expect(textAt(400)).to.match(/is incomplete.* "duration:\s+488s"/);
    expect(textAt(388)).not.to.contain('is incomplete');
  });

  it('compares the same variants in JSON as in the table', () => {
    const parts = partsOf(...[1, 10, 100, 1_000].map((messages) => ({ messages })));
    const outcome = outcomeOf(variants, parts);
    const reported = reportStudy(outcome, analyse(variants, outcome.results)) as Json;
    expect(reported.variants.map((one: Json) => one.differences?.messages.mean)).to.deep.equal([
      undefined,
      undefined,
      99,
      990,
    ]);
    expect(reported.variants[3].base).to.equal(variants[1]!.name);
  });
});
