import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { loadVariants } from '../../../cli/experiments/variants.ts';
import { runStudy } from '../../../library/run-study.ts';
import { simulateAggregate } from '../../../sim/aggregate/simulation.ts';
import { loadScenarioText } from '../../../sim/run/load.ts';
import { wrapResolved } from '../../../sim/scenario/resolved-file.ts';
import { COOP, csvOfMembers, loadCoop, LOG, runCoop, sampleMembers, TABLE } from './member-support.ts';

const CSV = csvOfMembers(sampleMembers(100));
const USERS = `users: [{ in: town, people: 100, rate: 500/d, demand: azure-conversation-2023, asks: [{ model: chat }] }]
aggregate: { baseline: today }`;
const METERED = COOP.replace('price: 0EUR', 'price: 0.05EUR');
/** Thirty requests of one member within an hour. */
const BURST = [
  'timestamp,input_tokens,output_tokens,user',
  ...Array.from({ length: 30 }, (_, i) => `2026-03-01T09:${10 + i}:00Z,900,100,ann`),
].join('\n');

function runText(text: string, data: string, settings: Record<string, unknown> = {}) {
  const set = Object.entries(settings).map(([path, value]) => ({ path, value }));
  return simulateAggregate(loadScenarioText(text, 'coop.yaml', { settings: set, readData: () => data }));
}

describe("today's prices", () => {
  const stating = (today: string): string => `${TABLE}\naggregate: { today: ${today} }`;

  it("are the file's under an override, so members leave when the fee is five times as high", () => {
    const overridden = runCoop(CSV, TABLE, 'economy.fixed=50EUR');
    const stated = runText(COOP.replace('10EUR', '50EUR') + stating('{ fixed: 10EUR }'), CSV);
    expect(overridden.months.at(-1)!.subscribers).to.be.below(90);
    expect(overridden.digest).to.equal(stated.digest);
    expect(overridden.tariffChoices![0].today.fixed).to.equal(10);
  });

  for (const [name, sections] of Object.entries({ 'a table': TABLE, 'users who opt in': USERS }))
    for (const setting of [
      'economy.blocks.0.price=0.05EUR',
      'economy={ fixed: 10EUR, lifeline: 0, prepaid: 0, blocks: [{ price: 0.05EUR }] }',
      'clusters.town.economy={ blocks: [{ price: 0.05EUR }] }',
    ])
      it(`stay for ${name} under ${setting}`, () => {
        const sent = (...set: string[]): number => runCoop(CSV, sections, ...set).months[0].sent;
        expect(sent(setting)).to.be.below(0.8 * sent());
      });

  it('include the prepaid tokens and the lifeline', () => {
    const sent = (set = {}): number => runText(METERED + TABLE, CSV, set).months[0].sent;
    expect(sent({ 'economy.prepaid': 100_000 })).to.be.above(1.05 * sent());
    expect(sent({ 'economy.lifeline': 20 })).to.be.above(1.05 * sent());
  });

  it("count a log's free requests under the file's lifeline", () => {
    const set = ['economy.lifeline=20', 'aggregate={ today: { lifeline: 5 } }'];
    const free = (...some: string[]) => loadCoop(BURST, LOG, ...some).workloads[0].members!.lifelineRequests;
    expect(free(set[0])).to.deep.equal(free());
    expect(free(...set)).to.deep.equal([5]);
  });

  it('are 0 if the file has no economy', () => {
    const free = COOP.replace(/^economy.*\n/m, '') + TABLE;
    const [today] = runText(free, CSV, { 'economy.fixed': '5EUR' }).tariffChoices!;
    expect(today.today).to.include({ fixed: 0 });
  });

  it('come from the file where aggregate.today has gaps, or an override drops it', () => {
    const todayOf = (setting: string) =>
      runCoop(CSV, stating('{ fixed: 8EUR }'), setting).tariffChoices![0].today;
    const asWritten = todayOf('seed=1');
    expect(asWritten.fixed).to.equal(8);
    expect(todayOf('economy.blocks.0.price=1EUR')).to.deep.equal(asWritten);
    expect(todayOf('aggregate={ growth: 1% }')).to.deep.equal(asWritten);
    expect(todayOf('aggregate.today.fixed=7EUR').fixed).to.equal(7);
  });

  it('are part of the resolved scenario, which threads, queues and saved runs receive', () => {
    const scenario = loadCoop(CSV, TABLE, 'economy.fixed=50EUR');
    const saved = loadScenarioText(JSON.stringify(wrapResolved(scenario)), 'scenario.json');
    expect(simulateAggregate(saved).digest).to.equal(simulateAggregate(scenario).digest);
  });

  it('must be stated if an override changes the currency', () => {
    const dollars = 'economy={ fixed: 10USD, blocks: [{ price: 0USD }], people: { worth: 0.1USD } }';
    expect(() => loadCoop(CSV, TABLE, dollars)).to.throw(/in EUR, but the run is in USD[^]*today: \{ fixed/);
    const today = 'aggregate={ today: { fixed: 11USD, blocks: [{ price: 0USD }] } }';
    expect(() => loadCoop(CSV, TABLE, dollars, today)).not.to.throw();
  });

  describe('in a comparison of files', () => {
    let folder: string;
    const write = (name: string, text: string): string => {
      writeFileSync(join(folder, name), text);
      return join(folder, name);
    };
    /** Returns the result of the second file in a comparison with the first. */
    function runSecond(first: string, second: string) {
      const files = [write('a.yaml', first), write('b.yaml', second)];
      const requests = files.map((file) => ({ file, settings: [] }));
      return simulateAggregate(loadVariants(requests, {}, () => {})![1].scenario);
    }
    const DEARER = COOP.replace('10EUR', '50EUR');
    const fromFile = (name: string): string => TABLE.replace('data.csv', name);

    before(() => {
      folder = mkdtempSync(join(tmpdir(), 'watershed-todays-prices-'));
      const [header, ...rows] = CSV.split('\n');
      write('data.csv', CSV);
      write('reversed.csv', [header, ...rows.toReversed()].join('\n'));
      write('others.csv', csvOfMembers(sampleMembers(90)));
      write('log.csv', BURST);
    });
    after(() => rmSync(folder, { recursive: true, force: true }));

    it("are the first file's, also if the second renames the cluster or sorts the table", () => {
      expect(runSecond(COOP + TABLE, DEARER + TABLE).digest).to.equal(
        runCoop(CSV, TABLE, 'economy.fixed=50EUR').digest,
      );
      const renamed = runSecond(COOP + TABLE, DEARER.replace('town', 'city') + fromFile('reversed.csv'));
      expect(renamed.tariffChoices![0].today.fixed).to.equal(10);
    });

    it('must be stated if both the members and the prices differ', () => {
      write('one-more.csv', `${CSV.trimEnd()}\n${CSV.split('\n')[1].replace(/^[^,]*/, '9999')}\n`);
      for (const table of [fromFile('one-more.csv'), fromFile('others.csv')]) {
        expect(() => runSecond(COOP + TABLE, DEARER + table)).to.throw(/aggregate: \{ today:/);
        expect(runSecond(COOP + TABLE, COOP + table).tariffChoices).to.equal(undefined);
      }
    });

    it('are not taken from a file that shares only a small group', () => {
      const withGuest = (name: string, csv: string): string => {
        write(name, csv);
        return fromFile(name).replace(/\]\s*$/, ', { file: guest.csv, name: guests }]');
      };
      write('guest.csv', CSV.split('\n').slice(0, 2).join('\n'));
      const others = withGuest('b.csv', csvOfMembers(sampleMembers(90)));
      expect(() => runSecond(COOP + withGuest('a.csv', CSV), DEARER + others)).to.throw(
        /lifeline: N, prepaid: N/,
      );
    });

    it('are not taken from a small file for a table that is mostly new', () => {
      write('few.csv', CSV.split('\n').slice(0, 19).join('\n'));
      const few = fromFile('few.csv');
      const grown = few.replace(/\]\s*$/, ', { file: others.csv, name: newcomers }]');
      expect(() => runSecond(COOP + few, DEARER + grown)).to.throw(/b\.yaml .* than .*a\.yaml/);
      expect(runSecond(COOP + grown, DEARER + few).tariffChoices![0].today.fixed).to.equal(10);
    });

    it('must be stated for each price that differs', () => {
      const partly = stating('{ fixed: 10EUR }').replace('data.csv', 'others.csv');
      expect(() => runSecond(COOP + TABLE, METERED + partly)).to.throw(/aggregate: \{ today:/);
    });

    it("are a file's own if it states them", () => {
      const own = stating('{ fixed: 50EUR }').replace('data.csv', 'others.csv');
      expect(runSecond(COOP + TABLE, DEARER + own).tariffChoices).to.equal(undefined);
      const stated = runSecond(COOP + TABLE, DEARER + stating('{ fixed: 40EUR }'));
      expect(stated.tariffChoices![0].today.fixed).to.equal(40);
    });

    it("count a log's free requests under the first file's lifeline", () => {
      const text = (lifeline: number): string =>
        METERED.replace('lifeline: 0', `lifeline: ${lifeline}`) +
        'traces: [{ file: log.csv, model: chat, period: 1mo }]';
      const overridden = runText(text(5), BURST, { 'economy.lifeline': 20 });
      expect(runSecond(text(5), text(20)).digest).to.equal(overridden.digest);
    });

    it("are the first file's in the library's studies", async () => {
      const variants = [write('a.yaml', COOP + TABLE), write('b.yaml', DEARER + TABLE)].map((file) => ({
        file,
      }));
      const study = await runStudy({ variants, seeds: { from: 1, to: 2 }, jobs: 1 });
      const [today, dearer] = study.variants.map(
        ({ measures }) => measures['subscribed at the end, %']!.mean,
      );
      expect(today).to.equal(100);
      expect(dearer).to.be.below(90);
    });
  });
});
