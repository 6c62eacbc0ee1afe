/** What operators of a live cluster, and people with an account there, type about money, for the one table of commands. */
import { InvalidArgumentError, Option, type Command } from 'commander';
import { readCount } from '../../sim/scenario/numbers.ts';
import type { AccountVerb } from './account.ts';
import { DEFAULT_OWNER } from '../terminal/usage.ts';
import { keyed, run, together } from '../governance/commands.ts';

export function addMoneyCommands(program: Command): void {
  addLedgerCommands(program);
  addAccountCommands(program);
}

const UNDO = '\nTo correct a mistake, see: watershed ledger reverse --help';
const OUT = 'where to write it for other operators to sign, if it takes several';

/** In `ledger --node germany pay …` the option is that of `ledger`; dropped, it would send the money to the first cluster. */
function passOn(ledger: Command, verb: Command): void {
  for (const [name, value] of Object.entries(ledger.opts())) {
    if (ledger.getOptionValueSource(name) !== 'cli') continue;
    if (!verb.options.some((option) => option.attributeName() === name))
      ledger.error(`error: option '--${name}' does not go with '${verb.name()}'`);
    verb.setOptionValueWithSource(name, value, 'cli');
  }
}

function parseTokens(text: string): number {
  try {
    return readCount(text, 1, 999_999);
  } catch (error) {
    throw new InvalidArgumentError((error as RangeError).message);
  }
}

function addLedgerCommands(program: Command): void {
  const ledger = keyed(
    program
      .command('ledger')
      .description('what use costs in a live cluster, and its books; operators enter what is to stand there'),
  )
    .option('--csv <file>', 'write the journal, and beside it the accounts, as tables for a spreadsheet')
    .option('--excel', 'with --csv: use semicolons and decimal commas')
    .option('--export <file>', 'write down what use costs, for `bill --tariff`')
    .option('--force', 'replace files that are there')
    .hook('preSubcommand', passOn)
    .action(run('books'));
  const add = (usage: string, description: string): Command =>
    keyed(ledger.command(usage).description(description));
  add('tariff [file]', 'what use is to cost, on the line or in a file; what is not said stays as it is')
    .option(
      '--currency <code>',
      'three-letter code, in a first tariff; other than EUR it needs --fixed and --block',
    )
    .option('--fixed <amount>', 'what an account costs a month, as 3.50EUR')
    .option('--lifeline <n>', 'answers a day that cost nothing, and are refused last')
    .option(
      '--block <price>',
      'what a thousand tokens more cost: 100000=0.002EUR up to so many a month, and 0.004EUR after that',
      together,
    )
    .option('--renewal <share>', 'of the income for new machines, as 20%')
    .option('--storage <price>', 'what a thousand MiB-hours of pods cost')
    .option('--jobs <share>', 'of the income for jobs in the region')
    .option('--levy <share>', 'of the income for other regions')
    .option(
      '--from <date>',
      'e.g. 2027-02-01, in UTC unless it names a zone (default: the first month after the notice period)',
    )
    .option('--out <file>', OUT)
    .option('--force', 'replace that file if there is one')
    .addHelpText('after', UNDO)
    .action(run('tariff'));
  add('subscribe <id>', 'open an account for somebody, by the id of a key, or change it')
    .option('--prepaid <tokens>', 'so many a month are paid for with it; as before by default, or 20000')
    .option('--from <date>', 'now by default')
    .option('--until <date>', 'for good by default')
    .option('--end', 'it ends: now, or on the date that is given')
    .addHelpText('after', UNDO)
    .action(run('subscribe'));
  add('pay <id> <amount>', 'money came in from somebody, by the first letters of the id')
    .option('--reference <text>', 'as the bank has it')
    .option('--on <date>', 'now by default')
    .addHelpText('after', UNDO)
    .action(run('pay'));
  add('spend <amount> <purpose>', 'money went out, for operations, infrastructure, jobs, levy or rebate')
    .option('--to <payee>', 'who is paid; of a rebate, whose account')
    .option('--import', 'it leaves the region')
    .option('--reference <text>', 'as the bank has it')
    .option('--on <date>', 'now by default')
    .option('--out <file>', OUT)
    .option('--force', 'replace that file if there is one')
    .addHelpText('after', UNDO)
    .action(run('spend'));
  add(
    'settle [cluster] [amount]',
    'what clusters owe one another, and what is disputed; with an amount: so much came in from one',
  )
    .option('--reference <text>', 'as the bank has it')
    .option('--on <date>', 'now by default')
    .option('--reverse', 'take back this amount, which was entered by mistake')
    .action(run('debts'));
  add(
    'reverse [entry]',
    'undo a mistaken tariff, subscription, payment or spending with a signed counter-entry; without an id, list the entries',
  )
    .option('--reason <text>', 'why the entry is reversed')
    .option('--all', 'list all entries, not only the latest 20')
    .option('--out <file>', OUT)
    .option('--force', 'replace that file if there is one')
    .action(run('reverse'));
  add('sign <file>', 'sign what another operator has written down, where it takes several').action(
    run('sign'),
  );
}

function addAccountCommands(program: Command): void {
  const runOwn =
    (verb: AccountVerb) =>
    async (...words: readonly unknown[]): Promise<void> => {
      const { runAccountVerb } = await import('./account.ts');
      process.exitCode = await runAccountVerb(verb, ...words.slice(0, -1));
    };
  const add = (usage: string, description: string): Command =>
    program
      .command(usage)
      .description(description)
      .addOption(
        new Option('--owner <dir>', 'where your key and your receipts are')
          .env('WATERSHED_OWNER')
          .default(DEFAULT_OWNER),
      )
      .addOption(
        new Option(
          '--at <place>',
          'gateways, as URLs with commas, or the folder of a live federation; else the newest in runs/',
        ).env('WATERSHED_AT'),
      );
  add('ask <text>', 'send an inference request, stream the answer and store the receipt')
    .requiredOption('--model <name>', 'which model is to answer')
    .option('--region <region...>', 'where it may be computed; else in the region of the gateway')
    .option('--max-tokens <n>', 'the most tokens to generate (default: 512)', parseTokens)
    .option('--json', 'print generated text as JSON, once it is complete')
    .action(runOwn('ask'));
  add('account', 'your balance, what is free today, and what use costs').action(runOwn('account'));
  add(
    'bill [month]',
    'what you have used in a month, worked out from your receipts, and what the cluster says',
  )
    .option('--lines', 'each answer')
    .option('--receipts <file>', 'from what `receipts --export` wrote: nobody is asked')
    .option('--tariff <file>', 'with --receipts: by what `ledger --export` wrote')
    .action(runOwn('bill'));
  add('receipts', 'how many you have, and whether the cluster knows of others')
    .option('--take', 'take over those that you lack')
    .option('--export <file>', 'write them to a file, with what the cluster says')
    .option('--force', 'replace the file if there is one')
    .action(runOwn('receipts'));
}
