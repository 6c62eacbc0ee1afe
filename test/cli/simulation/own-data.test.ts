import { spawnSync } from 'node:child_process';
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { loadScenario } from '../../../sim/run/load.ts';
import { readCsv } from '../../../formats/csv/csv.ts';
import { EXAMPLE, exampleFile } from '../../sim/scenario/data/fixture.ts';
import { itLong } from '../../support/long.ts';

const CLI = fileURLToPath(new URL('../../../cli/watershed.js', import.meta.url));
const TARIFFS = fileURLToPath(new URL('../../../examples/two-tariffs/blocks.yaml', import.meta.url));
const GUIDE = readFileSync(new URL('../../../docs/guides/own-data.md', import.meta.url), 'utf8');

describe('your own data on the command line', function () {
  this.timeout(120_000);
  let folder: string;
  beforeEach(() => (folder = mkdtempSync(join(tmpdir(), 'watershed-data-'))));
  afterEach(() => rmSync(folder, { recursive: true, force: true }));

  const watershed = (...args: string[]) =>
    spawnSync(process.execPath, [CLI, ...args], { cwd: folder, encoding: 'utf8' });
  const write = (name: string, text: string) => writeFileSync(join(folder, name), text);
  const block = (language: string) => new RegExp(`\`\`\`${language}\n([^]*?)\`\`\``).exec(GUIDE)![1];

  it('replays the trace of the guide with one link cut, and needs the files only once', () => {
    const files = {
      'requests.csv': block('csv'),
      'network.graphml': block('xml'),
      'replay.yaml': block('yaml'),
    };
    for (const [name, text] of Object.entries(files)) write(name, text);
    const { status, stdout } = watershed('run', 'replay.yaml');
    expect(status).to.equal(0);
    expect(stdout).to.match(/ 1 route or message\n.*routes are the pairs of regions whose latency changed/);
    for (const name of Object.keys(files)) rmSync(join(folder, name));
    expect(watershed('tables', 'runs/replay-1')).to.include({ status: 0, stderr: '' });
    const { columns, rows } = readCsv(
      readFileSync(join(folder, 'runs/replay-1/tables/requests.csv'), 'utf8'),
    );
    const column = (name: string) => rows.map(({ cells }) => cells[columns.indexOf(name)]);
    expect(column('asked_us')).to.deep.equal(['10000000', '22500000', '41200000']);
    expect(column('outcome')).to.deep.equal(['OK', 'OK', 'OK']);
  });

  it('reads timings and designs in Windows-1252, with a note', () => {
    const writeAnsi = (name: string, text: string) => writeFileSync(join(folder, name), text, 'latin1');
    writeAnsi(
      'times.csv',
      'batch_size;prompt_size;prompt_time (µs);token_time (µs)\n1;10;800;40\n2;10;900;50\n',
    );
    const profile = watershed('profile', 'times.csv');
    expect(profile.stdout).to.contain('10: 0.8ms');
    expect(profile.stderr).to.match(/^note: times.csv: .*Windows-1252/);

    // The byte 0x80 is the euro sign.
    writeAnsi('rows.csv', 'economy.fixed (\x80);users.0.people\n2,5;10\n');
    const sweep = watershed(
      'sweep',
      TARIFFS,
      ...'--design rows.csv --seeds 1..1 --jobs 1 --out d'.split(' '),
    );
    expect(sweep.stderr).to.match(/^note: rows.csv: .*Windows-1252/);
    expect(readFileSync(join(folder, 'd/measures.csv'), 'utf8')).to.contain(',2.5EUR,10,');
  });

  it('prints the report that the guide shows', () => {
    const { stdout } = watershed('topology', `${EXAMPLE}replay.yaml`);
    expect(stdout).to.contain('Madrid ↔ Lisbon: cuts off eu/lisbon');
    expect(block('text')).to.contain(stdout);
  });

  itLong('shrinks a failure to one request and one cut, in a file that needs no data files', () => {
    cpSync(EXAMPLE, folder, { recursive: true });
    write('replay.yaml', `${exampleFile('replay.yaml')}expect: { never: [CLUSTER_UNREACHABLE] }\n`);
    expect(watershed('shrink', 'replay.yaml', '--out', 'found/small.yaml').status).to.equal(1);
    const { workloads, faults } = loadScenario(join(folder, 'found/small.yaml'));
    expect(workloads.flatMap(({ trace }) => trace!.atUs)).to.have.length(1);
    expect(faults.length).to.be.at.most(1);
    expect(watershed('run', 'found/small.yaml').stdout).to.contain('CLUSTER_UNREACHABLE');
  });

  it('reads data outside the scenario’s folder only with the flag', () => {
    mkdirSync(join(folder, 'study'));
    cpSync(EXAMPLE, join(folder, 'study'), { recursive: true });
    write('mine.csv', `${exampleFile('requests.csv')}2024-03-01 10:00:00,1,1,paris,p1\n`);
    symlinkSync(folder, join(folder, 'study/linked'));
    const path = join(folder, 'study/replay.yaml');
    for (const name of [join(folder, 'mine.csv'), 'linked/mine.csv', '../mine.csv']) {
      writeFileSync(path, exampleFile('replay.yaml').replace('requests.csv', name));
      expect(() => loadScenario(path)).to.throw(/outside the scenario's folder.*--allow-outside-data/);
      expect(loadScenario(path, { allowOutsideData: true }).workloads).to.have.length(3);
    }
    expect(watershed('validate', path).status).to.equal(64);
    const allowed = watershed('resolve', path, '--allow-outside-data');
    expect(allowed.status).to.equal(0);
    expect(allowed.stderr).to.contain('1 of 91 rows is not replayed');
    truncateSync(join(folder, 'mine.csv'), 65 << 20);
    expect(() => loadScenario(path, { allowOutsideData: true })).to.throw('the limit is 64 MiB');
  });
});
