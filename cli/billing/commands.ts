import { Option, type Command } from 'commander';
import { operatorAction, withOperatorKey } from '../connection/operator-command.ts';
import {
  FORCE_HELP,
  gatewaysOption,
  ownerOption,
  positiveNumber,
  repeatable,
  wholeNumber,
  type CliCommand,
} from '../terminal/command.ts';
import type { AccountVerb } from './account.ts';
import { ACCOUNT_HELP, addMeasureCommands, OUT_HELP } from './measure-commands.ts';

const UNDO = 'To correct a mistake, use `watershed ledger reverse`.';
const REFERENCE_HELP = 'reference on the bank statement';
const DATE_HELP = 'date of the payment (default: now)';

export function addBillingCommands(program: CliCommand): void {
  addLedgerCommands(program);
  addAccountCommand(
    program,
    'account',
    'Show your balance',
    "The report includes today's free allowance and the current prices.",
  )
    .jsonOption()
    .examples('account')
    .action(accountAction('account'));
  addAccountCommand(
    program,
    'bill',
    'Verify your monthly bill',
    "The bill is recomputed from your receipts and compared with the cluster's bill.",
  )
    .argument('[month]', 'e.g. 2027-01 (default: the current month)')
    .option('--itemise', 'list every usage record')
    .option('--receipts <file>', 'verify offline, using a file from `receipts --export`')
    .option('--tariff <file>', 'with --receipts: use the prices in a file from `ledger --export`')
    .jsonOption()
    .examples('bill --itemise', 'bill --receipts receipts.json')
    .action(accountAction('bill'));
  addAccountCommand(
    program,
    'receipts',
    'Fetch or export receipts',
    "Without options, the command compares your receipts with the cluster's records.",
  )
    .option('--fetch', 'download the receipts that are missing on this machine')
    .option('--export <file>', "write your receipts and the cluster's bills to a file")
    .option('--force', FORCE_HELP)
    .jsonOption()
    .examples('receipts --fetch', 'receipts --export receipts.json')
    .action(accountAction('receipts'));
  addKeyCommands(program);
  program
    .add(
      'recover',
      'Import a recovery file',
      "The member page saves this file. The command copies the account's key and pod names from it into your folder.",
    )
    .argument('<file>', 'recovery file')
    .addOption(ownerOption())
    .examples('recover watershed-recovery.json --owner ann')
    .action(accountAction('recover'));
}

function addKeyCommands(program: CliCommand): void {
  const key = program
    .add(
      'key',
      'Manage API keys',
      'An API key lets a program, such as an OpenAI client, run inference on your account. It can do nothing else.',
    )
    .examples('key create laptop', 'key settings laptop', 'key list', 'key revoke laptop');
  addAccountCommand(
    key,
    'create',
    'Create an API key',
    'The key is printed once, and is not stored. Settings for applications follow on standard error.',
  )
    .argument('<name>', 'your name for the key')
    .option(
      '--region <region>',
      "region that may compute requests; repeatable (default: the gateway's)",
      repeatable,
    )
    .option('--min-trust <level>', 'lowest trust level that may compute requests', 'community')
    .option('--quota <tokens>', 'tokens that the key may use in all (default: no limit)', wholeNumber)
    .option('--rate <requests>', 'requests a minute at each gateway', positiveNumber, 60)
    .option('--expires <duration>', 'lifetime, at most 366d', '90d')
    .jsonOption('print the key and its settings as JSON')
    .examples('key create laptop', 'key create demo --region eu --quota 100000 --expires 7d')
    .action(accountAction('createKey'));
  addAccountCommand(
    key,
    'settings',
    'Print settings for applications',
    "The settings have the gateway's address, and the models that the key may use with their current context.",
  )
    .argument('<key>', 'name of the key, or the start of its id')
    .jsonOption()
    .examples('key settings laptop')
    .action(accountAction('showKeySettings'));
  addAccountCommand(
    key,
    'list',
    'List your API keys',
    'The list shows the status, limits and usage of each key.',
  )
    .option('--json', 'print JSON')
    .examples('key list')
    .action(accountAction('listKeys'));
  addAccountCommand(key, 'revoke', 'Revoke an API key', 'All gateways refuse the key within 30 seconds.')
    .argument('<key>', 'name of the key, or the start of its id')
    .idempotent()
    .examples('key revoke laptop', 'key revoke 3f9a2c')
    .action(accountAction('revokeKey'));
}

export function addAccountCommand(
  program: CliCommand,
  name: string,
  summary: string,
  details: string,
): CliCommand {
  return program
    .add(name, summary, details)
    .addOption(ownerOption())
    .addOption(gatewaysOption())
    .gatewayOptions();
}

export function accountAction(verb: AccountVerb) {
  return async (...words: readonly unknown[]): Promise<void> => {
    const { runAccountVerb } = await import('./account.ts');
    process.exitCode = await runAccountVerb(verb, ...words.slice(0, -1));
  };
}

/** Passes options on to a subcommand. In `ledger --node germany pay`, Commander gives --node only to `ledger`. */
function forwardOptions(ledger: Command, verb: Command): void {
  for (const [name, value] of Object.entries(ledger.opts())) {
    if (ledger.getOptionValueSource(name) !== 'cli') continue;
    if (!verb.options.some((option) => option.attributeName() === name))
      ledger.error(`error: option '--${name}' cannot be used with '${verb.name()}'`);
    verb.setOptionValueWithSource(name, value, 'cli');
  }
}

function addLedgerCommands(program: CliCommand): void {
  const ledger = withOperatorKey(
    program.add(
      'ledger',
      'Manage tariffs and payments',
      "Without a subcommand, this shows the cluster's prices and account balances.",
    ),
  )
    .option('--csv <file>', 'write the journal as CSV, and the balances to <file>-accounts.csv')
    .option('--excel', 'with --csv: use semicolons and decimal commas')
    .option('--names', "with --csv: add a column with the accounts' names")
    .option('--export <file>', 'write the tariffs to a file for `bill --tariff`')
    .option('--force', 'overwrite existing output files')
    .addOption(new Option('--json', 'print JSON').conflicts(['csv', 'export']))
    .examples('ledger', 'ledger tariff --fixed 3.50EUR', 'ledger --csv books.csv')
    .hook('preSubcommand', forwardOptions)
    .action(operatorAction(async () => (await import('./books.ts')).showBooks));
  const add = (name: string, summary: string, details?: string): CliCommand =>
    withOperatorKey(ledger.add(name, summary, details));
  add('tariff', 'Set prices', `Prices that you do not name keep their values. ${UNDO}`)
    .argument('[file]', 'file with the prices, as an alternative to the options')
    .option(
      '--currency <code>',
      'three-letter currency code for the first tariff; a currency other than EUR also needs --fixed and --block',
    )
    .option('--fixed <amount>', 'monthly fee per account, e.g. 3.50EUR')
    .option(
      '--lifeline <n>',
      'free requests per account per day, normally at least 20; under load, these are rejected last',
    )
    .option(
      '--block <price>',
      'price per 1,000 tokens (repeatable): 100000=0.002EUR applies up to 100,000 tokens a month, and a plain 0.004EUR applies beyond that',
      repeatable,
    )
    .option('--renewal <share>', 'share of income for new hardware, e.g. 20%')
    .option('--storage <price>', 'price per 1,000 MiB-hours of pod storage')
    .option('--local-jobs <share>', 'share of income for employment in the region')
    .option('--levy <share>', 'share of income for other regions')
    .option(
      '--from <date>',
      'start date, e.g. 2027-02-01, in UTC unless it names a zone (default: the first month after any vote and the notice period)',
    )
    .option('--out <file>', OUT_HELP)
    .option('--force', FORCE_HELP)
    .examples(
      'ledger tariff --fixed 3.50EUR --lifeline 20',
      'ledger tariff --block 100000=0.002EUR --block 0.004EUR',
    )
    .action(operatorAction(async () => (await import('./ledger.ts')).enterTariff));
  add('subscribe', "Open, change or close a user's account", UNDO)
    .argument('<id>', "line that the user's `pod key` or `cluster key` prints, or the name of an account")
    .option('--prepaid <tokens>', 'tokens included in the monthly fee (default: unchanged, or 20000)')
    .option('--from <date>', 'start date (default: now)')
    .option('--until <date>', 'end date (default: none)')
    .option('--end', 'close the account now, or on the given date')
    .yesOption('with --end: do not ask for confirmation')
    .examples('ledger subscribe "$USER_ID"', 'ledger subscribe "$USER_ID" --end')
    .action(operatorAction(async () => (await import('./ledger.ts')).enterSubscription));
  add(
    'invite',
    'Print a link that opens one account',
    'The link leads to the member page of one gateway, and can be used once.',
  )
    .argument('[name]', "name of the invited person, which the ledger shows beside the account's id")
    .option('--expires <duration>', 'lifetime of the link, at most 90d', '7d')
    .option('--prepaid <tokens>', 'tokens included in the monthly fee (default: 20000)')
    .option('--url <url>', 'address at which browsers reach the gateway (default: from its settings)')
    .examples('ledger invite Ann', 'ledger invite --expires 2d --url https://ai.example.org')
    .action(operatorAction(async () => (await import('./invite.ts')).inviteMember));
  add('invitations', 'List invitation links')
    .option('--json', 'print JSON')
    .examples('ledger invitations')
    .action(operatorAction(async () => (await import('./invitations.ts')).listInvitations));
  add('withdraw', 'Withdraw an unused invitation link')
    .argument('<invitation>', "invited person's name, the invitation's id, or the link")
    .idempotent()
    .examples('ledger withdraw Ann')
    .action(operatorAction(async () => (await import('./invitations.ts')).withdrawInvitation));
  add('accounts', 'List accounts with name, state and balance', 'A negative balance is a debt.')
    .option('--as-of <date>', 'report as of the end of this day in UTC, or as of this time (default: now)')
    .option('--csv <file>', 'write the list as CSV')
    .option('--excel', 'with --csv: use semicolons and decimal commas')
    .option('--json', 'print JSON')
    .option('--force', FORCE_HELP)
    .examples('ledger accounts', 'ledger accounts --as-of 2026-12-31 --csv accounts.csv')
    .action(operatorAction(async () => (await import('./ledger-accounts.ts')).listAccounts));
  add(
    'name',
    'Name or rename an account',
    "Other members do not see the name. An empty name clears all earlier ones from every output, but not from the nodes' disks.",
  )
    .argument('<account>', ACCOUNT_HELP)
    .argument('<name>', 'new name, ideally as the bank writes it')
    .idempotent()
    .examples('ledger name Ann "Ann Lee"')
    .action(operatorAction(async () => (await import('./ledger-accounts.ts')).nameAccount));
  add(
    'import',
    'Import payments from a CSV file',
    'Without --enter, this only shows a preview. Rows that were imported before are not entered again. A row is flagged and left out unless its direction, completion and member are certain.',
  )
    .argument('<file>', 'CSV file from a bank or a spreadsheet')
    .option('--enter', 'enter the new payments')
    .jsonOption('print the rows as JSON')
    .option('--assign <line=account>', 'credit a row to this account (repeatable)', repeatable)
    .option('--accept <lines>', 'enter these flagged rows anyway, e.g. 4,7-9', repeatable)
    .option('--skip <lines>', 'leave these rows out', repeatable)
    .option('--remember <lines>', "save these rows' decisions for their payers", repeatable)
    .option('--confirm-columns', "save this bank's columns and notation")
    .option('--rules <file>', "rules file (default: bank-rules.yaml in your key's folder)")
    .optionsGroup('Columns, by name or number:')
    .option('--date-column <name>', 'booking date')
    .option('--amount-column <name>', 'amount received')
    .option('--debit-column <name>', 'amount paid out, if it has its own column')
    .option('--name-column <name>', "payer's name")
    .option('--text-column <name>', 'text to search for ids and names (repeatable)', repeatable)
    .option('--direction-column <name>', 'marks rows as incoming or outgoing (repeatable)', repeatable)
    .option('--status-column <name>', 'marks rows as completed or pending (repeatable)', repeatable)
    .option('--currency-column <name>', 'currency')
    .option('--ignore-column <name>', 'has no bearing on payments (repeatable)', repeatable)
    .optionsGroup('Notation:')
    .option('--incoming <value>', 'direction of money received (repeatable)', repeatable)
    .option('--outgoing <value>', 'direction of money paid out (repeatable)', repeatable)
    .option('--completed <value>', 'status of a booked row (repeatable)', repeatable)
    .option('--pending <value>', 'status of a pending or failed row (repeatable)', repeatable)
    .addOption(new Option('--dates <order>', 'how to read 01/02/2027').choices(['day-first', 'month-first']))
    .addOption(new Option('--decimal <mark>', 'decimal mark').choices(['point', 'comma']))
    .idempotent()
    .examples(
      'ledger import bank.csv',
      'ledger import bank.csv --name-column Sender --confirm-columns',
      'ledger import bank.csv --assign 7=Ann --remember 7 --skip 9 --enter',
    )
    .action(operatorAction(async () => (await import('./ledger-import.ts')).importPayments));
  add('pay', 'Record a payment from a user', UNDO)
    .argument('<id>', ACCOUNT_HELP)
    .argument('<amount>', 'e.g. 10EUR')
    .option('--reference <text>', REFERENCE_HELP)
    .option('--on <date>', DATE_HELP)
    .examples('ledger pay "$USER_ID" 10EUR --reference "Invoice 17"')
    .action(operatorAction(async () => (await import('./ledger.ts')).enterPayment));
  add('spend', 'Record an expense', UNDO)
    .argument('<amount>', 'e.g. 40EUR')
    .argument('<purpose>', 'operations, infrastructure, jobs, levy or rebate')
    .option('--to <payee>', "payee's name, or the account's name or id for a rebate (required)")
    .option('--external', 'the money leaves the region')
    .option('--reference <text>', REFERENCE_HELP)
    .option('--on <date>', DATE_HELP)
    .option('--out <file>', OUT_HELP)
    .option('--force', FORCE_HELP)
    .examples('ledger spend 4EUR operations --to "City Power"')
    .action(operatorAction(async () => (await import('./ledger.ts')).enterSpending));
  addMeasureCommands(add);
  add('settle', 'Show debts between clusters, or record a payment')
    .argument('[cluster]', 'show only this cluster')
    .argument('[amount]', 'record that the cluster has paid this amount')
    .option('--reference <text>', REFERENCE_HELP)
    .option('--on <date>', DATE_HELP)
    .option('--reverse', 'undo the last payment of this amount, or the one that --reference or --on names')
    .option('--entries', 'list the answers and payments behind each sum')
    .yesOption()
    .jsonOption('print the debts as JSON')
    .examples(
      'ledger settle',
      'ledger settle germany --entries',
      'ledger settle germany 12.50EUR --reference "Transfer 4"',
    )
    .action(operatorAction(async () => (await import('./debts.ts')).settleDebts));
  add(
    'reverse',
    'Undo a mistaken entry',
    'A signed counter-entry cancels a tariff, subscription, payment, expense, refund, transfer or notice.',
  )
    .argument('[entry]', 'id of the entry; omit it to list the entries')
    .option('--reason <text>', 'why the entry is reversed')
    .option('--all', 'list all entries, not only the latest 20')
    .option('--out <file>', OUT_HELP)
    .option('--force', FORCE_HELP)
    .yesOption()
    .jsonOption('list the entries as JSON')
    .examples('ledger reverse', 'ledger reverse "$ENTRY_ID" --reason "wrong amount"')
    .action(operatorAction(async () => (await import('./ledger-reverse.ts')).reverseEntry));
  add(
    'resume',
    'Keep the books without a missing operator',
    'After a restore, money can be entered only once every operator has resubmitted, or after this command.',
  )
    .yesOption()
    .examples('ledger resume')
    .action(operatorAction(async () => (await import('./incomplete-books.ts')).resumeBooks));
  add(
    'resubmit',
    'Count an entry that a restore has lost',
    'Your key folder holds back a lost payment, expense, refund or transfer if a newer entry may repeat it.',
  )
    .argument('<entries...>', 'ids of the lost entries, from the warnings')
    .option('--drop', 'leave them out of the ledger instead')
    .examples('ledger resubmit "$ENTRY_ID"', 'ledger resubmit "$ENTRY_ID" --drop')
    .action(operatorAction(async () => (await import('./ledger-resubmit.ts')).resubmitHeld));
  add('sign', 'Co-sign an entry that needs several operators')
    .argument('<file>', "file that another operator's ledger command wrote")
    .yesOption()
    .examples('ledger sign entry.json --key 2')
    .action(operatorAction(async () => (await import('./ledger.ts')).signDocument));
}
