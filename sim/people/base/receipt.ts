import type { Machine } from '../../world/machine.ts';

/** Records which node has accepted a person's action. The person repeats the action only if that node crashes. */
export interface Receipt {
  readonly machine: Machine;
  readonly startCount: number;
}

export function receiptFrom(machine: Machine): Receipt {
  return { machine, startCount: machine.startCount };
}

/** Returns true if there is a receipt, and its node has not crashed since. */
export function isStanding(receipt: Receipt | undefined): boolean {
  return receipt !== undefined && receipt.machine.isUp && receipt.machine.startCount === receipt.startCount;
}
