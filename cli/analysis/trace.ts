import { traceBack, type Traced } from '../../viz/data/trace.ts';
import { ViewError } from '../../viz/data/view.ts';
import { at } from '../../viz/why/words.ts';
import { complain, say } from '../terminal/lines.ts';
import { USAGE } from '../terminal/usage.ts';

/** `watershed trace`: what led to an event, from its beginning on. Returns the exit code. */
export async function traceEvent(run: string, event: number, options: { json?: boolean }): Promise<number> {
  let chain: Traced[];
  try {
    chain = await traceBack(run, event);
  } catch (error) {
    if (!(error instanceof ViewError)) throw error;
    complain(error.message);
    return USAGE;
  }
  if (options.json === true) {
    console.log(JSON.stringify(chain));
    return 0;
  }
  const [first] = chain;
  say(`${first.from} acts by itself, in event ${first.cause}: nothing that it was told made it.`);
  for (const { event: number, timeUs, kind, from, to, account } of chain)
    say(
      `  ${at(timeUs)}  event ${number}  ${kind}  ${from} → ${to}${(account ?? null) === null ? '' : `, ${account}`}`,
    );
  return 0;
}
