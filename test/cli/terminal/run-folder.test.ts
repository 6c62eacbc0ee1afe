import { expect } from 'chai';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { RunDestination } from '../../../cli/terminal/run-folder.ts';

describe('the folder of a run', () => {
  let parent: string;
  let wanted: string;
  beforeEach(() => {
    parent = mkdtempSync(join(tmpdir(), 'watershed-place-'));
    wanted = join(parent, 'story-1');
  });
  afterEach(() => rmSync(parent, { recursive: true }));

  /** Writes the files of a run with the given scenario and digest. */
  function write({ path }: RunDestination, scenario: string, digest = 'a', wallMs = 1): void {
    for (const name of ['frames.jsonl', 'requests.jsonl', 'facts.jsonl', 'metrics.csv'])
      writeFileSync(join(path, name), digest);
    writeFileSync(join(path, 'scenario.json'), `{ "hash": "sha256:${scenario}" }`);
    writeFileSync(join(path, 'summary.json'), JSON.stringify({ scenario, seed: 1, digest, wallMs }));
  }

  function run(scenario: string, isNamed = false, digest?: string, wallMs?: number) {
    const place = new RunDestination(wanted, isNamed);
    write(place, scenario, digest, wallMs);
    return place.settle();
  }

  const scenarioIn = (folder: string): string =>
    (JSON.parse(readFileSync(join(folder, 'summary.json'), 'utf8')) as { scenario: string }).scenario;

  it('holds the newest run, and moves a different earlier run to a numbered folder', () => {
    expect(run('first')).to.equal(null);
    expect(run('edited')).to.deep.equal({
      notice: `${wanted} held a different run, which was moved to ${wanted}.1`,
      isLost: false,
    });
    // The same scenario gives another digest, as after a code change.
    writeFileSync(join(wanted, 'notes.md'), 'what I make of it');
    expect(run('edited', false, 'b')?.notice).to.include(`${wanted}.2`);
    expect([existsSync(join(wanted, 'notes.md')), existsSync(`${wanted}.2/notes.md`)]).to.deep.equal([
      false,
      true,
    ]);
    expect([wanted, `${wanted}.1`, `${wanted}.2`].map(scenarioIn)).to.deep.equal([
      'edited',
      'first',
      'edited',
    ]);
  });

  it('keeps a single copy of identical runs', () => {
    for (const wallMs of [1, 2, 3]) expect(run('same', false, 'a', wallMs)).to.equal(null);
    expect(readdirSync(parent)).to.deep.equal(['story-1']);
  });

  it('is not shared by two concurrent runs', () => {
    const one = new RunDestination(wanted, false);
    const other = new RunDestination(wanted, false);
    expect([one.path, other.path]).to.deep.equal([wanted, `${wanted}.1`]);
    write(one, 'one');
    write(other, 'other');
    expect([one.settle(), other.settle()]).to.deep.equal([null, null]);
    expect([one, other].map(({ path }) => scenarioIn(path))).to.deep.equal(['one', 'other']);
  });

  it('replaces the old run on completion if named explicitly, reports that, and keeps other files', () => {
    run('first', true);
    writeFileSync(join(wanted, 'notes.md'), 'mine');
    const place = new RunDestination(wanted, true);
    expect(() => new RunDestination(wanted, true)).to.throw('another run is being written there');
    expect(scenarioIn(join(wanted, 'earlier-1'))).to.equal('first');
    write(place, 'second');
    expect(place.settle()).to.deep.equal({
      notice: `${wanted}: replaced the run of first with seed 1`,
      isLost: true,
    });
    expect(existsSync(join(wanted, 'earlier-1'))).to.equal(false);
    expect(readFileSync(join(wanted, 'notes.md'), 'utf8')).to.equal('mine');
  });

  it('is left unchanged if it contains unrelated files', () => {
    mkdirSync(wanted);
    writeFileSync(join(wanted, 'summary.json'), 'my own');
    expect(() => new RunDestination(wanted, false)).to.throw('files that are not from a run');
    expect(readdirSync(wanted)).to.deep.equal(['summary.json']);
  });
});
