/** Runs a cluster command, and turns the expected errors into messages and exit codes. */
import { KeyError } from '../../live/base/identity.ts';
import { JsonError } from '../../live/base/json-shape.ts';
import { CallFailed } from '../../live/client/caller.ts';
import { ClusterError } from '../../core/board/shapes.ts';
import { AdminError } from '../../live/folder/admin-socket.ts';
import { SettingsError } from '../../live/folder/settings.ts';
import { printError } from '../terminal/lines.ts';
import { USAGE, UsageError } from '../terminal/usage.ts';
import { found } from './found.ts';
import { invite, printCertificate } from './invite.ts';
import { leave } from './leave.ts';
import { join } from './membership.ts';
import { showKey } from './operator-keys.ts';
import { peer } from './peer.ts';
import { sign } from './sign.ts';

const VERBS = { key: showKey, found, invite, certificate: printCertificate, sign, peer, join, leave };
export type ClusterVerb = keyof typeof VERBS;

export function runClusterVerb(verb: ClusterVerb, words: readonly unknown[]): Promise<number> {
  return reportErrors(() => (VERBS[verb] as (...all: unknown[]) => number | Promise<number>)(...words));
}

export async function reportErrors(run: () => number | Promise<number>): Promise<number> {
  try {
    return await run();
  } catch (error) {
    const isMisuse = [UsageError, SettingsError, KeyError, JsonError, RangeError].some(
      (one) => error instanceof one,
    );
    if (!isMisuse && ![ClusterError, CallFailed, AdminError].some((one) => error instanceof one)) throw error;
    const { message } = error as Error;
    printError(message);
    return isMisuse ? USAGE : 1;
  }
}
