import { expect } from 'chai';
import { parse } from 'yaml';
import { simulateAggregate } from '../../../sim/aggregate/simulation.ts';
import { loadScenarioText } from '../../../sim/run/load.ts';
import { inlineMembers } from '../../../sim/scenario/aggregate/write-members.ts';
import type { RawScenario } from '../../../sim/scenario/raw-scenario.ts';
import { charging, COOP, loadCoop, LOG, runCoop, TABLE } from './member-support.ts';

const HOUR_MS = 3_600_000;
const MONTHS_PER_LOG = 730 / 720;

/** Returns a log of 30 days, in which `usersAt` gives the users who ask in each hour of a day. */
function logOf(usersAt: (hour: number) => readonly string[]): string {
  const rows = Array.from({ length: 720 }, (_, hour) =>
    usersAt(hour % 24).map(
      (user) => `${new Date(Date.UTC(2026, 2, 1) + hour * HOUR_MS).toISOString()},900,100,${user},secret`,
    ),
  );
  return ['timestamp,input_tokens,output_tokens,user,Diagnosis', ...rows.flat()].join('\n');
}

const OFFICE_HOURS = logOf((hour) =>
  hour < 9 || hour > 18 ? [] : ['Zoé Roy', ...(hour === 9 ? ['Ulf'] : [])],
);
const ANONYMOUS = 'traces: [{ file: data.csv, model: chat, columns: { user: none } }]';

describe('reading a table of members', () => {
  const rowsOf = (csv: string | Uint8Array, sections = TABLE) =>
    loadCoop(csv, sections).workloads[0].members!;
  const PLAIN = 'requests,input_tokens,output_tokens,income\n1200,2400000,1500,1250.50\n0,0,0,\n3,900,30,900';

  for (const [name, csv] of Object.entries({
    'a German spreadsheet':
      'Mitglieder 2026\r\n\r\nName;Requests;Input Tokens;Output Tokens;Income\r\nA;1.200;2.400.000;1.500;1.250,50 €\r\nB;0;0;0;-\r\nC;3;900;30;900,00 €\r\nSumme;1.203;2.400.900;1.530;\r\n',
    'an English spreadsheet':
      'Requests,Tokens (input),Tokens (output),Income (EUR)\n"1,200","2,400,000","1,500","€1,250.50"\n0,0,0,n/a\n3,900,30,€900.00',
    'yearly incomes':
      'requests,input_tokens,output_tokens,Income (per year)\n1200,2400000,1500,15.006\n0,0,0,\n3,900,30,10.800',
  }))
    it(`reads ${name}`, () => expect(rowsOf(csv)).to.deep.equal(rowsOf(PLAIN)));

  it('scales use from the stated period to a month', () => {
    const { months } = runCoop('requests,tokens\n24,24000', 'members: [{ file: data.csv, period: 1d }]');
    expect(months[0].answered).to.equal(730);
  });

  for (const [name, csv, message] of [
    [
      'an id that differs only by a no-break space',
      'id,requests,tokens\nA 1,1,9\nA\u00a01,2,9',
      /line 3: .*same value as in line 2/,
    ],
    ['an empty cell of use', 'requests,tokens\n1,9\n,9', /line 3: an empty cell in column "requests"/],
    ['negative use', 'requests,tokens\n-1,9', /too small/],
    ['use per day without a period', 'requests (per day),tokens\n1,9', /does not cover a month/],
    ['tokens in thousands', 'requests,tokens (k)\n1,9', /scaled unit/],
    ['mean tokens', 'requests,tokens\n5000,900', /900 tokens for 5000 requests/],
    ['prompts without answers', 'requests,input_tokens\n1,9', /no column "output tokens"/],
    ['a table without sizes', 'requests,income\n1,9', /sizes of requests are missing/],
    ['another currency', 'requests,tokens,income\n1,9,$900', /is not in EUR/],
    ['a subtotal', 'name,requests,tokens\nA,1,9\nSubtotal,1,9\nB,1,9', /line 3: this row is a total/],
    ['a total without a label', `requests,tokens\n${'1,9\n'.repeat(6)}6,54`, /line 8: this row is a total/],
    ['too many free requests', 'requests,tokens,lifeline_requests\n1,9,2', /more lifeline requests than/],
    [
      'names as groups',
      `requests,tokens,group\n${Array.from({ length: 51 }, (_, i) => `1,9,n${i}`).join('\n')}`,
      /more than 50 groups/,
    ],
  ] as const)
    it(`refuses ${name}`, () => expect(() => loadCoop(csv)).to.throw(message));

  it('is refused at the message level', () => {
    expect(() => loadCoop(PLAIN, TABLE, 'fidelity=message')).to.throw(/does not support "members"/);
  });
});

describe('a usage log in aggregate mode', () => {
  for (const duration of ['1mo', '1y', '5y'])
    it(`keeps its own rate in a run of ${duration}`, () => {
      for (const sections of [LOG, ANONYMOUS]) {
        const { months } = runCoop(OFFICE_HOURS, sections, `duration=${duration}`);
        expect(months[0].demand).to.be.closeTo(330 * MONTHS_PER_LOG, 1);
      }
    });

  it("gives each user's own use and free requests", () => {
    const [{ members, users }] = loadCoop(OFFICE_HOURS, LOG, ...charging('lifeline: 4')).workloads;
    expect(users).to.equal(2);
    expect(members).to.deep.include({
      periodUs: 720 * HOUR_MS * 1_000,
      requests: [300, 30],
      lifelineRequests: [120, 30],
      lifelineTokens: [120_000, 30_000],
    });
  });

  it('reads only the stated period, and adds the members who sent nothing', () => {
    const [{ members }] = loadCoop(OFFICE_HOURS, LOG, 'traces.0.period=10d', 'traces.0.people=3').workloads;
    expect(members).to.deep.include({ periodUs: 240 * HOUR_MS * 1_000, requests: [100, 10, 0] });
  });

  it('takes ids that differ only in a no-break space or in the encoding of an accent for one user', () => {
    const log = logOf((hour) => [['Zoé Roy', 'Zoé\u00a0Roy', 'Zoe\u0301 Roy'][hour % 3]]);
    expect(loadCoop(log, LOG).workloads[0].members!.requests).to.deep.equal([720]);
  });

  it('is refused if it has no span', () => {
    expect(() => loadCoop('time,input_tokens,output_tokens\n5,9,9', LOG)).to.throw(/the log has no rate/);
  });
});

describe('the personal data in tables and logs', () => {
  const NAMED = `Member ID,Name,Diagnosis,requests,input_tokens,output_tokens,income,group
Ulf,Zoé Roy,secret,120,90001,9000,1500.25,homes\nUlfa,Roy,secret,4000,900000,70000,,schools`;

  for (const [name, data, sections] of [
    ['a table', NAMED, TABLE],
    ['a log', OFFICE_HOURS, LOG],
    ['a log without users', OFFICE_HOURS, ANONYMOUS],
  ])
    it(`stays out of the scenario and the results of ${name}, and its rewritten form runs alike`, () => {
      const scenario = loadCoop(Buffer.from(data, 'latin1'), sections);
      const written = parse(COOP + sections) as RawScenario;
      const rewritten = JSON.stringify({ ...written, ...inlineMembers(written, scenario) });
      const result = simulateAggregate(scenario);
      expect(scenario.notes!.join()).to.match(/Windows-1252.*not used/);
      expect(JSON.stringify([scenario, result, rewritten])).to.not.match(/Zoé|Roy|Ulf|secret|Diagnosis/);
      expect(simulateAggregate(loadScenarioText(rewritten, 'coop.yaml')).digest).to.equal(result.digest);
    });
});
