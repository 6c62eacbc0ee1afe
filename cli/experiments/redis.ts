import { EXIT_CODES } from '../../sim/checks/checker.ts';
import type { QueueConnection } from '../../sim/queue/submit.ts';
import { QueueFault, RunsDiffer } from '../../sim/queue/errors.ts';
import { parseRedisUrl } from '../../sim/queue/redis.ts';
import { printError } from '../terminal/lines.ts';
import { USAGE } from '../terminal/usage.ts';
import { clearProgressLine } from '../terminal/progress-line.ts';

/** Parses `--redis`. Returns null if it is absent. If it is invalid, prints the error and returns the exit code. */
export function parseQueueOption({
  redis,
  jobs,
}: {
  readonly redis?: string;
  readonly jobs?: number;
}): QueueConnection | number | null {
  if (redis === undefined) return null;
  try {
    if (jobs !== undefined)
      throw new QueueFault('--jobs cannot be used with --redis; pass it to each worker instead');
    return { place: parseRedisUrl(redis), tell: printNotice };
  } catch (error) {
    return reportQueueError(error);
  }
}

function printNotice(news: string): void {
  clearProgressLine();
  printError(news);
}

/** Prints a queue error and returns the exit code. Rethrows any other error. */
export function reportQueueError(error: unknown): number {
  if (!(error instanceof QueueFault)) throw error;
  printNotice(error.message);
  return error instanceof RunsDiffer ? EXIT_CODES.nondeterministic : USAGE;
}
