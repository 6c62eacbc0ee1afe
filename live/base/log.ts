import pino, { type Logger } from 'pino';

/** Log lines are buffered up to this size while the disk is full. Further lines are dropped. */
const MAX_WAITING_BYTES = 1 << 20;

/** Opens a JSON-lines log. Write errors are ignored, so that a full disk cannot crash the process. */
export function openLog(path: string, base?: Readonly<Record<string, unknown>>): Logger {
  const file = pino.destination({ dest: path, sync: true, maxLength: MAX_WAITING_BYTES });
  file.on('error', () => undefined);
  return pino(base === undefined ? {} : { base }, file);
}
