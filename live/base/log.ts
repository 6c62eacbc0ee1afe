import pino, { type Logger } from 'pino';

/** Log lines are buffered up to this size while the disk is full. Further lines are dropped. */
const MAX_WAITING_BYTES = 1 << 20;

/** Opens a JSON-lines log. Write errors are ignored, so that a full disk cannot crash the process. */
export function openLog(path: string, base?: Readonly<Record<string, unknown>>): Logger {
  const file = pino.destination({ dest: path, sync: true, maxLength: MAX_WAITING_BYTES });
  file.on('error', () => undefined);
  return pino(base === undefined ? {} : { base }, file);
}

/** Opens a JSON-lines log on stdout, with level names and ISO times so that people can read it too. */
export function openStdoutLog(): Logger {
  const stdout = pino.destination({ dest: 1, sync: true, maxLength: MAX_WAITING_BYTES });
  stdout.on('error', () => undefined);
  const formatters = { level: (level: string) => ({ level }) };
  return pino({ base: null, timestamp: pino.stdTimeFunctions.isoTime, formatters }, stdout);
}
