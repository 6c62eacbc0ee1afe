import { expect } from 'chai';
import { spawnSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { VERSION } from '../../../core/node/version.ts';
import { makeFolder } from '../../../sim/record/files.ts';
import { itLong } from '../../support/long.ts';

const CLI = fileURLToPath(new URL('../../../cli/watershed.js', import.meta.url));
const SCENARIOS = fileURLToPath(new URL('../../../scenarios', import.meta.url));
/** The first minute of the pilot scenario, relative to the temporary folder. */
const PILOT = 'scenarios/pilot.yaml';
const QUICKSTART = fileURLToPath(new URL('../../../scenarios/quickstart.yaml', import.meta.url));

describe('the command line', function () {
  this.timeout(60_000);
  let folder: string;

  before(() => {
    folder = mkdtempSync(join(tmpdir(), 'watershed-cli-'));
    cpSync(SCENARIOS, join(folder, 'scenarios'), { recursive: true });
    const text = readFileSync(join(folder, 'scenarios/pilot-three-clusters.yaml'), 'utf8');
    writeFileSync(join(folder, PILOT), text.replace('duration: 2min', 'duration: 1min'));
  });
  after(() => rmSync(folder, { recursive: true, force: true }));

  function watershed(...args: string[]) {
    const { status, stdout, stderr } = spawnSync(process.execPath, [CLI, ...args], {
      cwd: folder,
      encoding: 'utf8',
    });
    return { status, stdout, stderr };
  }

  /** Cache of runs that several tests share. Each runs in its own process on first use. */
  const runs = new Map<string, ReturnType<typeof watershed>>();
  function runOnce(...args: string[]) {
    const key = args.join(' ');
    const run = runs.get(key) ?? watershed('run', PILOT, ...args);
    runs.set(key, run);
    return run;
  }
  const plain = () => runOnce('--json');
  const traced = () => runOnce('--trace', '--verbose', '--out', 'here');
  const ofSeven = () => runOnce('--json', '--seed', '7');

  itLong('run --jobs splits a run across cores, with the same digest and requests but no verdict', () => {
    const { status, stdout } = watershed('run', PILOT, '--jobs', '2', '--json');
    const { digest, requests } = JSON.parse(plain().stdout);
    expect(status).to.equal(2);
    expect(JSON.parse(stdout)).to.deep.include({ digest, requests, verdict: 'unknown', cores: 2 });
    const refused = watershed('run', PILOT, '--jobs', '2', '--trace');
    expect([refused.status, refused.stderr]).to.deep.equal([
      64,
      '--trace: a run on several cores writes no files; omit --jobs\n',
    ]);
  });

  it('run --json prints only one object, which has the documented fields', () => {
    const { status, stdout } = plain();
    expect(status).to.equal(0);
    const summary = JSON.parse(stdout);
    expect(summary).to.include.all.keys(
      'scenario',
      'seed',
      'version',
      'digest',
      'verdict',
      'events',
      'simulatedUs',
      'wallMs',
      'eventsPerSecond',
      'nodes',
      'requests',
      'latencyMs',
    );
    const { total, ok, errors, servedBy } = summary.requests;
    const failed = Object.values<number>(errors).reduce((sum, count) => sum + count, 0);
    expect(ok + failed).to.equal(total);
    expect(servedBy).to.have.all.keys('local', 'cluster', 'federation');
    expect(summary.latencyMs).to.include.all.keys('p50', 'p95', 'p99');
  });

  itLong('`shrink` writes the smallest scenario as YAML and as resolved JSON, and both fail', () => {
    expect(watershed('shrink', 'scenarios/canary.yaml').status).to.equal(1);
    for (const ending of ['yaml', 'json']) {
      const { stdout } = watershed(
        'run',
        `runs/found-canary-1.${ending}`,
        '--json',
        '--out',
        `shrunk-${ending}`,
      );
      expect(JSON.parse(stdout).verdict, ending).to.equal('violated');
    }
  });

  it('run writes its result files to the reported folder, including a requested trace', () => {
    const { stdout } = traced();
    expect(stdout).to.match(/written {2}here\//);
    expect(readdirSync(join(folder, 'here')).sort()).to.deep.equal(
      [
        'facts.jsonl',
        'frames.jsonl',
        'metrics.csv',
        'requests.jsonl',
        'scenario.json',
        'summary.json',
        'trace.jsonl',
      ].sort(),
    );
    const summary = JSON.parse(readFileSync(join(folder, 'here/summary.json'), 'utf8'));
    const resolved = JSON.parse(readFileSync(join(folder, 'here/scenario.json'), 'utf8'));
    expect([summary.version, resolved.version]).to.deep.equal([VERSION, VERSION]);
    const scenarios = readFileSync(join(folder, 'here/requests.jsonl'), 'utf8').trim().split('\n');
    expect(scenarios).to.have.length(summary.requests.total);
    const metrics = readFileSync(join(folder, 'here/metrics.csv'), 'utf8').trim().split('\n');
    expect(metrics).to.have.length(1 + summary.simulatedUs / 1e6);
    const trace = readFileSync(join(folder, 'here/trace.jsonl'), 'utf8')
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line));
    const sum = Object.values<number>(summary.messages).reduce((left, right) => left + right, 0);
    const isDevice = ({ kind }: { kind: string }) => kind.startsWith('DEVICE/');
    expect(trace.filter((entry) => !isDevice(entry)).length).to.be.within(sum - 100, sum);
  });

  it('gives the same digest with and without a trace, in separate processes', () => {
    const digestOf = ({ stdout }: { stdout: string }): string => JSON.parse(stdout).digest;
    traced();
    const { digest } = JSON.parse(readFileSync(join(folder, 'here/summary.json'), 'utf8'));
    expect(digestOf(plain())).to.equal(digest);
    expect(digestOf(ofSeven())).not.to.equal(digest);
  });

  it('run --verbose prints the protocol counters', () => {
    expect(traced().stdout).to.match(/^Messages by type\n {2}[A-Z]+ \d/m);
  });

  it('prints no line wider than 80 columns', () => {
    for (const line of traced().stdout.split('\n')) expect([...line].length, line).to.be.at.most(80);
  });

  itLong('check finds two runs equal', () => {
    const { status, stdout } = watershed('check', PILOT);
    expect([status, stdout.split(':')[0]]).to.deep.equal([0, 'equal']);
  });

  it('exits 2 with --until, and prints the reason and the period that the digest covers', () => {
    const { status, stdout } = watershed('run', PILOT, '--until', '20s');
    expect(status).to.equal(2);
    expect(stdout).to.include('stopped before the end of the scenario');
    expect(stdout).to.match(/digest {3}[0-9a-f]{16} {3}\(up to 20s: the same on every machine\)/);
  });

  itLong('writes each kind of run to its own folder, from which it can be rerun', () => {
    const digests = [
      ofSeven(),
      runOnce('--json', '--seed', '7', '--until', '20s'),
      runOnce('--json', '--seed', '7', '--random-faults'),
    ].map(({ stdout }) => JSON.parse(stdout).digest as string);
    const folders = ['', '-until-20s', '-storm'].map((what) => `runs/pilot-three-clusters-7${what}`);
    expect(readdirSync(join(folder, 'runs'))).to.include.members(folders.map((run) => run.slice(5)));
    for (const [i, run] of folders.entries()) {
      const summary = JSON.parse(readFileSync(join(folder, run, 'summary.json'), 'utf8'));
      expect(summary.digest).to.equal(digests[i]);
    }
    const again = watershed('run', join(folders[2], 'scenario.json'), '--json', '--out', 'again');
    expect(JSON.parse(again.stdout).digest).to.equal(digests[2]);
  });

  it('validate accepts a resolved scenario, and rejects an edited one', () => {
    const { stdout } = watershed('resolve', PILOT);
    writeFileSync(join(folder, 'resolved.json'), stdout);
    writeFileSync(join(folder, 'changed.json'), stdout.replace('"seed": 1', '"seed": 2'));
    const good = watershed('validate', 'resolved.json');
    expect([good.status, good.stdout]).to.satisfy(
      ([status, output]: [number, string]) => status === 0 && /^resolved\.json: well-formed/.test(output),
    );
    const bad = watershed('validate', 'changed.json');
    expect(bad.status).to.equal(64);
    expect(bad.stderr).to.match(/this file was edited/);
  });

  itLong('maps verdicts to exit codes: 1 violated, 3 stalled, 4 vacuous', () => {
    const text = readFileSync(join(folder, 'scenarios/pilot-three-clusters.yaml'), 'utf8');
    const exitOf = (ending: string, change = (from: string) => from): number | null => {
      const scenario = change(text).replace(/\nexpect:[^]*$/, '\n');
      writeFileSync(join(folder, 'scenarios/edited.yaml'), `${scenario}\n${ending}\n`);
      const { status, stderr } = watershed('run', 'scenarios/edited.yaml', '--quiet');
      expect(stderr).to.equal('');
      return status;
    };
    const cut = 'faults: [{ at: 50s, for: 30s, cut: { between: [eu, americas] } }]';
    const untilTheEnd = (from: string) => from.replace('deadline: 20s', 'deadline: 20s\n    until: 2min');
    expect(exitOf('expect: { okAtLeast: 50% }')).to.equal(0);
    expect(exitOf(`${cut}\nexpect: { never: [CLUSTER_UNREACHABLE] }`)).to.equal(1);
    expect(exitOf('faults: [{ at: 105s, pause: france }]', untilTheEnd)).to.equal(3);
    expect(exitOf('expect: { sometimes: [OVERLOADED] }')).to.equal(4);
  });

  itLong('saves partial results at Ctrl-C, then exits by SIGINT so that a shell loop stops', async () => {
    const child = spawn(process.execPath, [CLI, 'run', QUICKSTART, '--json', '--out', 'stopped'], {
      cwd: folder,
    });
    let stdout = '';
    child.stdout.on('data', (chunk: Buffer) => (stdout += chunk.toString()));
    const waitForFrames = setInterval(() => {
      const frames = join(folder, 'stopped/frames.jsonl');
      if (!existsSync(frames) || readFileSync(frames).length === 0 || child.killed) return;
      // Under npm the signal arrives twice: from the terminal, and forwarded by npm.
      child.kill('SIGINT');
      setTimeout(() => child.kill('SIGINT'), 5);
    }, 20);
    const signal = await new Promise((resolve) => child.on('close', (_, by) => resolve(by)));
    clearInterval(waitForFrames);
    const summary = JSON.parse(stdout);
    expect([signal, summary.verdict]).to.deep.equal(['SIGINT', 'unknown']);
    expect(JSON.parse(readFileSync(join(folder, 'stopped/summary.json'), 'utf8'))).to.deep.equal(summary);
  });

  for (const [what, args, says] of [
    ['an unknown option', ['run', PILOT, '--sed', '3'], /--seed/],
    ['a non-numeric seed', ['run', PILOT, '--seed', 'x'], /whole\s+number/],
    ['a time without unit', ['run', PILOT, '--until', '20'], /unit/],
    ['an out-of-range port', ['view', '--port', '65536'], /0\s+to\s+65535/],
    ['an out-of-range dashboard port', ['live', PILOT, '--port', '99999'], /0\s+to\s+65535/],
    ['--verbose with --quiet', ['run', PILOT, '--verbose', '--quiet'], /--verbose[^]*--quiet/],
    [
      '--verbose with --seeds',
      ['run', PILOT, '--verbose', '--seeds', '1..2'],
      /--verbose applies to a single/,
    ],
    ['no file', ['run'], /missing required argument/],
    ['an unknown command', ['rum'], /run/],
    ['a missing file', ['run', 'nowhere.yaml'], /nowhere\.yaml/],
    ['a folder', ['run', '.'], /folder|directory/],
  ] as const) {
    it(`exits 64 on ${what}, with a message and no stack trace`, () => {
      const { status, stdout, stderr } = watershed(...args);
      expect([status, stdout]).to.deep.equal([64, '']);
      expect(stderr).to.match(says);
      expect(stderr).not.to.match(/\n {4}at /);
    });
  }

  it('passes --version to a subcommand that has its own such option', () => {
    for (const [verb, version] of [
      ['model publish m.onnx --name my/model', '7'],
      ['pod read c', 'ab'],
      ['pod export c', 'ab'],
    ] as const) {
      const { status, stdout, stderr } = watershed(...verb.split(' '), '--version', version);
      expect(status, stderr).to.be.greaterThan(0);
      expect([stdout, stderr.includes('no live federation')]).to.deep.equal(['', true]);
    }
    expect(watershed('--version').stdout).to.match(/^\d+\.\d+\.\d+\n$/);
  });

  itLong('refuses an output folder with unrelated files, but overwrites an earlier run', () => {
    mkdirSync(join(folder, 'mine'));
    writeFileSync(join(folder, 'mine/summary.json'), 'my own');
    const run = () => watershed('run', PILOT, '--until', '1s', '--quiet', '--out', 'mine');
    const { status, stderr } = run();
    expect(status).to.equal(64);
    expect(stderr).to.match(
      /mine: the folder contains files that\s+are\s+not\s+from\s+a\s+run;\s+choose\s+another\s+folder\s+with\s+--out/,
    );
    expect(readFileSync(join(folder, 'mine/summary.json'), 'utf8')).to.equal('my own');
    rmSync(join(folder, 'mine/summary.json'));
    expect([run().status, run().status]).to.deep.equal([2, 2]);
  });

  it('wraps usage errors at 80 columns', () => {
    const { stderr } = watershed('fuzz', PILOT, '--seeds', '1..2', '--jobs', '0');
    expect(stderr).to.match(/1 to\s+999999/);
    for (const line of stderr.split('\n')) expect(line.length, line).to.be.at.most(80);
  });

  itLong('reports a result file that reaches the size limit, and keeps the previous run', () => {
    const run = (limit: string) => {
      const command = `ulimit -f ${limit}; exec "$0" "$@"`;
      const words = [process.execPath, CLI, 'run', PILOT, '--until', '20s', '--quiet', '--out', 'short'];
      return spawnSync('bash', ['-c', command, ...words], { cwd: folder, encoding: 'utf8' });
    };
    expect(run('unlimited').status).to.equal(2);
    const files = readdirSync(join(folder, 'short')).map(
      (name) => statSync(join(folder, 'short', name)).size,
    );
    const { status, stdout, stderr } = run(String(Math.floor((Math.max(...files) - 1) / 1024)));
    expect([status, stdout]).to.deep.equal([64, '']);
    expect(stderr.replace(/\s+/g, ' ')).to.match(
      /^short\/\w+\.json.*: EFBIG.*are incomplete; the previous run is in short\/earlier-1 $/,
    );
    expect(existsSync(join(folder, 'short/earlier-1/summary.json'))).to.equal(true);
  });

  itLong(
    'refuses 30,000 nodes for lack of memory, and can interrupt a large run in its first simulated second',
    async () => {
      const huge = (count: number) => `--set=clusters.france.nodes.compute.count=${count}`;
      const refused = watershed('run', PILOT, huge(30_000), '--quiet');
      expect(refused.status).to.equal(64);
      expect(refused.stderr.replace(/\s+/g, ' ')).to.contain(
        '30,002 nodes in france the run needs about 109 GB of memory',
      );

      const child = spawn(process.execPath, [CLI, 'run', PILOT, huge(1_500), '--out', 'huge'], {
        cwd: folder,
      });
      const ended = once(child, 'exit');
      // The file appears when the simulation starts. The first simulated second takes much longer than this
      // wait.
      while (!existsSync(join(folder, 'huge/scenario.json'))) await sleep(50);
      await sleep(1_000);
      child.kill('SIGINT');
      await ended;
      const { simulatedUs } = JSON.parse(readFileSync(join(folder, 'huge/summary.json'), 'utf8'));
      expect(simulatedUs).to.be.below(1_000_000);
    },
  );

  it('exits 64 when the run cannot be written', () => {
    // A recursive mkdir would loop forever in /proc, so makeFolder creates one level at a time.
    if (existsSync('/proc/self')) expect(() => makeFolder('/proc/x/run')).to.throw('/proc/x');
    writeFileSync(join(folder, 'occupied'), '');
    const { status, stderr } = watershed('run', PILOT, '--out', 'occupied/run');
    expect(status).to.equal(64);
    expect(stderr).to.match(/occupied\/run/);
    expect(stderr).not.to.match(/\n {4}at /);
  });
});
