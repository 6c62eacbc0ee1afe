import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { traceBack, traceForward, type Traced } from '../../viz/data/trace.ts';
import { ViewError } from '../../viz/data/view.ts';
import { LOSS_REASONS } from '../../viz/words/faults.ts';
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
  if (chain.length === 0) {
    await printSent(run, event);
    return 0;
  }
  const [first] = chain;
  printLine(`The chain starts at ${first.from}, in event ${first.cause}, which no message caused.`);
  for (const message of chain) printMessage(message, `event ${message.event}`);
  return 0;
}

async function printSent(run: string, event: number): Promise<void> {
  const sent = await traceForward(run, event);
  printLine(
    `Event ${event} handled no message, so it has no causal chain. It may be a timer, a fault or a user's action.`,
  );
  printLine(sent.length === 0 ? 'The trace has no message that it sent.' : 'It sent:');
  for (const message of sent)
    printMessage(
      message,
      message.dropped === null ? `event ${message.event}` : `dropped (${LOSS_REASONS[message.dropped]})`,
    );
}

function printMessage({ timeUs, kind, from, to, account = null }: Omit<Traced, 'event'>, fate: string): void {
  printLine(`  ${at(timeUs)}  ${fate}  ${kind}  ${from} → ${to}${account === null ? '' : `, ${account}`}`);
}
