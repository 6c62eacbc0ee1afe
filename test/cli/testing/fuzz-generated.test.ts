import { expect } from 'chai';
import { dirname, join } from 'node:path';
import type { FuzzReport } from '../../../cli/testing/fuzz-report.ts';
import { loadFederation } from '../../../sim/fuzz/federations.ts';
import { runSeed } from '../../../sim/fuzz/fuzz.ts';
import { loadScenario } from '../../../sim/run/load.ts';
import { hashScenario } from '../../../sim/scenario/hash.ts';
import { useFolders } from '../../sim/extensions/support.ts';
import { runInShell } from './printed-commands.ts';

/** The seeds of two of the smallest federations. */
const SEED = 67;
const OTHER_SEED = 68;

describe('fuzz without a scenario file', function () {
  this.timeout(180_000);
  const { write } = useFolders();
  let cwd: string;
  beforeEach(() => {
    const invariant = `{ unanswered: { onRequest: ({ outcome }) => outcome !== 'OK' } }`;
    cwd = dirname(write({ 'fails.ts': `export default { invariants: ${invariant} };` }));
  });

  const watershed = (command: string) => runInShell(cwd, command);

  it("runs each seed on that seed's federation", () => {
    const { status, stdout, text } = watershed(`fuzz --seeds ${SEED}..${OTHER_SEED} --jobs 2 --json`);
    expect(status, text).to.equal(0);
    const [report] = (JSON.parse(stdout) as { campaigns: FuzzReport[] }).campaigns;
    const [first, second] = [SEED, OTHER_SEED].map((seed) => runSeed(loadFederation(seed), seed).events);
    expect(report).to.include({ file: '(generated federations)', seeds: 2, events: first + second });
  });

  it('prints commands that save, reproduce and shrink a failure', () => {
    const flags = '--checks guarantees --extension fails.ts';
    const fuzzed = watershed(`fuzz --seeds ${SEED}..${SEED} --verbose ${flags}`);
    expect(fuzzed.status, fuzzed.text).to.equal(1);
    expect(fuzzed.text).to.match(
      /Detected at \d\S+s\..* Last decisions and refusals of .* Faults and orders/,
    );
    expect(fuzzed.text).to.match(/Fuzzing 1 generated federation .* should take \d/);
    expect(fuzzed.commands).to.have.length(3);
    expect(fuzzed.commands[0]).to.equal(`shrink --seed ${SEED} ${flags}`);
    const [position] = /\(at \d+ µs, event \d+\)/.exec(fuzzed.text)!;
    expect(watershed(fuzzed.commands[1]).text).to.include(position);
    expect(watershed(fuzzed.commands[2]).text).to.include('It violated unanswered');
    const shrunk = watershed(fuzzed.commands[0]);
    expect(shrunk.text).to.match(/smallest scenario .* 1 user, .* written runs\/found-federation-\d+\.yaml/);
    expect(shrunk.commands).to.have.length(2);
    for (const command of shrunk.commands) {
      const { status, text } = watershed(command);
      expect(status, text).to.equal(1);
      expect(text).to.include('unanswered: ');
    }
  });

  it('saves the federation of a passing seed beside the output of shrink', () => {
    const { status, text } = watershed(`shrink --seed ${SEED} --out found/small.yaml`);
    expect(status, text).to.equal(0);
    const saved = loadScenario(join(cwd, `found/federation-${SEED}.yaml`));
    expect(hashScenario(saved)).to.equal(hashScenario(loadFederation(SEED)));
  });

  it('refuses to save a baseline, and to shrink without a seed', () => {
    for (const [command, remedy] of [
      ['fuzz --save-baseline', 'needs a scenario file'],
      ['shrink', 'name a scenario file, or pass the --seed'],
    ]) {
      const { status, text } = watershed(command);
      expect(status, text).to.equal(64);
      expect(text).to.include(remedy);
    }
  });
});
