import { InvalidArgumentError, Option } from 'commander';
import { MAX_GRANT_US } from '../../core/rulings/ruling.ts';
import { parseDuration } from '../../formats/units.ts';
import { operatorAction, withOperatorKey } from '../connection/operator-command.ts';
import type { CliCommand } from '../terminal/command.ts';

const NODE_HELP = 'node name, or at least 8 digits of its id';
const DEFAULT_LIFETIME = '180d';

export function addTrustCommands(program: CliCommand): void {
  const trust = program
    .add('trust', 'Show and change the trust levels of nodes', 'Changes apply to running nodes.')
    .examples('trust show', 'trust attest gpu-1 --level community', 'trust revoke gpu-1');
  withOperatorKey(trust.add('show', 'List the nodes with their levels, audits and expiry dates'))
    .option('--json', 'print JSON')
    .examples('trust show', 'trust show --json')
    .action(operatorAction(async () => (await import('./show.ts')).showTrust));
  withOperatorKey(
    trust.add(
      'attest',
      'Promote or demote a node',
      'No other attestation or vouch can raise the node above this level. Any current operator can run this command, as can any attestor that a decision has appointed.',
    ),
  )
    .argument('<node>', NODE_HELP)
    .addOption(
      new Option('--level <level>', 'the new level')
        .choices(['peer', 'community', 'verified'])
        .makeOptionMandatory(),
    )
    .addOption(lifetimeOption())
    .option('--run-by <organisation>', 'organisation that runs the node (default: unchanged)', organisation)
    .examples('trust attest gpu-1 --level community', 'trust attest gpu-1 --level verified --expires 30d')
    .action(operatorAction(async () => (await import('./rulings.ts')).attest));
  withOperatorKey(
    trust.add(
      'revoke',
      'Lower a node to experimental',
      "The node stays a member, but gets only test requests until `trust attest` promotes it again. This works without the node's cooperation.",
    ),
  )
    .argument('<node>', `${NODE_HELP}; or the full id of a peered cluster's bridge`)
    .examples('trust revoke gpu-1')
    .action(operatorAction(async () => (await import('./rulings.ts')).revoke));
  withOperatorKey(
    trust.add(
      'renew',
      'Sign the current level of every node with your key',
      'Run this command before trust levels expire, and before you remove an operator who has attested nodes.',
    ),
  )
    .addOption(lifetimeOption())
    .option(
      '--from <operator>',
      'also restore the levels that this removed operator or attestor had granted (name, number or key id)',
    )
    .examples('trust renew', 'trust renew --from 1 --key 2')
    .action(operatorAction(async () => (await import('./rulings.ts')).renewTrust));
  withOperatorKey(
    trust.add(
      'audit',
      'Sign an audit of a node',
      'The operators must first accredit your key with `propose --auditor`. Only the SHA-256 hashes of the files are sent.',
    ),
  )
    .argument('<node>', NODE_HELP)
    .option('--report <file>', 'your audit report')
    .option('--disclosure <file>', "financial disclosure of the node's operator")
    .option('--uptime <share>', 'uptime that the operator pledges, e.g. 99.9%')
    .option(
      '--expires <time>',
      'lifetime (default: the longest that the cluster allows, normally 366d)',
      lifetime,
    )
    .addOption(
      new Option('--withdraw', 'withdraw your audit').conflicts([
        'report',
        'disclosure',
        'uptime',
        'expires',
      ]),
    )
    .examples(
      'trust audit gpu-1 --report a.pdf --disclosure b.pdf --uptime 99.9%',
      'trust audit gpu-1 --withdraw',
    )
    .action(operatorAction(async () => (await import('./audits.ts')).auditNode));
  trust
    .add(
      'vouch',
      'Make your node vouch for another node',
      'Your node must be running, and must have the attested level community or verified.',
    )
    .argument('<voucher>', "your node's folder, or its name if you are one of its admins")
    .argument('<node>', NODE_HELP)
    .addOption(
      new Option('--level <level>', 'the level to vouch for').choices(['peer', 'community']).default('peer'),
    )
    .addOption(lifetimeOption())
    .addOption(new Option('--withdraw', 'withdraw the vouch').conflicts(['level', 'expires']))
    .gatewayOptions()
    .addOption(new Option('--key <dir>', 'folder of your admin key, with --gateway').env('WATERSHED_KEY'))
    .examples('trust vouch my-node gpu-1', 'trust vouch my-node gpu-1 --withdraw')
    .action(operatorAction(async () => (await import('./vouch.ts')).vouch));
}

function lifetimeOption(): Option {
  return new Option('--expires <time>', 'lifetime, at most 366d')
    .argParser(lifetime)
    .default(lifetime(DEFAULT_LIFETIME), DEFAULT_LIFETIME);
}

function lifetime(text: string): number {
  const us = parseDuration(text);
  if (us === null || us < 1_000_000 || us > MAX_GRANT_US)
    throw new InvalidArgumentError('Expected a duration from 1s to 366d, e.g. 90d.');
  return us;
}

function organisation(text: string): string {
  if (Buffer.byteLength(text) > 128) throw new InvalidArgumentError('Expected at most 128 bytes.');
  return text;
}
