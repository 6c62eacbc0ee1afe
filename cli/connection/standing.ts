/** Tells an owner of the operators' locks, blocks and notices. */
import type { Identity } from '../../live/base/identity.ts';
import { readStanding, type AccountStanding } from '../../live/client/account-standing.ts';
import { GatewayCalls, GatewayRefused } from '../../live/client/gateway-calls.ts';
import { formatTime } from '../../live/client/times.ts';
import { escapeControls, printError } from '../terminal/lines.ts';

/** Returns null if no gateway reports the standing. The command's own request then explains why. */
export function askStanding(
  identity: Identity,
  gateways: readonly string[],
): Promise<AccountStanding | null> {
  return readStanding(new GatewayCalls(identity, gateways)).catch((error: unknown) => {
    if (error instanceof GatewayRefused) return null;
    throw error;
  });
}

export function isLockRefusal(error: unknown): boolean {
  return error instanceof GatewayRefused && error.code === 'ACCOUNT_LOCKED';
}

/** Prints to standard error, because a command's output may be a file. */
export function warnOfMeasures(
  standing: AccountStanding | null,
  pods: readonly { readonly number: number; readonly name: string }[] = [],
): void {
  if (standing === null) return;
  const { locks, blocks, notices } = standing;
  const nameOf = (number: number | null): string =>
    number === null ? 'all your pods' : (pods.find((pod) => pod.number === number)?.name ?? `pod ${number}`);
  const warn = (text: string): void => printError(escapeControls(`warning: ${text}`));
  for (const { number, reason } of blocks)
    warn(`an operator has blocked the sharing of ${nameOf(number)}: ${reason}`);
  for (const { number, reason, earliestWallUs, isOrdered } of notices)
    warn(
      isOrdered
        ? `the operators have ordered the erasure of ${nameOf(number)}: ${reason}`
        : `the operators may erase ${nameOf(number)} from ${formatTime(earliestWallUs, 0)}: ${reason}`,
    );
  if (notices.every(({ isOrdered }) => isOrdered)) return;
  printError(
    locks.length > 0
      ? 'The lock prevents an export. Ask an operator how to get a copy.'
      : 'To keep a copy: watershed takeout DIR',
  );
}

/** Returns why a new grant for a pod would not work, or null. */
export function findSharingObstacle(standing: AccountStanding | null, pod: number): string | null {
  if (standing?.isClosed) return 'your account is closed, so it cannot share pods';
  const block = standing?.blocks.find(({ number }) => number === pod);
  return block === undefined ? null : `an operator has blocked the sharing of this pod: ${block.reason}`;
}
