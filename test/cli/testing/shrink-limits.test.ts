import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { dirname, join } from 'node:path';
import { expect } from 'chai';
import { writeResolved } from '../../../sim/fuzz/shrinking/write-found.ts';
import { loadExtensions, loadScenario } from '../../../sim/index.ts';
import { TOWN, useFolders } from '../../sim/extensions/support.ts';
import { itLong } from '../../support/long.ts';
import { CLI, runInShell } from './printed-commands.ts';

const FILES = {
  'town.yaml': `${TOWN}faults: [{ at: 2s, crash: town/compute }, { at: 9s, crash: town/gateway }]\nexpect: { never: [noted-joined] }\n`,
  // The third run hangs.
  'hangs.js': `import { writeSync } from 'node:fs';
    export default { invariants: { hangs: { onSecond(_, { state }) {
      state.run ??= globalThis.runs = (globalThis.runs ?? 0) + 1;
      if (state.run === 3) for (writeSync(1, 'hanging'); ; );
      return false;
    } } } };`,
};

describe('a shrink that stops early', function () {
  this.timeout(120_000);
  const { write } = useFolders();
  let cwd: string;
  beforeEach(() => (cwd = dirname(write(FILES))));

  it('keeps its last improvement after Ctrl-C, even if a candidate hangs', async () => {
    const extensions = await loadExtensions(join(cwd, 'hangs.js'));
    const child = spawn(process.execPath, [CLI, 'shrink', 'town.yaml', '--extension', 'hangs.js'], { cwd });
    child.stdout.once('data', () => child.kill('SIGINT'));
    expect(await once(child, 'close')).to.deep.equal([null, 'SIGINT']);
    expect(loadScenario(join(cwd, 'runs/found-town-1.yaml'), { extensions }).durationUs).to.equal(1e6);
  });

  for (const [format, test] of [
    ['yaml', it],
    ['json', itLong],
  ] as const)
    test(`prints commands that run and continue its ${format} file at the time limit`, () => {
      writeResolved(loadScenario(join(cwd, 'town.yaml')), join(cwd, 'town.json'));
      const out = `it's found.${format}`;
      const { text, commands } = runInShell(cwd, `shrink town.${format} --minutes 0.000001 --out "${out}"`);
      expect(text).to.match(/ 2 faults, .* stopped at the time limit/);
      expect(commands).to.have.length(2);
      for (const command of commands)
        expect(runInShell(cwd, command).text)
          .to.include('noted-joined occurred')
          .and.not.include('time limit');
      expect(loadScenario(join(cwd, out)).faults).to.deep.equal([]);
    });
});
