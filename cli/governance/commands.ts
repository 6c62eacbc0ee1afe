import { InvalidArgumentError, Option } from 'commander';
import { MAX_COMMENT_BYTES } from '../../core/governance/documents/documents.ts';
import { parseDuration } from '../../formats/units.ts';
import { FORCE_HELP, repeatable, type CliCommand } from '../terminal/command.ts';
import { withOperatorKey, operatorAction, withCluster, scopeOption } from '../connection/operator-command.ts';

const PROPOSAL_HELP = 'title or id prefix, as `decisions` shows it';

export function addGovernanceCommands(program: CliCommand): void {
  const add = (name: string, summary: string, details?: string): CliCommand =>
    withCluster(program.add(name, summary, details));
  const reading = (name: string, summary: string, details?: string): CliCommand =>
    add(name, summary, details).addOption(
      new Option('--key <dir>', 'folder of your key (required with a gateway)').env('WATERSHED_KEY'),
    );
  const signed = (name: string, summary: string, details?: string): CliCommand =>
    withOperatorKey(program.add(name, summary, details));

  signed(
    'charter',
    'Draft or sign voting rules',
    'If the file does not exist, a draft is written to it. The charter takes effect once every operator has signed it.',
  )
    .argument('<file...>', 'charter file, followed by any copies that other operators have signed')
    .option('--sign', 'sign the charter')
    .option('--ballot <time>', 'new draft: voting period, e.g. 3d (default: 7d)', duration)
    .option(
      '--rule <rule>',
      'new draft: change a rule of a voting track, e.g. policy.quorum=40% (repeatable)',
      repeatable,
    )
    .addOption(
      new Option(
        '--validator <node>',
        'new draft: node that counts votes for an operator; repeat once per operator, in the order of the operators',
      ).argParser(repeatable),
    )
    .examples('charter charter.json --ballot 3d', 'charter charter.json --sign --key 1')
    .action(operatorAction(async () => (await import('./charter.ts')).signCharter));
  add('apply', 'Write an operator application', 'An existing operator submits it with `propose --admit`.')
    .argument('<file>', 'output file')
    .option('--name <name>', 'your display name (required, except for a council seat)')
    .requiredOption('--key <dir>', 'folder of your operator key; created if missing')
    .addOption(
      new Option(
        '--validator <node>',
        'node that will count votes for you (default: the first unassigned node)',
      ),
    )
    .addOption(scopeOption())
    .examples('apply ann.json --name Ann --key ann-key')
    .action(operatorAction(async () => (await import('./applications.ts')).apply));
  signed(
    'propose',
    'Submit a proposal',
    'Every option that names a change can be repeated, except --threshold, --seat and the options for RFCs and reviews.',
  )
    .argument('<title>', 'short title')
    .option(
      '--set <parameter=value>',
      'change a protocol parameter, e.g. retries=5 or retries=default',
      repeatable,
    )
    .option(
      '--admit <file>',
      'admit the operator whose application (from `apply`) is in this file',
      repeatable,
    )
    .option(
      '--remove <operator>',
      'remove an operator, by name or number, or a cluster from the council',
      repeatable,
    )
    .option(
      '--replace-key <operator=key>',
      "replace an operator's lost key with one that `cluster key` printed",
      repeatable,
    )
    .option('--remove-node <node>', 'expel a node, by name or id (default track: emergency)', repeatable)
    .option('--lose-data', 'with --remove-node: give up the pods that only the removed nodes store')
    .option('--temporary', 'let an emergency removal lapse, even if it has enough votes to be permanent')
    .option('--readmit-node <node>', 'let a removed node be a member again', repeatable)
    .option(
      '--threshold <n>',
      'set the number of operator signatures needed to admit a node (default with --admit: a majority of three or more)',
      count,
    )
    .option('--rule <rule>', 'change a voting rule, e.g. policy.ballot=3d', repeatable)
    .addOption(
      new Option(
        '--model-export <model=off>',
        'offer a model to other clusters (on), or stop offering it (off)',
      ).argParser(repeatable),
    )
    .option('--peering <cluster=off>', 'resume (on) or suspend (off) a peering', repeatable)
    .addOption(
      new Option(
        '--model-version <version=off>',
        'allow (on) or ban (off) a model version, e.g. my/model-v1@2=off; use NAME@local for a locally installed or upstream model',
      ).argParser(repeatable),
    )
    .option(
      '--join <log=on>',
      'start (on) or stop (off) following the decisions of a region or council, named as SCOPE@CHARTER; council=off leaves the council',
      repeatable,
    )
    .option(
      '--attestor <key=on>',
      'allow (on) or forbid (off) the key with this id to change trust levels',
      repeatable,
    )
    .option(
      '--publisher <key=on>',
      'allow (on) or forbid (off) the key with this id to publish models',
      repeatable,
    )
    .option(
      '--auditor <key=on>',
      'accredit (on) or dismiss (off) the key with this id as an auditor',
      repeatable,
    )
    .addOption(
      new Option(
        '--require-audits <on>',
        'whether new attestations of the level verified need an audit',
      ).choices(['on', 'off']),
    )
    .option('--seat <operator>', "appoint the holder of the cluster's council seat", once)
    .option('--ready <rfc>', 'declare the cluster ready for an RFC; RFC=off withdraws this', once)
    .option('--limit <bound=value>', 'council: bound a parameter, e.g. retries.most=3', repeatable)
    .option(
      '--release <version>',
      'council: review a model version, e.g. my/model-v1@2; VERSION=REGION chooses the trial region (default: yours)',
      once,
    )
    .option('--rfc <rfc>', 'council: sign off a protocol change, e.g. overflow; RFC=off repeals it', once)
    .option(
      '--object <rfc>',
      'council: object, with the title as your reason; RFC=off withdraws the objection',
      once,
    )
    .option('--implements <rfc=program>', 'council: declare an implementation of an RFC', once)
    .option(
      '--maintainer <dir>',
      "with --implements: key folder of the program's maintainer (default: your key)",
    )
    .option('--confirm <decision>', 'make the temporary decision with this number permanent', repeatable)
    .option(
      '--track <track>',
      'voting track (set of voting rules), e.g. emergency (default: the first track that covers the changes)',
    )
    .addOption(scopeOption())
    .yesOption('do not ask before proposing a removal')
    .examples(
      'propose "More retries" --set retries=5',
      'propose "Admit Ann" --admit ann.json',
      'propose "Few retries" --scope council --limit retries.most=3',
    )
    .action(operatorAction(async () => (await import('./operator.ts')).propose));
  signed('discuss', 'Comment on a proposal', 'All operators can read the comment.')
    .argument('<proposal>', `${PROPOSAL_HELP}, or the number of a recent decision`)
    .argument('<text>', `comment of at most ${MAX_COMMENT_BYTES} bytes`)
    .addOption(scopeOption())
    .examples('discuss "More retries" "This would add load during outages."')
    .action(operatorAction(async () => (await import('./operator.ts')).discuss));
  signed('vote', 'Vote on a proposal', 'You cannot change your vote afterwards.')
    .argument('<proposal>', PROPOSAL_HELP)
    .argument('<choice>', 'yes, no or abstain')
    .addOption(scopeOption())
    .idempotent()
    .option('--lose-data', 'vote for a removal that loses pods, although the proposal does not say so')
    .yesOption('do not ask before voting for a removal')
    .examples('vote "More retries" yes --key 2')
    .action(operatorAction(async () => (await import('./operator.ts')).vote));
  signed('delegate', 'Delegate your vote', 'Your delegate votes for you whenever you do not vote yourself.')
    .argument('<operator>', 'operator name or number, or "nobody" to end the delegation')
    .addOption(scopeOption())
    .examples('delegate 2', 'delegate nobody')
    .action(operatorAction(async () => (await import('./operator.ts')).delegate));
  signed(
    'appoint',
    'Choose your validator node',
    'Your validator counts votes and signs decisions on your behalf. If too many validators are lost to count votes, a quorum of the operators replaces them with --recover: the first drafts a document, and the others sign it by naming their own nodes.',
  )
    .argument('<node>', 'node name or URL')
    .option('--recover', 'continue the decision log without the lost validators')
    .option(
      '--with <operator=node>',
      'with --recover: another signer and their validator (repeatable; default: operators whose validators still run)',
      repeatable,
    )
    .option('--yes', 'do not ask for confirmation')
    .addOption(scopeOption())
    .examples('appoint france/gateway-1', 'appoint "$NODE" --recover --with "2=$NEW_NODE"')
    .action(operatorAction(async () => (await import('./operator.ts')).appoint));
  signed(
    'settle',
    'Resolve conflicting decisions',
    "If the decision log has forked, a quorum of each branch's operators chooses the decision to keep.",
  )
    .argument('<decision>', 'id prefix of the decision to keep, as `decisions` shows it')
    .option('--change', 'choose this decision although you or another operator chose the other')
    .option('--yes', 'do not ask for confirmation')
    .addOption(scopeOption())
    .examples('settle "$DECISION_ID"')
    .action(operatorAction(async () => (await import('./operator.ts')).settle));
  reading('decisions', 'List and verify decisions', 'The list includes open proposals and their votes.')
    .argument('[which]', 'show one decision or proposal, by number or title')
    .option('--export <file>', 'write the decision log to a file that anyone can verify')
    .option('--force', FORCE_HELP)
    .option('--verify <file>', 'verify an exported decision log offline')
    .option(
      '--genesis <file>',
      "with --verify: check that the log belongs to the same cluster as this trusted file (an export, or a node's documents.json)",
    )
    .addOption(scopeOption())
    .addOption(new Option('--json', 'print JSON').conflicts('export'))
    .examples('decisions', 'decisions --export decisions.json', 'decisions --verify decisions.json')
    .action(operatorAction(async () => (await import('./decisions.ts')).showDecisions));
  reading(
    'settings',
    "Show a node's effective settings",
    'Each changed setting is listed with its decision, date and previous value.',
  )
    .argument('[node]', 'node name or URL')
    .option('--all', 'also list unchanged settings')
    .jsonOption()
    .examples('settings', 'settings france/gateway-1 --all')
    .action(operatorAction(async () => (await import('./settings.ts')).showSettings));
}

function duration(text: string): number {
  const us = parseDuration(text);
  if (us === null || us < 1_000_000)
    throw new InvalidArgumentError('Expected a duration of at least one second, e.g. 3d or 12h.');
  return us;
}

function count(text: string, previous: number | undefined): number {
  if (!/^[1-9]\d?$/.test(text))
    throw new InvalidArgumentError('Expected a number of operators from 1 to 99.');
  if (previous !== undefined && previous !== Number(text))
    throw new InvalidArgumentError(`The threshold is already set to ${previous}.`);
  return Number(text);
}

function once(text: string, previous: string | undefined): string {
  if (previous !== undefined) throw new InvalidArgumentError('Give this option once per proposal.');
  return text;
}
