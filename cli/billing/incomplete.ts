import type { BillingInfo } from '../../live/client/ledger-client.ts';
import { escapeControls, printError } from '../terminal/lines.ts';

const RETRY =
  'Try again in a minute. If this persists, an operator should run `watershed node status` on that gateway.';
export const CHECK_BRIDGE =
  "Try again in a minute. If this persists, check that both clusters' bridges run and can reach each other.";

/** Prints a warning and returns true if the gateway had not caught up (R2-12). */
export function warnIfIncomplete(
  { incomplete }: Pick<BillingInfo, 'incomplete'>,
  subject: string,
  remedy = RETRY,
): boolean {
  if (incomplete !== null)
    printError(`${subject} may be incomplete: ${escapeControls(incomplete)}. ${remedy}`);
  return incomplete !== null;
}
