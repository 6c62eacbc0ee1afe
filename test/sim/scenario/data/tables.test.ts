import { join } from 'node:path';
import { expect } from 'chai';
import { loadScenarioText } from '../../../../sim/run/load.ts';
import { simulate } from '../../../../sim/run/simulate.ts';
import { load, MODEL } from './fixture.ts';
import { DATA_FOLDER, requireData } from '../../../support/outside-data.ts';

const traced = (text: string, keys = {}, sections = {}) =>
  load({ traces: [{ file: 't.csv', in: 'paris', model: MODEL, ...keys }], ...sections }, { 't.csv': text });
const rowsAt = (times: string[], header = 'time') =>
  `${header};prompt tokens;output tokens\n${times.map((time) => `${time};5;6\n`).join('')}`;
/** Returns the arrival times in seconds since the start of the replay. */
const arrivals = (times: string[], keys = {}, header = 'time') =>
  traced(rowsAt(times, header), keys).workloads[0].trace!.atUs.map((us) => us / 1e6 - 10);

describe('request traces', () => {
  const formats: [string, string, object?, string?][] = [
    ['2024-02-29 23:59:00', '2024-03-01T00:00:30.0000000'],
    ['29/02/2024 23:59', '1/3/2024 0:00:30'],
    ['2/29/24 11:59 PM', '3/1/24 12:00:30 AM'],
    ['29.02.2024 23:59:00,0', '01.03.2024 00:00:30,0'],
    ['Thu, 29 Feb 2024 23:59:00 GMT', '01/Mar/2024:05:30:30 +0530'],
    ['February 29, 2024 23:59', '1-Mar-24 00:00:30'],
    ['01/02/2024 23:59', '02/02/2024 00:00:30', { dates: 'day-first' }],
    ['2024-03-31 01:59:00', '2024-03-31 03:00:30', { zone: 'Europe/Paris' }],
    ['1709251140', '1709251230'],
    ['1709251140000', '1709251230000'],
    ['45351,99930556', '45352,00034722', { unit: 'days' }],
    ['09:00:00', '09:01:30'],
    ['0', '1,5 min'],
    ['0', '90000', {}, 'time_ms'],
    ['0', '1,5', { columns: { time: 'minute_of_day' } }, 'minute_of_day'],
    ['1709251140', '1709251230', { columns: { time: 'minute' } }, 'minute'],
  ];
  for (const [first, second, keys, header] of formats)
    it(`reads 90 s from ${first} to ${second}`, () =>
      expect(arrivals([first, second], keys, header)).to.deep.equal([0, 90]));

  const refusals: [string[], RegExp, object?][] = [
    [['01/02/2024 10:00'], /line 2: .*day or the month first.*dates: day-first/],
    [['13/02/2024 10:00', '02/13/2024 10:00'], /line 3: .*not a valid date when read day-first/],
    [['2024-03-01 10:00Z', '2024-03-01 10:01'], /line 3: .*zone: UTC/],
    [['2024-10-27 02:30'], /line 2: .*occurs twice/, { zone: 'Europe/Paris' }],
    [['45351,5'], /line 2: .*unit: days/],
    [['17:04.0'], /line 2: .*spreadsheet has dropped/],
    [['1,70925E+12'], /line 2: .*rounded/],
    [['23:59:00', '00:01:00'], /line 3: .*next day/],
    [['500'], /no row is inside the run.*duration of 551s/],
  ];
  for (const [times, error, keys] of refusals)
    it(`refuses ${times.join(' and ')}`, () => expect(() => arrivals(times, keys)).to.throw(error));

  it('sorts rows, applies start and speed, and reports the rows outside the run', () => {
    const { workloads, notes } = traced(rowsAt(['100', '5', '20', '9000']), { start: '10s', speed: 2 });
    expect(workloads[0].trace!.atUs).to.deep.equal([15e6, 55e6]);
    expect(notes!.join('\n')).to.match(/1 of 4 rows is not replayed \(before.*\n.*1 of 4 rows .*after/);
  });

  it('sends exactly the rows of the file, with their clusters, models and users', () => {
    const text =
      'When,In,Out,model,site,user\n2,30,3,big,B,ann\n1,10,1,,Paris,bob\n2,20,2,big,B,ann\n3,40,4,,B,cy\n';
    const keys = {
      columns: { time: 'When', contextTokens: 'In', generatedTokens: 'Out' },
      clusters: { B: 'berlin' },
    };
    expect(() => traced(text, keys)).to.throw(/line 2: there is no model "big"/);
    const { requests } = simulate(
      traced(text, { ...keys, models: { big: 'lifeos/foresight-v1' } }, { duration: '55s' }),
    ).world.users;
    expect(
      requests.map(({ askedUs, cluster, want, outputTokens }) => [
        askedUs,
        cluster,
        want.contextTokens,
        outputTokens,
        want.model,
      ]),
    ).to.deep.equal([
      [11e6, 0, 10, 1, MODEL],
      [12e6, 1, 30, 3, 'lifeos/foresight-v1'],
      [12e6, 1, 20, 2, 'lifeos/foresight-v1'],
      [13e6, 1, 40, 4, MODEL],
    ]);
    expect(requests.map(({ n }) => n)).to.deep.equal([1, 1, 2, 1]);
  });
});

describe('latency tables', () => {
  const oneWay = (text: string, keys = {}) =>
    load({ topology: undefined, latencies: { text, ...keys } }).network.oneWayP95Us;
  const expected = [
    [1000, 5250, 15000],
    [6000, 1000, 20000],
    [15000, 20000, 1000],
  ];

  it('gives the same latencies for a matrix and a list of pairs', () => {
    expect(
      oneWay('Latency\n;Paris;Berlin;LIS\nParis;0;10,5;30\nBerlin;12;-;40\nLIS;;;\n', {
        regions: { 'eu/lisbon': 'LIS' },
      }),
    ).to.deep.equal(expected);
    expect(
      oneWay(
        'src,dst,one_way_us\nparis,berlin,5250\nberlin,paris,6000\nlisbon,paris,15000\neu/lisbon,berlin,20000\n'.replace(
          'eu/',
          '',
        ),
      ),
    ).to.deep.equal(expected);
  });

  const pings = (names: string, cells: string) =>
    `from,to,${names}\nparis,berlin,${cells}\nparis,lisbon,${cells}\nberlin,lisbon,${cells}\n`;

  it('takes a unit from a name only if the word is one', () => {
    const read = (latency: string, cell: string) =>
      oneWay(pings(latency, cell), { columns: { latency } })[0][1];
    for (const name of ['min', 'ping_min', 'RTT (min)', 'min (ms)', 'last_hour', 'rtt_to_us'])
      expect(read(name, '1.8'), name).to.equal(900);
    for (const name of ['rtt_us_min', 'minUs', 'rtt_us (p95)'])
      expect(read(name, '1800'), name).to.equal(900);
  });

  it('prefers the mean to the minimum', () => {
    expect(oneWay(pings('rtt_min,rtt_avg,rtt_max', '2,4,6'))[0][1]).to.equal(2000);
    expect(oneWay(pings('rtt_min', '2'))[0][1]).to.equal(1000);
  });

  it('skips lost pings with a note, but refuses other negative times', () => {
    const text =
      pings('rtt', '8') +
      ['-1', '-1.0', 'timeout', 'Request timed out.', '*'].map((cell) => `paris,berlin,${cell}\n`).join('');
    const { network, notes } = load({ topology: undefined, latencies: { text } });
    expect(network.oneWayP95Us[0][1]).to.equal(4000);
    expect(notes!.join()).to.contain('5 lost pings are skipped');
    expect(() => oneWay(pings('rtt', '-12'))).to.throw('too small');
    expect(() => oneWay(pings('rtt', '-1'))).to.throw('no latency between');
  });

  it('names a missing region and a missing pair', () => {
    expect(() => oneWay('from,to,rtt\nparis,berlin,1\n')).to.throw('regions: { eu/lisbon: NAME }');
    expect(() => oneWay('from,to,rtt\nparis,berlin,1\nparis,lisbon,1\n')).to.throw(
      'no latency between eu/berlin and eu/lisbon',
    );
  });

  it('takes the 95th percentile of a long ping log, without the lost pings', () => {
    const pings = Array.from(
      { length: 30_000 },
      (_, i) => `${i % 2 ? 'Paris' : 'paris'},berlin,${1 + Math.floor(i / 300)}\nparis,berlin,\n`,
    );
    expect(oneWay(`src,dst,avg_rtt_ms\n${pings.join('')}paris,lisbon,8\nberlin,lisbon,8\n`)[0]).to.deep.equal(
      [1000, 47_500, 4000],
    );
  });
});

describe('outage logs', () => {
  const logged = (text: string, keys = {}) => load({ outages: [{ text, ...keys }] });

  it('become the faults that their rows name', () => {
    const { faults, notes } = logged(
      'start,duration,kind,target,peer\n1,2,,paris/helper,\n3,,,Frankfurt,\n4,0:01:00,,Lisbon,Madrid\n5,1min,split,berlin,\n900,1,,paris,\n',
      { kinds: { split: 'cut' } },
    );
    expect(faults).to.deep.equal([
      {
        kind: 'crash',
        nodes: ['paris/helper-1', 'paris/helper-2', 'paris/helper-3'],
        atUs: 1e6,
        untilUs: 3e6,
      },
      {
        kind: 'cutLink',
        links: [
          ['Paris', 'Frankfurt'],
          ['Frankfurt', 'Berlin'],
        ],
        atUs: 3e6,
        untilUs: null,
      },
      { kind: 'cutLink', links: [['Madrid', 'Lisbon']], atUs: 4e6, untilUs: 64e6 },
      { kind: 'cut', from: ['berlin'], to: ['paris', 'lisbon'], bothWays: true, atUs: 5e6, untilUs: 65e6 },
    ]);
    expect(notes![0]).to.contain('1 of 5 outages is outside the run (the first on line 6)');
  });

  it('follow the clock of the first trace, or need a start', () => {
    const text = 'start,end,node\n2024-03-01 08:00,2024-03-01 09:01,berlin\n';
    const traces = [{ file: 'requests.csv', model: MODEL, speed: 2 }];
    expect(load({ traces, outages: [{ text }] }).faults[0]).to.include({ atUs: 0, untilUs: 40e6 });
    expect(() => logged(text)).to.throw('add "start"');
    expect(logged(text, { start: '2024-03-01 07:59' }).faults[0]).to.include({ atUs: 60e6 });
  });

  it('need a unit if "min" could be a minimum', () => {
    const text = 'start,node,duration_min,duration_max\n0,berlin,2,3\n';
    expect(() => logged(text)).to.throw('minutes or a minimum');
    expect(logged(text, { unit: 's' }).faults[0]).to.include({ untilUs: 2e6 });
    expect(logged(text.replace('duration_max', 'ticket')).faults[0]).to.include({ untilUs: 120e6 });
  });

  it('name the line of a wrong row', () => {
    expect(() => logged('start,end,node\n1,2,paris\n1,2,pariss\n')).to.throw(
      /line 3: there is no node.*paris/,
    );
    expect(() => logged('start,end,node\n3,2,paris\n')).to.throw('line 2: this outage ends before it starts');
  });
});

describe('public data', () => {
  const loadPublic = (sections: object) => {
    const nodes = { gateway: 1, index: 1 };
    const clusters = { fr: { region: 'eu/fr', nodes }, us: { region: 'americas/us-east', nodes } };
    const include = ['regions.yaml', 'models.yaml', 'machines.yaml'];
    return loadScenarioText(
      JSON.stringify({ scenario: 'public', duration: '1h', include, clusters, ...sections }),
      join(DATA_FOLDER, 'public.yaml'),
    );
  };

  it('loads unchanged', function () {
    const traces = ['code', 'conv'].map((name) => ({
      file: `AzureLLMInferenceTrace_${name}.csv`,
      in: 'fr',
      model: MODEL,
    }));
    const latencies = { file: 'region-rtt-p95-ms.csv' };
    for (const { file } of [...traces, latencies]) requireData(this, file);
    const { workloads, network, notes } = loadPublic({ traces, latencies });
    expect(notes).to.equal(undefined);
    expect(workloads.map(({ trace }) => trace!.atUs.length)).to.deep.equal([8819, 19366]);
    expect(workloads[0].trace!.atUs.slice(0, 2)).to.deep.equal([87_299_370, 87_351_370]);
    expect(network.oneWayP95Us).to.deep.equal([
      [1000, 45_000],
      [45_000, 1000],
    ]);
  });
});
