/** Prepares the models of `watershed live`: applies `--model`, and downloads the scenario's sources once the user agrees. */
import { homedir } from 'node:os';
import type { ModelLocation } from '../../live/models/archive.ts';
import { ModelError } from '../../live/models/file-names.ts';
import type { DownloadPlan } from '../../live/models/hub-model.ts';
import { locateModel, packModel } from '../../live/models/model-files.ts';
import { modelsNeedingFiles } from '../../live/pilot/model-locations.ts';
import type { UpstreamEntry } from '../../live/upstream/config.ts';
import type { ResolvedScenario } from '../../sim/scenario/resolved.ts';
import { confirm } from '../terminal/confirm.ts';
import { printError } from '../terminal/lines.ts';
import {
  describeDownload,
  MAX_TEST_LOAD_BYTES,
  openSource,
  testLoad,
  withLoadableModel,
} from './models/source.ts';
import { UsageError } from '../terminal/usage.ts';

export interface LiveModelOptions {
  /** The values of `--model`: NAME=SOURCE. */
  readonly pairs: readonly string[];
  readonly upstreams: readonly UpstreamEntry[];
  readonly yes: boolean;
  /** Test-load each model before any node starts. This uses the CPU, so it is skipped for other providers. */
  readonly isOnCpu: boolean;
  readonly signal: AbortSignal;
}

/** Returns the `modelFiles` option of `startFederation`. */
export async function prepareLiveModels(
  scenario: ResolvedScenario,
  { pairs, upstreams, yes, isOnCpu, signal }: LiveModelOptions,
): Promise<Record<string, ModelLocation>> {
  const overrides = parsePairs(pairs, scenario);
  const needed = modelsNeedingFiles(scenario, upstreams);
  for (const name of overrides.keys())
    if (!needed.some((model) => model.name === name))
      printError(`warning: --model ${name} is unused, because no node runs that model from files`);
  const locations: Record<string, ModelLocation> = {};
  for (const { name, ...written } of needed) {
    const override = overrides.get(name);
    const source = override ?? written.source;
    if (source === undefined && written.file !== undefined)
      throw new UsageError(
        `model ${name}: \`file:\` chooses a graph of a \`source:\`. For local files, add --model ${name}=PATH`,
      );
    if (source === undefined) continue;
    const file = override === undefined ? written.file : undefined;
    try {
      const model = await openSource(source, {
        file,
        signal,
        confirm: (plan) => confirmDownload(name, plan, yes, signal),
      });
      const location = model.copies === undefined ? null : await locateModel(model, model.copies, signal);
      if (isOnCpu && packModel(model).sizeBytes <= MAX_TEST_LOAD_BYTES)
        await (location === null
          ? withLoadableModel(model, signal, (copy) => testLoad(source, copy))
          : testLoad(source, location));
      locations[name] = location ?? { path: source };
    } catch (error) {
      if (!(error instanceof ModelError)) throw error;
      // `live` has no --file option. A local ONNX file is selected by its path, and a hub file in the scenario.
      const choice = source.startsWith('hf:')
        ? 'with `source:` and `file:` in the scenario'
        : 'by giving its path';
      const problem = error.message.replace('with --file', choice);
      throw new ModelError(
        override === undefined
          ? `model ${name}: ${problem}\nTo use other files, add --model ${name}=FOLDER`
          : `--model ${name}: ${problem}`,
      );
    }
  }
  return locations;
}

function parsePairs(
  pairs: readonly string[],
  { name: scenario, models }: ResolvedScenario,
): Map<string, string> {
  const sources = new Map<string, string>();
  for (const pair of pairs) {
    const [, name, source] = /^([^=]+)=(.+)$/s.exec(pair) ?? [];
    if (name === undefined || source === undefined)
      throw new UsageError(`--model ${pair}: expected NAME=SOURCE, e.g. lifeos/sense-maker-v1=model.onnx`);
    if (!models.some((model) => model.name === name)) {
      const known = models.map((model) => model.name).join(', ');
      throw new UsageError(`--model ${pair}: ${scenario} has no model ${name}; its models are ${known}`);
    }
    // Shells do not expand a tilde after NAME= if the name contains a slash.
    sources.set(
      name,
      source.replace(/^~(?=\/)/, () => homedir()),
    );
  }
  return sources;
}

async function confirmDownload(
  name: string,
  plan: DownloadPlan,
  yes: boolean,
  signal: AbortSignal,
): Promise<void> {
  printError(`${name} needs a download:\n${describeDownload(plan)}`);
  if (yes) return;
  if (!process.stdin.isTTY)
    throw new UsageError('There is no terminal to ask for consent. Add --yes to download it.');
  if (!(await confirm({ question: 'Download it', canAsk: true, signal })))
    throw new UsageError('The download was declined, so no node was started.');
}
