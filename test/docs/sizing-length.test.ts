/** Follows the sizing guide's recipe for four demands, and compares each fleet with a run ten times as long. */
import { expect } from 'chai';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parse, stringify } from 'yaml';
import { readStudy, type StudyFile } from '../../sim/study/study-folder.ts';
import { describeLong } from '../support/long.ts';
import { ROOT } from '../support/repository.ts';
import { QWEN3_32B } from './qwen3-32b.ts';

const RECIPE = parse(
  /^```yaml\n([^]*?)^```$/m.exec(readFileSync(join(ROOT, 'docs/guides/sizing.md'), 'utf8'))![1],
);
const OWN_DEMANDS = {
  reasoning: { contextTokens: [200, 1_000], generatedTokens: [1_000, 8_000] },
  long: { contextTokens: 1_024, generatedTokens: 6_000 },
};

const DEMANDS = [
  { demand: 'azure-conversation-2023', rate: '4/s', precision: 'bf16', most: 4 },
  { demand: 'azure-code-2023', rate: '0.2/s', precision: 'fp8', most: 4 },
  { demand: 'reasoning', rate: '0.5/s', precision: 'fp8', most: 4 },
  { demand: 'long', rate: '0.4/s', precision: 'fp8', most: 4 },
];

describeLong('the sizing guide’s run length', () => {
  let cwd: string;
  beforeEach(() => void (cwd = mkdtempSync(join(tmpdir(), 'watershed-sizing-'))));
  afterEach(() => rmSync(cwd, { recursive: true, force: true }));

  function watershed(command: string): void {
    execFileSync(process.execPath, [join(ROOT, 'cli/watershed.js'), ...command.split(' ')], {
      cwd,
      stdio: 'pipe',
    });
  }

  /** Throws if a variant is invalid, because the command then fails. */
  function sweep(users: object, times: object, counts: string, seeds: string): StudyFile {
    const scenario = { ...RECIPE, ...times, demands: OWN_DEMANDS, users: [{ ...RECIPE.users[0], ...users }] };
    writeFileSync(join(cwd, 'sizing.yaml'), stringify(scenario));
    rmSync(join(cwd, 'study'), { recursive: true, force: true });
    watershed(
      `sweep sizing.yaml --fast --jobs 1 --seeds ${seeds} --out study --set clusters.site.nodes.server.count=${counts}`,
    );
    return readStudy(join(cwd, 'study'));
  }

  for (const { precision, most, ...users } of DEMANDS)
    it(`gives the same fleet as a run ten times as long, for ${users.demand}`, function () {
      this.timeout(1_800_000);
      writeFileSync(join(cwd, 'config.json'), JSON.stringify(QWEN3_32B));
      watershed(
        `profile config.json --model qwen/qwen3-32b --gpu h100 --precision ${precision} --name server --out server.yaml`,
      );
      const { sizing, scenario } = sweep(users, {}, `1..${most}`, '1..5');
      const fleet = sizing!.answers[0].smallest;
      expect(fleet, 'a fleet that passes, above one that fails').to.be.above(1);

      const { warmUpUs, measuredUs } = scenario.chosenTimes!;
      const tenfold = { warmUp: `${warmUpUs! / 1e5}s`, measure: `${measuredUs! / 1e5}s` };
      expect(sweep(users, tenfold, `${fleet! - 1},${fleet}`, '1..2').sizing!.answers[0].smallest).to.equal(
        fleet,
      );
    });
});
