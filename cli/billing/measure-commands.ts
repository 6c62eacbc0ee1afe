/** Declares the `ledger` subcommands that restrict, settle and erase an account. */
import { operatorAction } from '../connection/operator-command.ts';
import { FORCE_HELP, type CliCommand } from '../terminal/command.ts';

export const OUT_HELP = 'collect further signatures only in this file, not through `cluster sign`';
export const ACCOUNT_HELP = "account's name, or at least the first four characters of its id";
const REASON_HELP = 'reason, which the member sees and the ledger keeps';
const POD_HELP = 'number of the pod, from `ledger pods`';
const PODS_HELP = 'number of a blocked pod (default: all pods of a closed account)';
const AMOUNT_HELP = 'e.g. 10EUR (default: the whole credit)';

type Add = (name: string, summary: string, details?: string) => CliCommand;

export function addMeasureCommands(add: Add): void {
  const onAccount: Add = (...words) => add(...words).argument('<account>', ACCOUNT_HELP);
  const withDraft: Add = (...words) =>
    onAccount(...words)
      .option('--out <file>', OUT_HELP)
      .option('--force', FORCE_HELP)
      .yesOption();
  addLockCommands(onAccount);
  addCreditCommands(onAccount, withDraft);
  addPodCommands(onAccount, withDraft);
}

function addLockCommands(onAccount: Add): void {
  onAccount(
    'lock',
    'Lock an account',
    'Gateways refuse its key and its grants, and its API keys are revoked permanently. Its files and its monthly fee remain.',
  )
    .requiredOption('--reason <text>', REASON_HELP)
    .idempotent()
    .examples('ledger lock Ann --reason "key reported stolen"')
    .action(operatorAction(async () => (await import('./locks.ts')).lockAccount));
  onAccount('unlock', 'Unlock an account', 'Its API keys stay revoked.')
    .requiredOption('--reason <text>', REASON_HELP)
    .idempotent()
    .examples('ledger unlock Ann --reason "phone found"')
    .action(operatorAction(async () => (await import('./locks.ts')).unlockAccount));
  onAccount('keys', "List an account's API keys")
    .option('--json', 'print JSON')
    .examples('ledger keys Ann')
    .action(operatorAction(async () => (await import('./locks.ts')).listAccountKeys));
  onAccount('revoke', "Revoke one of an account's API keys", 'This cannot be undone.')
    .argument('<key>', 'name of the API key, or the start of its id')
    .option('--reason <text>', 'reason, which the ledger keeps')
    .idempotent()
    .yesOption()
    .examples('ledger revoke Ann laptop')
    .action(operatorAction(async () => (await import('./locks.ts')).revokeAccountKey));
}

function addCreditCommands(onAccount: Add, withDraft: Add): void {
  withDraft('refund', 'Record credit that is paid back', 'Make the bank transfer once the refund is entered.')
    .argument('[amount]', AMOUNT_HELP)
    .option('--reference <text>', 'reference on the bank statement')
    .examples('ledger refund Ann', 'ledger refund Ann 10EUR')
    .action(operatorAction(async () => (await import('./refunds.ts')).refundCredit));
  withDraft('transfer', 'Move credit to another account')
    .argument('<to>', 'account that gets the credit')
    .argument('[amount]', AMOUNT_HELP)
    .option('--reference <text>', 'remark for the books')
    .examples('ledger transfer Ann Bo 10EUR')
    .action(operatorAction(async () => (await import('./refunds.ts')).transferCredit));
  onAccount(
    'replace',
    'Move a member to a new key',
    'This closes the old account, moves its name and credit, and returns any monthly fee that both accounts pay. Files stay with the old key.',
  )
    .argument('<new>', "new account, or the id that the member's `pod key` prints")
    .yesOption()
    .examples('ledger replace Ann "$NEW_ID"')
    .action(operatorAction(async () => (await import('./replace-account.ts')).replaceAccount));
}

function addPodCommands(onAccount: Add, withDraft: Add): void {
  onAccount('pods', "List an account's pods", 'Operators see neither their names nor their contents.')
    .option('--json', 'print JSON')
    .examples('ledger pods Ann')
    .action(operatorAction(async () => (await import('./account-pods.ts')).listAccountPods));
  onAccount(
    'block',
    "Block a pod's sharing",
    'Only the owner can still read it. A sharing code can replace both arguments.',
  )
    .argument('[pod]', POD_HELP)
    .requiredOption('--reason <text>', REASON_HELP)
    .idempotent()
    .yesOption()
    .examples('ledger block Ann 17 --reason "court order"', 'ledger block "$CODE" --reason "court order"')
    .action(operatorAction(async () => (await import('./account-pods.ts')).blockPod));
  onAccount('unblock', "Allow a pod's sharing again", 'This voids any notice of its erasure.')
    .argument('<pod>', POD_HELP)
    .option('--reason <text>', 'reason, which the ledger keeps')
    .idempotent()
    .examples('ledger unblock Ann 17')
    .action(operatorAction(async () => (await import('./account-pods.ts')).unblockPod));
  withDraft(
    'notice',
    'Give notice of an erasure',
    'After 30 days, `ledger erase` can follow. A notice alone erases nothing.',
  )
    .argument('[pod]', PODS_HELP)
    .requiredOption('--reason <text>', REASON_HELP)
    .examples('ledger notice Ann --reason "account closed"')
    .action(operatorAction(async () => (await import('./erasures.ts')).giveNotice));
  withDraft(
    'erase',
    'Erase pods after notice',
    'This signs the order, and carries it out once it has all signatures. An erasure cannot be undone.',
  )
    .argument('[pod]', PODS_HELP)
    .option('--override-hold', 'state in the order that it overrides legal holds')
    .option('--despite-lock', 'state in the order that a lock prevented the export')
    .idempotent()
    .examples('ledger erase Ann', 'ledger erase Ann 17 --override-hold')
    .action(operatorAction(async () => (await import('./erasures.ts')).erasePods));
}
