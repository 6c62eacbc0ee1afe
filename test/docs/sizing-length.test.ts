/** Follows the sizing guide's recipe and its warnings for three demands, and compares each fleet with a run ten times as long. */
import { expect } from 'chai';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parse, stringify } from 'yaml';
import type { StudyReport } from '../../sim/study/report.ts';
import { followAdvice, lengthWarningsIn, timesTen, type RunTimes } from '../support/length-advice.ts';
import { describeLong } from '../support/long.ts';
import { ROOT } from '../support/repository.ts';
import { QWEN3_32B } from './qwen3-32b.ts';

const RECIPE = parse(
  /^```yaml\n([^]*?)^```$/m.exec(readFileSync(join(ROOT, 'docs/guides/sizing.md'), 'utf8'))![1],
);
const REASONING = { contextTokens: [200, 1_000], generatedTokens: [1_000, 8_000] };

const DEMANDS = [
  { demand: 'azure-conversation-2023', rate: '4/s', precision: 'bf16', most: 4 },
  { demand: 'azure-code-2023', rate: '0.2/s', precision: 'fp8', most: 4 },
  { demand: 'reasoning', rate: '0.5/s', precision: 'fp8', most: 4 },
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

  function sweep(
    users: object,
    { until, ...times }: RunTimes,
    counts: string,
    seeds: string,
  ): { fleet: number | null; warnings: string[] } {
    const scenario = {
      ...RECIPE,
      ...times,
      demands: { reasoning: REASONING },
      users: [{ ...RECIPE.users[0], ...users, until }],
    };
    writeFileSync(join(cwd, 'sizing.yaml'), stringify(scenario));
    rmSync(join(cwd, 'study'), { recursive: true, force: true });
    watershed(
      `sweep sizing.yaml --fast --jobs 1 --seeds ${seeds} --out study --set clusters.site.nodes.server.count=${counts}`,
    );
    const { variants, sizing }: StudyReport = JSON.parse(readFileSync(join(cwd, 'study/study.json'), 'utf8'));
    return {
      fleet: sizing!.answers[0].smallest,
      warnings: lengthWarningsIn(variants.flatMap(({ warnings = [] }) => warnings.map(({ text }) => text))),
    };
  }

  for (const { precision, most, ...users } of DEMANDS)
    it(`gives the same fleet as a run ten times as long, for ${users.demand}`, function () {
      this.timeout(1_800_000);
      writeFileSync(join(cwd, 'config.json'), JSON.stringify(QWEN3_32B));
      watershed(
        `profile config.json --model qwen/qwen3-32b --gpu h100 --precision ${precision} --name server --out server.yaml`,
      );
      const written = { warmUp: RECIPE.warmUp, until: RECIPE.users[0].until, duration: RECIPE.duration };
      const first = sweep(users, written, `1..${most}`, '1..5');
      const times = followAdvice(written, first.warnings);
      const { fleet, warnings } =
        first.warnings.length === 0 ? first : sweep(users, times, `1..${most}`, '1..5');
      expect(warnings).to.deep.equal([]);
      expect(fleet, 'a fleet that passes, above one that fails').to.be.above(1);

      expect(sweep(users, timesTen(times), `${fleet! - 1},${fleet}`, '1..2').fleet).to.equal(fleet);
    });
});
