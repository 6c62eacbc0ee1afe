/** The worker thread of rerun.ts. It has only the extensions that the main thread loaded, and never reads one itself. */
import { parentPort, workerData } from 'node:worker_threads';
import { inheritExtensions } from '../sim/run/extensions/evaluate.ts';
import { retrace } from '../sim/run/retrace.ts';
import { extensionsOf } from '../sim/extensions/registry.ts';
import { readResolved } from '../sim/scenario/resolved-file.ts';
import { SequenceCollector } from './data/sequence/collector.ts';
import type { Sequence, SequencePlan } from './data/sequence/sequence.ts';

export interface RerunOrder {
  /** The content of scenario.json, and its path for error messages. */
  readonly text: string;
  readonly path: string;
  readonly plan: SequencePlan;
  readonly endUs: number;
  readonly events: number;
}

export type RerunReply =
  | { readonly share: number }
  | { readonly digest: string; readonly sequence: Sequence };

const { text, path, plan, endUs, events } = workerData as RerunOrder;
const send = (reply: RerunReply): void => parentPort!.postMessage(reply);

const scenario = readResolved(text, path);
if (scenario === null) throw new Error(`${path} is not a resolved scenario`);
await inheritExtensions();
// This throws if an extension is missing.
extensionsOf(scenario);
const collector = new SequenceCollector(plan);
const digest = retrace(scenario, {
  fromUs: plan.fromUs,
  untilUs: plan.untilUs,
  endUs,
  events,
  onLine: (line) => collector.take(line),
  onProgress: (share) => send({ share }),
});
send({ digest, sequence: collector.finish() });
