import { expect } from 'chai';
import { reportProblems } from '../../../../cli/terminal/load-scenario.ts';
import { loadScenarioText } from '../../../../sim/run/load.ts';
import { BASE, exampleFile, load, MODEL } from './fixture.ts';

const GERMAN = 'Zeit;Eingabe;Ausgabe;Standort;Nutzer\n1;5;6;München;Özlem\n';
const REQUIRED = { time: 'Zeit', contextTokens: 'Eingabe', generatedTokens: 'Ausgabe' };
const ALL = { ...REQUIRED, cluster: 'Standort', user: 'Nutzer' };
const labelled = (labels: Record<string, string>) => ({
  ...BASE.regions,
  ...Object.fromEntries(
    Object.entries(labels).map(([path, label]) => [path, { ...BASE.regions[path], label }]),
  ),
});
const sections = { regions: labelled({ 'eu/berlin': 'München' }) };
const traced = (content: string | Uint8Array, columns: object, more = {}) =>
  load({ ...sections, traces: [{ file: 't.csv', model: MODEL, columns }], ...more }, { 't.csv': content });
const logged = (text: string) => load({ ...sections, outages: [{ file: 'o.csv' }] }, { 'o.csv': text });

describe('data files with unfamiliar names', () => {
  it('get a note about unused columns, unless the scenario turns them off', () => {
    expect(traced(GERMAN, REQUIRED).notes![0]).to.match(
      /"Standort", "Nutzer" are not used.*columns: .*cluster or user/,
    );
    expect(logged('start,end,target,Art\n1,2,paris,pause\n').notes![0]).to.match(/"Art" is not used.*kind/);
    expect(traced(GERMAN.replace('Nutzer', 'user'), { ...ALL, user: 'none' }).notes).to.equal(undefined);
  });

  it('get one error for all missing columns', () => {
    expect(() => traced(GERMAN, {})).to.throw('{ time: NAME, contextTokens: NAME, generatedTokens: NAME }');
    expect(() => logged('Beginn,Ende,Ziel\n1,2,paris\n')).to.throw(
      '{ start: NAME, end: NAME, target: NAME }',
    );
  });

  it('can name a region by its label, unless two regions have that label', () => {
    expect(traced(GERMAN, ALL).workloads.map(({ cluster }) => cluster)).to.deep.equal(['berlin']);
    const errorsOf = (target: string) => logged(`start,end,target\n1,2,${target}\n`).faults;
    expect(errorsOf('München')).to.deep.equal(errorsOf('berlin'));
    const regions = labelled({ 'eu/berlin': 'München', 'eu/paris': 'München' });
    expect(() => traced(GERMAN, ALL, { regions })).to.throw('there is no cluster "München"');
  });

  it('are read as Windows-1252 with a note, unless they are partly UTF-8', () => {
    const { workloads, notes } = traced(Buffer.from(GERMAN, 'latin1'), ALL);
    expect(workloads).to.deep.equal(traced(GERMAN, ALL).workloads);
    expect(notes![0]).to.contain('read as Windows-1252; if "München" looks wrong');
    expect(
      traced(Buffer.from(`${GERMAN.split('\n')[0]}\n1;5;6;paris;\x8aimon\n`, 'latin1'), ALL).notes![0],
    ).to.contain('"Šimon"');
    const mixed = Buffer.concat([Buffer.from(GERMAN), Buffer.from('2;5;6;München;A\n', 'latin1')]);
    expect(() => traced(mixed, ALL)).to.throw(/line 3.*save it as UTF-8/);
    expect(traced(Buffer.from(GERMAN), ALL).notes).to.equal(undefined);
  });

  it('get errors that fit a terminal, and that keep the position whole', () => {
    const path = `my ${'long '.repeat(3)}study/own.yaml`;
    const text = JSON.stringify({ ...BASE, traces: [{ text: GERMAN, model: MODEL }] });
    const printed = (isTTY: boolean) => {
      const { error } = console;
      const was = process.stderr.isTTY;
      let all = '';
      console.error = (reported) => (all = reported);
      process.stderr.isTTY = isTTY;
      try {
        reportProblems(path, () => loadScenarioText(text, path, { readData: exampleFile }));
      } finally {
        console.error = error;
        process.stderr.isTTY = was;
      }
      return all.split('\n');
    };
    expect(printed(true).filter((line) => line.length > 80)).to.deep.equal([]);
    expect(printed(true)[0]).to.match(new RegExp(`^${path}:1:\\d+: traces`));
    expect(printed(false)[0]).to.match(/own\.yaml:1:\d+: .*generatedTokens: NAME \}"$/);
  });
});
