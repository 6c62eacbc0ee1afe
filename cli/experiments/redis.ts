import { EXIT_CODES } from '../../sim/checks/checker.ts';
import type { Exchange } from '../../sim/queue/submit.ts';
import { QueueFault, RunsDiffer } from '../../sim/queue/errors.ts';
import { parseRedisUrl } from '../../sim/queue/redis.ts';
import { complain } from '../terminal/lines.ts';
import { USAGE } from '../terminal/usage.ts';

/** Where `--redis` finds workers; null: it is not given. A number: it is wrong, that was said, and this is to exit with. */
export function exchangeOf({
  redis,
  jobs,
}: {
  readonly redis?: string;
  readonly jobs?: number;
}): Exchange | number | null {
  if (redis === undefined) return null;
  try {
    if (jobs !== undefined) throw new QueueFault('--jobs is said to each worker, where runs go by --redis');
    return { place: parseRedisUrl(redis), tell };
  } catch (error) {
    return tellFault(error);
  }
}

/** Above the line that shows the progress. */
function tell(news: string): void {
  if (process.stderr.isTTY) process.stderr.write('\r\x1b[K');
  complain(news);
}

/** Says why workers could not do it, and gives what to exit with. */
export function tellFault(error: unknown): number {
  if (!(error instanceof QueueFault)) throw error;
  tell(error.message);
  return error instanceof RunsDiffer ? EXIT_CODES.nondeterministic : USAGE;
}
