import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { traceBack, type Traced } from '../../viz/data/trace.ts';
import { ViewError } from '../../viz/data/view.ts';
import { at } from '../../viz/why/format.ts';
import { refusesAggregateRun } from '../aggregate/refusal.ts';
import { printError, printLine } from '../terminal/lines.ts';
import { USAGE } from '../terminal/usage.ts';
import { noteRecordedRelease } from '../terminal/recorded-release.ts';

/** `watershed trace`: prints the chain of messages that caused an event. */
export async function traceEvent(run: string, event: number, options: { json?: boolean }): Promise<number> {
  if (refusesAggregateRun('trace', run)) return USAGE;
  let chain: Traced[];
  try {
    chain = await traceBack(run, event);
  } catch (error) {
    if (!(error instanceof ViewError)) throw error;
    printError(error.message);
    if (!existsSync(join(run, 'trace.jsonl'))) noteRecordedRelease(join(run, 'scenario.json'));
    return USAGE;
  }
  if (options.json === true) {
    console.log(JSON.stringify(chain));
    return 0;
  }
  const [first] = chain;
  printLine(`The chain starts at ${first.from}, in event ${first.cause}, which no message caused.`);
  for (const { event: number, timeUs, kind, from, to, account } of chain)
    printLine(
      `  ${at(timeUs)}  event ${number}  ${kind}  ${from} → ${to}${(account ?? null) === null ? '' : `, ${account}`}`,
    );
  return 0;
}
