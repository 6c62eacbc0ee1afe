/** Runs the commands of docs/guides/governance.md in order and compares their output with the page. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { program } from '../../cli/main.ts';
import { ephemeralIdentity } from '../../live/base/identity.ts';
import { formatKey } from '../../live/base/key-text.ts';
import { startFederation } from '../../live/pilot/federation.ts';
import { loadScenarioText } from '../../sim/run/load.ts';
import { makeFolder, removeFolder, sleep } from '../live/support/pilot.ts';
import { describeLong } from '../support/long.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const WAIT_MS = 20_000;

/** Masks hashes and times, which differ between runs. */
const plain = (line: string): string =>
  line
    .trim()
    .replace(/^[0-9a-f]{4,6} {2}/, '')
    .replace(/\d\d:\d\d:\d\d UTC([+-]\d\d:\d\d)?/g, 'TIME')
    .replace(/in \d+\w+/, 'in a while');

describeLong('docs/guides/governance.md', function () {
  this.timeout(90_000);
  const folder = makeFolder();
  after(() => removeFolder(folder));

  async function type(line: string): Promise<string> {
    const newKey = formatKey(ephemeralIdentity().publicKey);
    const words = line
      .replace(/"(\d)=\$NEW_KEY"/, `$1=${newKey}`)
      .match(/'[^']*'|\S+/g)!
      .slice(2);
    const inFolder = (word: string): string => (/\.json$|^lena$/.test(word) ? join(folder, word) : word);
    const { log, error } = console;
    let output = '';
    console.log = console.error = (reported: string) => void (output += `${reported}\n`);
    try {
      const given = words.map((word, i) =>
        words[i - 1] === '--name' ? word : inFolder(word.replaceAll("'", '')),
      );
      // Shorten the voting period to keep the test fast.
      const quick = given.map((word) => (word === '1min' ? '6s' : word));
      await program.parseAsync([...quick, '--federation', folder], { from: 'user' });
      expect(process.exitCode ?? 0, `${line}\n${output}`).to.equal(0);
      return output;
    } finally {
      Object.assign(console, { log, error });
      process.exitCode = 0;
    }
  }

  it('shows the output that its commands print', async () => {
    const page = readFileSync(join(ROOT, 'docs/guides/governance.md'), 'utf8');
    const blocks = [...page.matchAll(/^```(\w*)\n([^]*?)^```$/gm)].map(([, ...block]) => block);
    const [, scenario = ''] = blocks.find(([language]) => language === 'yaml')!;
    const federation = await startFederation(loadScenarioText(scenario, join(ROOT, 'scenarios/page.yaml')), {
      folder,
    });
    let last = '';
    try {
      for (const [language, text] of blocks)
        if (language === 'sh') for (const line of text!.trim().split('\n')) await type((last = line));
        else if (language === '') await expectSent(last, text!);
    } finally {
      await federation.stop();
    }
  });

  /** Repeats a command until it prints the expected lines, because decisions are asynchronous. */
  async function expectSent(command: string, shown: string): Promise<void> {
    const endMs = performance.now() + WAIT_MS;
    const lines = shown.trimEnd().split('\n').map(plain);
    for (;;) {
      const output = await type(command);
      const received = output.split('\n').map(plain);
      if (lines.every((line) => received.includes(line))) return;
      expect(performance.now(), `${command} says\n${output}`).to.be.below(endMs);
      await sleep(200);
    }
  }
});
