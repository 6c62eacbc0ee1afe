import type { CapacityReport } from '../../live/ops/capacity-log.ts';
import { counted, formatNumber } from '../../formats/quantity-text.ts';

const MAX_ROWS = 10;

/** Prints the part of `node status` that shows which accounts use the capacity. */
export function printCapacity({ minutes, accounts }: CapacityReport): void {
  if (accounts.length === 0) return;
  console.log(`\nUse of capacity (jobs here now; requests at this gateway in ${minutes} minutes):`);
  printRow('Account', ['Running', 'Queued', 'Answered', 'Refused', 'Compute, s']);
  for (const { account, running, queued, answered, refused, computeMs } of accounts.slice(0, MAX_ROWS)) {
    const cells = [running, queued, answered, refused, Math.round(computeMs / 1_000)];
    printRow(account?.slice(0, 8) ?? '(none here)', cells.map(formatNumber));
  }
  if (accounts.length > MAX_ROWS)
    console.log(`  --json lists ${counted(accounts.length - MAX_ROWS, 'more account')}.`);
}

function printRow(label: string, cells: readonly string[]): void {
  console.log(`  ${label.padEnd(11)}${cells.map((cell) => cell.padStart(12)).join('')}`);
}
