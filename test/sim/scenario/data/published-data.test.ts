import { gzipSync } from 'node:zlib';
import { expect } from 'chai';
import fc from 'fast-check';
import { seriesAt, seriesMean } from '../../../../sim/base/series.ts';
import { packRows, TraceReader, unpackRows } from '../../../../sim/base/trace-rows.ts';
import { loadScenarioText } from '../../../../sim/run/load.ts';
import { simulate } from '../../../../sim/run/simulate.ts';
import { readCsv } from '../../../../formats/csv/csv.ts';
import { readWhole } from '../../../../sim/scenario/data/data-content.ts';
import { inlineData } from '../../../../sim/scenario/inline-data.ts';
import { BASE, exampleFile, load, MODEL } from './fixture.ts';
import { testSeed } from '../../../support/seeds.ts';

const HEADER = 'time,input_tokens,output_tokens';
const traced = (content: string | Uint8Array, keys = {}, sections = {}) =>
  load({ traces: [{ file: 't', in: 'paris', model: MODEL, ...keys }], ...sections }, { t: content });
const rowsOf = (...given: Parameters<typeof traced>) => [...new TraceReader(traced(...given).workloads[0])];
const secondsOf = (...given: Parameters<typeof traced>) =>
  rowsOf(...given).map(({ atUs }) => (atUs - 10e6) / 1e6);
const lines = (count: number, line: (i: number) => string) =>
  Array.from({ length: count }, (_, i) => `${line(i)}\n`).join('');
const MOONCAKE = lines(2, (i) =>
  JSON.stringify({ timestamp: 1500 * i, input_length: 600, output_length: 9, hash_ids: [0, i + 1] }),
);

describe('published trace layouts', () => {
  it('Azure 2024 loads with and without fractions of a second', () => {
    const text =
      'TIMESTAMP,ContextTokens,GeneratedTokens\r\n2024-05-10 00:00:00.750000+00:00,9,5\r\n2024-05-10 00:00:02+00:00,9,6\r\n';
    expect(secondsOf(text)).to.deep.equal([0, 1.25]);
  });

  it('BurstGPT loads with the start that the error suggests', () => {
    const text =
      'Timestamp,Session ID,Elapsed time,Model,Request tokens,Response tokens,Total tokens,Log Type\n19440110.0,a,43,GPT-4,9,4,13,Conversation log\n19440115.0,,2,GPT-4,0,0,0,API log\n';
    expect(() => traced(text)).to.throw('"start: 19440110s"');
    expect(secondsOf(text, { start: '19440110s', models: { 'GPT-4': MODEL } })).to.deep.equal([0, 5]);
  });

  it('Mooncake counts milliseconds, and has prefixes only on request', () => {
    const columns = { prefix: 'hash_ids' };
    expect(secondsOf(MOONCAKE)).to.deep.equal([0, 1.5]);
    expect(rowsOf(MOONCAKE)[1].prefix).to.equal(undefined);
    expect(rowsOf(MOONCAKE, { columns })[1].prefix).to.deep.equal([0, 2]);
    expect(() => traced(MOONCAKE, { columns, prefixBlock: 1024 })).to.throw(/line 1: .*set "prefixBlock"/);
    expect(() => traced(MOONCAKE.replace('{', '{"turn":1,'))).to.throw('seconds or milliseconds');
  });

  it('logged OpenAI responses need no column names', () => {
    const usage = { prompt_tokens: 7, completion_tokens: 3, total_tokens: 10 };
    const text = lines(2, (i) => JSON.stringify({ created: 1709251140 + i, usage }));
    expect(rowsOf(text)[1]).to.include({ atUs: 11e6, contextTokens: 7, generatedTokens: 3 });
  });

  it("JSON Lines may have comments and Python's NaN", () => {
    expect(secondsOf('// exported\n{"time":3,"input_tokens":1,"output_tokens":1,"user":NaN}')).to.deep.equal([
      3,
    ]);
  });

  it('JSON Lines keeps nested fields and long ids, and other JSON is refused by name', () => {
    const { columns, rows } = readCsv('{"a":{"b":1}}\n\n{"id":12345678901234567891,"a":{"b":null}}');
    expect([columns, ...rows.map(({ cells }) => cells)]).to.deep.equal([
      ['a.b', 'id'],
      ['1', ''],
      ['', '12345678901234567891'],
    ]);
    expect(() => traced('[\n {"time": 1}\n]')).to.throw(/JSON document.*jq/);
    expect(() => traced(MOONCAKE.slice(0, -5))).to.throw('line 2: this is not a valid JSON object');
  });
});

describe('the streaming reader', function () {
  this.timeout(120_000);

  it('keeps only the window of a large file, in packed form', () => {
    const { workloads, notes } = traced(gzipSync(`${HEADER}\n${lines(500_001, (i) => `${i},${i},1`)}`), {
      unit: 'ms',
      start: '400s',
      until: '11s',
    });
    expect([...new TraceReader(workloads[0])].map((row) => row.contextTokens)).to.deep.equal(
      Array.from({ length: 1000 }, (_, i) => 400_000 + i),
    );
    expect(JSON.stringify(workloads[0].packedTrace).length).to.be.below(12_000);
    expect(notes![0]).to.contain('400000 of 500001 rows');
  });

  it('gives the same rows and lines wherever the pieces end', () => {
    const text = `a,b\r\n${lines(3000, (i) => `${i},"${'x'.repeat(99)}\r\n""y"""\r`)}Total,1\r\n`;
    const expected = JSON.stringify(
      Array.from({ length: 3000 }, (_, i) => ({
        line: 2 + 2 * i,
        cells: [`${i}`, `${'x'.repeat(99)}\n"y"`],
      })),
    );
    for (const size of [1, 7, 113, 30_000])
      expect(
        JSON.stringify(readCsv(() => text.match(new RegExp(`[^]{1,${size}}`, 'g'))!).rows) === expected,
        `pieces of ${size}`,
      ).to.equal(true);
  });

  it('uses the last row to settle the start, the date order, the decimal mark and the encoding', () => {
    const dated = `${HEADER}\n${lines(15_000, () => '01/02/2024 00:00:05,1,1')}31/01/2024 23:59:59,1,1\n`;
    expect(secondsOf(dated).slice(0, 2)).to.deep.equal([0, 6]);
    const german = `time;input tokens;output tokens;user\n${lines(15_000, () => '1,250;1;1;somebody-else')}0,5;1;1;Özlem\n`;
    expect(secondsOf(Buffer.from(german, 'latin1')))
      .to.have.length(15_001)
      .and.include.ordered.members([0.5, 1.25]);
  });

  it('reads concatenated gzip members, and refuses a truncated file', () => {
    const members = [`${HEADER}\n1,1,1\n`, lines(50, (i) => `${i},1,1`)].map((text) => gzipSync(text));
    expect(rowsOf(Buffer.concat(members))).to.have.length(51);
    for (const cut of [1, 8, 9, 20, 60])
      expect(() => traced(Buffer.concat(members).subarray(0, -cut))).to.throw('cut short');
  });

  it('verifies the checksum of each gzip member, wherever the pieces end', () => {
    const stored = (text: string) => gzipSync(text, { level: 0 });
    for (let padding = 32_685; padding < 32_715; padding++) {
      const file = Buffer.concat([
        stored(`${HEADER}\n1,200,1${' '.repeat(padding)}\n`),
        stored('2,300,1\n'),
        Buffer.from('\n'),
      ]);
      expect(readWhole(file)).to.have.length(padding + 48);
      for (const tokens of ['200', '300'])
        expect(() => readWhole(file.with(file.indexOf(tokens), 0x39))).to.throw('damaged');
    }
  });

  it('unpacks any packed rows unchanged', () => {
    const maybe = <T>(value: fc.Arbitrary<T>) => fc.option(value, { nil: undefined });
    const nat = fc.nat();
    const row = fc.record({
      atUs: fc.maxSafeNat(),
      contextTokens: nat,
      generatedTokens: nat,
      ask: nat,
      user: maybe(nat),
      session: maybe(nat),
      prefix: maybe(fc.array(nat)),
    });
    const sorted = fc.array(row).map((rows) => rows.toSorted((a, b) => a.atUs - b.atUs));
    fc.assert(
      fc.property(sorted, (rows) => void expect(unpackRows(packRows(rows))).to.deep.equal(rows)),
      { seed: testSeed(1) },
    );
  });
});

describe('trace columns', () => {
  const logOf = (names: string) =>
    `${names},input_tokens,output_tokens\n2024-05-10T00:00:00Z,2,1,1\n2024-05-10T00:00:30Z,1,8,1\n`;

  it('prefer a timestamp to a duration', () => {
    for (const names of ['start_time,request_time', 'started_at,elapsed_ms'])
      expect(secondsOf(logOf(names))).to.deep.equal([0, 30]);
  });

  it('prefer "timestamp" to "created_at" with a note, unless the scenario chooses', () => {
    const log = 'created_at,timestamp,input_tokens,output_tokens\n0,0,1,1\n7,30,1,1\n';
    expect(secondsOf(log)).to.deep.equal([0, 30]);
    expect(traced(log).notes!.join()).to.contain('read from "timestamp", not "created_at"');
    const chosen = { columns: { time: 'created_at' } };
    expect(secondsOf(log, chosen)).to.deep.equal([0, 7]);
    expect(traced(log, chosen).notes!.join()).not.to.contain('read from');
  });

  it('are refused with the candidates until the scenario chooses one', () => {
    for (const [first, second] of [
      ['received', 'elapsed'],
      ['received', 'time_ms'],
      ['request_time', 'ts'],
      ['created_at', 'time_ms'],
    ]) {
      const log = logOf(`${first},${second}`);
      expect(() => traced(log)).to.throw(new RegExp(`(?=.*"${first}")(?=.*"${second}").*could be "time"`));
      expect(secondsOf(log, { columns: { time: first } })).to.deep.equal([0, 30]);
    }
    expect(() => traced(logOf('time,prompt_tokens'))).to.throw('"prompt_tokens", "input_tokens" could be');
  });

  it('are reported with their units and ranges', () => {
    const reported: string[] = [];
    loadScenarioText(JSON.stringify({ ...BASE, traces: [{ text: MOONCAKE, model: MODEL }] }), 'own.yaml', {
      readData: exampleFile,
      onColumns: (_, columns) => reported.push(...columns),
    });
    expect(reported).to.deep.equal([
      'time: column "timestamp", 0 to 1500 ms, elapsed',
      'contextTokens: column "input_length", 600 to 600 tokens',
      'generatedTokens: column "output_length", 9 to 9 tokens',
      'simulated time: 10s to 11s',
    ]);
  });

  it('spread rows without a user over clusters and people', () => {
    const { workloads } = traced(`${HEADER},user\n0,1,1,ann\n${lines(5, (i) => `${i},1,1,`)}`, {
      in: ['paris', 'berlin'],
    });
    expect(workloads.map(({ trace, users }) => [trace!.atUs.length, users])).to.deep.equal([
      [3, 100],
      [3, 100],
    ]);
  });

  it('give each session one user and one conversation key, and survive inlining', () => {
    const text = `${HEADER},chat,blocks\n0,9,1,a,x y\n1,9,1,a,x z\n2,9,1,b,x\n3,9,1,,\n`;
    const scenario = traced(
      text,
      { in: ['paris', 'berlin'], columns: { session: 'chat', prefix: 'blocks' }, prefixBlock: 4 },
      { duration: '55s' },
    );
    const [a, again, b, none] = simulate(scenario).world.users.requests;
    expect([again.user, again.want.conversation]).to.deep.equal([a.user, a.want.conversation]);
    expect(b.want.conversation).to.be.a('number').and.not.equal(a.want.conversation);
    expect(none.want.conversation).to.equal(null);
    expect(load(inlineData({ traces: [] }, scenario)).workloads).to.deep.equal(scenario.workloads);
  });

  it('move elapsed outages with a faster trace, unless the log has its own start', () => {
    const atUs = (keys: object) =>
      traced(
        `${HEADER}\n100,1,1\n`,
        { speed: 10 },
        { outages: [{ text: 'start,end,node\n100,110,berlin\n', ...keys }] },
      ).faults[0].atUs;
    expect([atUs({}), atUs({ start: '0s' })]).to.deep.equal([20e6, 100e6]);
  });
});

describe('a time series', () => {
  const withSeries = (text: string, keys = {}, sections = {}) =>
    load({ series: { grid: { text, ...keys } }, ...sections });

  it('repeats from its start at its speed, also after inlining', () => {
    const scenario = withSeries('hour,g/kWh\n0,1.125\n12,-3\n', { start: '18h', repeat: '24h', speed: 3600 });
    const { grid } = scenario.series!;
    expect([0, 6, 17, 18, 30].map((s) => seriesAt(grid, s * 1e6))).to.deep.equal([
      -3, 1.125, 1.125, -3, 1.125,
    ]);
    expect(seriesMean(grid, 1e6, 49e6)).to.equal((1.125 - 3) / 2);
    expect(load(inlineData({}, scenario)).series).to.deep.equal(scenario.series);
  });

  it('follows the first trace, and is refused if it misses the run or contradicts itself', () => {
    const text = 'time,other,grid\n2024-03-01 08:00,0,5\n2024-03-01 09:01,0,7\n2024-03-01 10:00,0,9\n';
    const traces = [{ file: 'requests.csv', model: MODEL }];
    expect(withSeries(text, {}, { traces }).series).to.deep.equal({
      grid: { atUs: [0, 70e6], values: [5, 7] },
    });
    expect(() => withSeries(text.replaceAll('2024', '2023'), {}, { traces })).to.throw(
      'no row is inside the run',
    );
    expect(() => withSeries('time,value\n1,2\n1,3\n')).to.throw('line 3: line 2 has another value');
  });
});
