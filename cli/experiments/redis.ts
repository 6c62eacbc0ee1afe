import type { QueueConnection } from '../../sim/queue/submit.ts';
import { QueueError } from '../../sim/queue/errors.ts';
import { parseRedisUrl } from '../../sim/queue/redis.ts';
import { printError } from '../terminal/lines.ts';
import { clearProgressLine } from '../terminal/progress-line.ts';

/** Parses `--redis`. Returns null if it is absent. Throws QueueError if it is invalid. */
export function parseQueueOption({
  redis,
  jobs,
}: {
  readonly redis?: string;
  readonly jobs?: number;
}): QueueConnection | null {
  if (redis === undefined) return null;

  if (jobs !== undefined)
    throw new QueueError('--jobs cannot be used with --redis; pass it to each worker instead');
  return { place: parseRedisUrl(redis), tell: printNotice };
}

function printNotice(news: string): void {
  clearProgressLine();
  printError(news);
}
