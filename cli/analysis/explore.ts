/** `watershed explore`: checks a scenario's controls, and serves or exports its policy explorer. */
import { problemOfFile } from '../../formats/source.ts';
import { FILES_ON_DISK, readScenarioFile } from '../../sim/scenario/read-scenario.ts';
import { ScenarioError } from '../../sim/scenario/scenario-error.ts';
import { explorerHtml, serveExplorer } from '../../viz/explorer-file.ts';
import { Explorable } from '../../viz/explorer/explorable.ts';
import type { Plan } from '../../viz/explorer/plan.ts';
import { PERSONAL_DATA } from '../../viz/words/personal-data.ts';
import { reportProblems } from '../terminal/load-scenario.ts';
import { refuseExtensions } from '../terminal/refuse-extensions.ts';
import { USAGE } from '../terminal/usage.ts';
import { withoutNames } from './explorer-scenario.ts';
import { readPlaygroundScenario } from './playground.ts';
import { serveUntilStopped } from './serve.ts';
import { exportView } from './view-export.ts';

export interface ExploreOptions {
  readonly port: number;
  readonly export?: string;
}

/** Returns the exit code. */
export async function explore(file: string, options: ExploreOptions): Promise<number> {
  if (refuseExtensions(file, 'explore')) return USAGE;
  const read = reportProblems(file, () => readPlan(file));
  if (read === undefined) return USAGE;
  const { text, explorable, plan } = read;
  if (options.export === undefined)
    return await serveUntilStopped(`Explorer for ${plan.scenario}`, options, () =>
      serveExplorer(options.port, explorerHtml(plan, readPlaygroundScenario(file))),
    );
  return await exportView(file, options.export, () =>
    Promise.resolve({
      html: explorerHtml(plan, withoutNames(file, text, explorable)),
      warnings: plan.isPersonal ? [PERSONAL_DATA] : [],
    }),
  );
}

function readPlan(file: string): { text: string; explorable: Explorable; plan: Plan } {
  const text = readScenarioFile(file);
  const explorable = new Explorable(file, text, FILES_ON_DISK);
  if (explorable.section.controls.length > 0) return { text, explorable, plan: explorable.plan() };
  const hint = 'docs/guides/explorer.md shows how to declare them.';
  throw new ScenarioError([
    problemOfFile(file, 'this scenario has no controls', 'an "explore" section', hint),
  ]);
}
