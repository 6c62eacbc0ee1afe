import { setFlagsFromString } from 'node:v8';
import { flushLog, openStdoutLog } from '../../live/base/log.ts';
import { describeListenFailure } from '../../live/host/diagnosis.ts';
import { portsOf } from '../../live/folder/node-config.ts';
import { NodeHost } from '../../live/host/node-host.ts';
import { preloadPackage } from '../../live/host/preload.ts';
import { SettingsError, type NodeSettings } from '../../live/folder/settings.ts';
import { printError } from '../terminal/lines.ts';
import type { NodeRuntime } from '../../live/host/runtime.ts';

/** Exit codes from sysexits.h: EX_UNAVAILABLE, EX_SOFTWARE and EX_CONFIG. A restart cannot fix EX_CONFIG. */
const NOT_STARTED = 69;
const FAILED = 70;
const BAD_SETTINGS = 78;
/** The process exits this long after the drain, even if the shutdown hangs. */
const STOP_MS = 5_000;

/** `watershed node start`: runs a node until it is stopped or fails. Returns the exit code. */
export async function start(
  folder: string,
  onBooted?: (runtime: NodeRuntime) => Promise<void>,
): Promise<number> {
  // V8 counts the buffers of transfers against the heap's headroom. With its default, a host that moves chunks marks
  // the records of all its pods every few megabytes.
  setFlagsFromString('--heap-growing-percent=100');
  await preloadPackage();
  const log = openStdoutLog();
  let end: (code: number) => void;
  const ended = new Promise<number>((resolve) => (end = resolve));
  const fail = (error: Error): void => {
    log.fatal({ reason: error.message, stack: error.stack }, 'the node failed');
    end(error instanceof SettingsError ? BAD_SETTINGS : FAILED);
  };
  let host: NodeHost;
  try {
    host = new NodeHost(folder, log, fail);
  } catch (error) {
    return reportNotStarted(error as Error);
  }
  const hurry = new AbortController();
  let isStopping = false;
  const stop = (): void => {
    // A second signal ends the wait for open requests.
    if (isStopping) hurry.abort();
    else void host.drain(hurry.signal).then(() => end(0));
    isStopping = true;
  };
  process.on('SIGTERM', stop).on('SIGINT', stop).on('uncaughtException', fail);
  process.on('SIGHUP', () => void host.reload());
  // Exceeding the file size limit should fail the write, not kill the process.
  process.on('SIGXFSZ' as NodeJS.Signals, () => undefined);
  host
    .start()
    .then(() => (isStopping || host.runtime === null ? undefined : onBooted?.(host.runtime)))
    .catch((error: unknown) => end(isStopping ? 0 : reportNotStarted(error as Error, host.settings)));
  const code = await ended;
  setTimeout(() => void flushLog(log).then(() => process.exit(code)), STOP_MS);
  await host.stop();
  await flushLog(log);
  return code;
}

function reportNotStarted(error: Error, settings?: NodeSettings): number {
  if (error instanceof SettingsError) {
    console.error(error.message);
    return BAD_SETTINGS;
  }
  const { syscall, code, address, port } = error as NodeJS.ErrnoException & {
    address?: string;
    port?: number;
  };
  const failed = syscall === 'listen' && settings && portsOf(settings).find((one) => one.port === port);
  printError(
    failed
      ? `cannot listen on ${address}:${port}. ${describeListenFailure(code ?? '', failed.key)}`
      : error.message,
  );
  return NOT_STARTED;
}
