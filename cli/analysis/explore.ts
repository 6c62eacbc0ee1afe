/** `watershed explore`: checks a scenario's controls, and serves or exports its policy explorer. */
import { problemOfFile } from '../../formats/source.ts';
import { FILES_ON_DISK, readScenarioFile } from '../../sim/scenario/read-scenario.ts';
import { ScenarioError } from '../../sim/scenario/scenario-error.ts';
import { explorerHtml, serveExplorer } from '../../viz/explorer-file.ts';
import { Explorable } from '../../viz/explorer/explorable.ts';
import type { Plan } from '../../viz/explorer/plan.ts';
import { reportProblems } from '../terminal/load-scenario.ts';
import { refuseExtensions } from '../terminal/refuse-extensions.ts';
import { USAGE } from '../terminal/usage.ts';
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
  const plan = reportProblems(file, () => readPlan(file));
  if (plan === undefined) return USAGE;
  const createHtml = (): string => explorerHtml(plan.question, readPlaygroundScenario(file));
  return options.export === undefined
    ? await serveUntilStopped(`Explorer for ${plan.scenario}`, options, () =>
        serveExplorer(options.port, createHtml()),
      )
    : await exportView(file, options.export, () => Promise.resolve({ html: createHtml(), warnings: [] }));
}

function readPlan(file: string): Plan {
  const explorable = new Explorable(file, readScenarioFile(file), FILES_ON_DISK);
  if (explorable.section.controls.length > 0) return explorable.plan();
  const hint = 'docs/guides/explorer.md shows how to declare them.';
  throw new ScenarioError([
    problemOfFile(file, 'this scenario has no controls', 'an "explore" section', hint),
  ]);
}
