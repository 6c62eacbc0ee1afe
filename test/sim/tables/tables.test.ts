import { expect } from 'chai';
import { DEFAULT_PARAMETERS } from '../../../core/schema/parameters.ts';
import { standingOf, type TrustEvidence } from '../../../core/trust/standing.ts';
import type { Fact } from '../../../sim/record/frame.ts';
import { hashScenario } from '../../../sim/scenario/hash.ts';
import { loadScenario, loadScenarioText } from '../../../sim/run/load.ts';
import type { ResolvedFault, ResolvedScenario } from '../../../sim/scenario/resolved.ts';
import { TABLES } from '../../../sim/tables/all.ts';
import { RunRecord } from '../../../sim/tables/record.ts';
import { graphmlOf } from '../../../sim/tables/graphml.ts';
import { lineOf } from '../../../formats/csv-writer.ts';
import { TIMELINE_START, timelineEnd, timelineOfBatch } from '../../../sim/tables/timeline.ts';
import { LEVELS } from '../../../sim/tables/trust-tables.ts';
import { at, SECOND_US, withFaults } from '../support/faulty-world.ts';
import { podScenario } from '../support/pod-scenario.ts';
import { because } from '../../../core/wording/reason.ts';

const HOST = 'france/host-2';

type Row = Readonly<Record<string, string>>;

/** Parses standard CSV, in which fields with commas, quotes or line breaks are quoted. */
function read(csv: string): Row[] {
  const lines = csv.match(/(?:"(?:[^"]|"")*"|[^"\n])*\n/g) ?? [];
  const cells = lines.map((line) =>
    [...line.slice(0, -1).matchAll(/(?:^|,)(?:"((?:[^"]|"")*)"|([^,]*))/g)].map(([, quoted, plain]) =>
      (quoted ?? plain).replaceAll('""', '"'),
    ),
  );
  const [header, ...rows] = cells;
  return rows.map((row) => Object.fromEntries(header.map((name, i) => [name, row[i]])));
}

function tablesOf(scenario: ResolvedScenario, untilUs?: number) {
  const record = new RunRecord(scenario, hashScenario(scenario), untilUs);
  const tables = new Map(TABLES.map(({ name, header, rows }) => [name, read(lineOf(header) + rows(record))]));
  return { record, of: (name: string): Row[] => tables.get(name)! };
}

describe('the tables of a run', () => {
  const flapping: ResolvedFault = {
    kind: 'cut',
    from: ['france'],
    to: ['us-east'],
    bothWays: true,
    atUs: 20 * SECOND_US,
    untilUs: 30 * SECOND_US,
    flap: { onUs: [2 * SECOND_US, 2 * SECOND_US], offUs: [SECOND_US, SECOND_US] },
  };
  const late: ResolvedFault = {
    kind: 'crash',
    nodes: ['france/compute'],
    atUs: 0,
    untilUs: null,
    after: { event: 'request.asked', of: [], nth: 1, delayUs: 5 * SECOND_US, forUs: 4 * SECOND_US },
  };
  const { record, of } = tablesOf(withFaults(flapping, late), 40 * SECOND_US);

  it('have a row for each request, including open ones', () => {
    const [run] = of('runs');
    const requests = of('requests');
    expect(requests).to.have.length(Number(run.asked)).and.length.above(5);
    expect(requests.filter(({ outcome }) => outcome === 'OK')).to.have.length(Number(run.ok));
    const open = requests.filter(({ outcome }) => outcome === 'OPEN');
    expect(open).to.have.length(record.world.users.open);
    expect(open.every(({ ended_us, latency_us }) => ended_us === '' && latency_us === '')).to.equal(true);
    const latest = requests.filter(({ outcome }) => outcome === 'OK').map((row) => Number(row.latency_us));
    const half = latest.sort((left, right) => left - right)[Math.ceil(latest.length / 2) - 1];
    expect(Math.abs(half - Number(run.latency_p50_us))).to.be.below(100);
  });

  it('have serving intervals that add up to the requests and the summary', () => {
    const served = tablesOf(loadScenario('scenarios/serving.yaml'), 95 * SECOND_US);
    const sumOf = (table: string, column: string) =>
      served.of(table).reduce((sum, row) => sum + Number(row[column]), 0);
    const { carbonKg, withinObjective } = served.record.summary.serving!.total;
    expect(served.of('serving')).to.have.length(20);
    expect(sumOf('serving', 'gpu_ms')).to.equal(16 * 95_000);
    expect(sumOf('serving', 'carbon_ug')).to.be.closeTo(carbonKg! * 1e9, 2);
    // The jobs that are still running at the end have generated a part of their answers.
    const unfinished = served.of('requests').filter((row) => row.generated_tokens === '');
    const longest = Math.max(...served.of('requests').map((row) => Number(row.generated_tokens)));
    const early = sumOf('serving', 'generated_tokens') - sumOf('requests', 'generated_tokens');
    expect(early).to.be.within(1, unfinished.length * longest);
    const within = served.of('requests').filter((row) => /true/i.test(row.within_objective));
    expect(within).to.have.length(withinObjective);
    // An open stream that is on course counts in the summary, but has ended in no interval.
    const onCourse = within.filter(({ outcome }) => outcome === 'OPEN').length;
    expect(onCourse).to.be.within(1, withinObjective - 1);
    expect(sumOf('serving', 'within_objective')).to.equal(withinObjective - onCourse);
    expect(of('serving')[0]).to.include({ energy_joules: '', judged: '' });
  });

  it('count the preferences of operators who were admitted later', () => {
    const joined = loadScenarioText(
      `
scenario: joined
duration: 100s
include: [regions.yaml, models.yaml, machines.yaml]
clusters:
  france: { region: eu/fr, operators: { count: 2 }, nodes: { gateway: 1, index: 1, helper: 2 } }
governance:
  ballot: 20s
  probation: 0s
  proposals:
    - { at: 10s, name: newcomer, admit: france/helper-1 }
    - { at: 50s, name: retries, parameters: { retries: 4 } }
`,
      'scenarios/joined.yaml',
    );
    const reported = tablesOf(joined).of('decisions');
    expect(reported.map(({ electorate, wanted_by }) => [electorate, wanted_by])).to.deep.equal([
      ['2', '2'],
      ['3', '3'],
    ]);
  });

  it('have a row for a decision that is delayed until a partition ends', () => {
    const split = tablesOf(loadScenario('scenarios/split-decision.yaml'), 200 * SECOND_US);
    const [decision, ...others] = split.of('decisions');
    expect(others).to.deep.equal([]);
    const { outcome, yes, no, electorate, wanted_by, closed_us, decided_us } = decision;
    expect([outcome, yes, no, electorate, wanted_by]).to.deep.equal(['passed', '4', '1', '5', '4']);
    expect(Number(closed_us)).to.be.within(90 * SECOND_US, 95 * SECOND_US);
    expect(Number(decided_us)).to.be.within(150 * SECOND_US, 180 * SECOND_US);
    const { author, changes, changed, value, votes_needed, yes_needed } = decision;
    expect([author, changes, changed, value]).to.deep.equal(['operator 2', 'parameter', 'retries', '4']);
    expect([votes_needed, yes_needed]).to.deep.equal(['2', '3']);
  });

  it('name the evidence that raised a node’s trust level and the factor that limits it', () => {
    const vouch = {
      voucher: 1,
      subject: 9,
      version: 1,
      level: 3,
      fromWallUs: 0,
      untilWallUs: 9,
      signature: '',
    };
    const backed = {
      vouch,
      voucherLevel: 3,
      rootUntilWallUs: 9,
      runBy: 'north',
      inForce: 1,
      isGuilty: false,
    };
    const wordsFor = (more: Partial<TrustEvidence>): unknown[] => {
      const none = { attested: 1, attestedUntilWallUs: 9, vouches: [], audits: [], isGuilty: false };
      const grounds = { ...none, observedUs: 1e15, uptimePpm: 1_000_000, ...more };
      const reason = because('trust-grounds', ...standingOf(grounds, 1, DEFAULT_PARAMETERS).why);
      const columns = LEVELS.columns.filter(({ name }) => ['earned_by', 'held_back_by'].includes(name));
      return columns.map((column) => column.of({ reason } as Fact, record));
    };
    expect(wordsFor({})).to.deep.equal([null, 'vouches']);
    expect(wordsFor({ isGuilty: true })).to.deep.equal([null, 'proof']);
    expect(wordsFor({ attested: 3 })).to.deep.equal(['attestation', 'audit']);
    expect(wordsFor({ vouches: [backed] })).to.deep.equal(['vouches', 'vouches']);
    expect(wordsFor({ vouches: [backed], observedUs: 0 })).to.deep.equal([null, 'time']);
    expect(wordsFor({ vouches: [backed], uptimePpm: 0 })).to.deep.equal([null, 'uptime']);
    const three = [1, 2, 3].map((voucher) => ({ ...backed, vouch: { ...vouch, voucher } }));
    expect(wordsFor({ vouches: three })).to.deep.equal(['vouches', 'organisations']);
  });

  it('include a timeline whose spans are all closed and properly nested', () => {
    interface Event {
      readonly ph: string;
      readonly name: string;
      readonly cat: string;
      readonly id2: { local: string };
      readonly pid: number;
      readonly ts: number;
    }
    const { traceEvents } = JSON.parse(TIMELINE_START + timelineOfBatch(record) + timelineEnd(record)) as {
      traceEvents: Event[];
    };
    const open = new Map<string, Event[]>();
    let outermost = 0;
    for (const event of traceEvents.filter(({ ph }) => ph !== 'M')) {
      expect(event, 'Perfetto would not group it by process').not.to.have.property('id');
      const key = `${event.pid} ${event.cat} ${event.id2.local}`;
      const above = open.get(key) ?? [];
      expect(event.ts).to.be.at.least(above.at(-1)?.ts ?? 0);
      if (event.ph === 'b') {
        if (above.length === 0 && event.cat === 'request') outermost++;
        open.set(key, [...above, event]);
      } else {
        expect(above.pop()?.name).to.equal(event.name);
        open.set(key, above);
      }
    }
    expect([...open.values()].flat()).to.deep.equal([]);
    expect(outermost).to.equal(of('requests').length);
    expect(traceEvents.some(({ name }) => name === 'us-east/compute' || name === 'france/compute')).to.equal(
      true,
    );
  });

  it('include a graph of clusters, nodes and peerings, with escaped labels', () => {
    const { scenario } = record.world;
    const [first, ...others] = scenario.clusters;
    const text = graphmlOf({ ...scenario, clusters: [{ ...first, label: 'R&D <"Süd">\u0007' }, ...others] });
    expect(text).to.contain('<data key="label">R&amp;D &lt;"Süd"&gt; </data>');
    const ids = [...text.matchAll(/<node id="([^"]*)"/g)].map(([, id]) => id);
    expect(new Set(ids).size).to.equal(scenario.clusters.length + scenario.nodes.length);
    for (const id of ids) expect(id, 'an XML name token').to.match(/^[\w.:-]+$/);
    expect(text).to.contain('<data key="name">france/compute</data>');
    const ends = [...text.matchAll(/<edge source="([^"]*)" target="([^"]*)"/g)].flatMap(
      ([, ...both]) => both,
    );
    expect(ends).to.have.length(2 * (scenario.nodes.length + scenario.peerings.length));
    expect(ids).to.include.members(ends);
  });

  it('list the actual periods of triggered and flapping faults', () => {
    const cuts = of('faults').filter(({ kind }) => kind === 'cut');
    expect(cuts.map(({ began_us }) => Number(began_us) / SECOND_US)).to.deep.equal([20, 23, 26, 29]);
    expect(cuts.map(({ ended_us }) => Number(ended_us) / SECOND_US)).to.deep.equal([22, 25, 28, 30]);
    const [crash] = of('faults').filter(({ kind }) => kind === 'crash');
    expect(Number(crash.ended_us) - Number(crash.began_us)).to.equal(4 * SECOND_US);
    const [down] = of('node_times').filter((row) => row.node === 'france/compute' && row.why !== '');
    expect(down.from_us).to.equal(crash.began_us);
  });

  it('account for the work of accelerators and for all messages between nodes', () => {
    const busy = of('load').reduce((sum, row) => sum + Number(row.busy_us), 0);
    const computed = of('requests').reduce((sum, row) => sum + Number(row.computed_us), 0);
    expect(busy).to.be.at.least(computed).and.above(0);
    const sent = of('traffic').reduce((sum, row) => sum + Number(row.count), 0);
    const { traffic } = record.world.tally;
    // Messages that are still in flight are not in the table.
    expect(traffic.reduce((sum, count) => sum + count, 0) - sent).to.be.within(0, 20);
  });

  it('match the column types in the codebook', () => {
    for (const { name, columns } of TABLES) {
      for (const { name: column, type, empty, meaning } of columns) {
        expect(meaning, `${name}.${column}`).not.to.equal('');
        for (const row of of(name)) {
          const cell = row[column];
          if (cell === '') expect(empty, `${name}.${column} is empty`).not.to.equal('');
          else if (type === 'integer') expect(cell, `${name}.${column}`).to.match(/^-?\d+$/);
          else if (type === 'boolean') expect(['true', 'false'], `${name}.${column}`).to.include(cell);
        }
      }
    }
  });

  it('escape spreadsheet formulas, commas and quotes', () => {
    expect(lineOf(['=1+2', 'a, "b"', -3, null, true])).to.equal(`'=1+2,"a, ""b""",-3,,true\n`);
  });

  it('list the periods in which pods lacked replicas', () => {
    const crash: ResolvedFault = { kind: 'crash', ...at(30, 45), nodes: [HOST] };
    const pods = tablesOf({ ...podScenario(), faults: [crash] });
    const away = pods
      .of('pod_copies')
      .filter(({ node, from_us }) => node === HOST && Number(from_us) < 30 * SECOND_US);
    expect(away).not.to.deep.equal([]);
    const gaps = pods.of('pod_gaps');
    for (const { pod } of away)
      expect(gaps.some((gap) => gap.pod === pod && Number(gap.from_us) >= 30 * SECOND_US)).to.equal(true);
    expect(pods.of('pod_requests')).to.have.length(pods.record.world.podOwners.requests.length);
  });
});
