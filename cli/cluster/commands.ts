import { InvalidArgumentError, Option } from 'commander';
import { parseDuration } from '../../formats/units.ts';
import {
  FORCE_HELP,
  gatewayOption,
  positiveNumber,
  repeatable,
  type CliCommand,
} from '../terminal/command.ts';
import { addObserveCommands } from './observe-commands.ts';
import type { ClusterVerb } from './run.ts';
import { scopeOption } from '../connection/operator-command.ts';
import { gatewayToSave } from '../connection/saved-gateway.ts';

const TEN_YEARS_US = 3_650 * 24 * 3_600_000_000;

function action(verb: ClusterVerb) {
  return async (...words: readonly unknown[]): Promise<void> => {
    const { runClusterVerb } = await import('./run.ts');
    // Commander passes the command itself as the last argument.
    process.exitCode = await runClusterVerb(verb, words.slice(0, -1));
  };
}

function keyOption(): Option {
  return new Option('--key <dir>', 'folder of your operator key').env('WATERSHED_KEY');
}

function withAccess(command: CliCommand): CliCommand {
  return command
    .gatewayOptions()
    .option('--folder <dir>', "a node's folder on this machine, instead of --gateway")
    .addOption(keyOption());
}

function withAdmission(command: CliCommand, usual: string): CliCommand {
  const trust = new Option('--trust <level>', `trust level of the admitted node (default: ${usual})`);
  return command
    .addOption(trust.choices(['experimental', 'peer', 'community', 'verified']))
    .option('--run-by <name>', 'organisation that runs the admitted node');
}

/** Adds the options that `cluster found` and `node start --found` share. */
export function withFounding(command: CliCommand): CliCommand {
  command
    .option('--operators <key...>', "each operator's public key or key folder (default: only your --key)")
    .option('--threshold <n>', 'number of operators who must sign (default: a majority)', positiveNumber)
    .option('--set <parameter=value>', 'protocol parameter for all nodes (repeatable)', repeatable);
  return withAdmission(command, 'verified');
}

export function addClusterCommands(program: CliCommand): CliCommand {
  const cluster = program
    .add('cluster', 'Found a cluster, admit nodes and peer with others')
    .examples('cluster key ./my-key', 'cluster found ./paris --name france --key ./my-key');

  cluster
    .add(
      'key',
      "Create an operator's key, or show its public part",
      'The private key never leaves the folder.',
    )
    .argument('<dir>', 'folder of the key; created if missing')
    .option(
      '--save-gateway <url>',
      'address or invitation of the gateway to use when a command with this key has no other target',
      gatewayToSave,
    )
    .examples('cluster key ./my-key', 'cluster key ./my-key --save-gateway a.example.org:7443')
    .action(action('key'));

  withFounding(
    cluster
      .add(
        'found',
        'Found a cluster on its first node',
        "With --key, the command also signs that node's admission.",
      )
      .argument('<dir>', "the node's folder")
      .requiredOption('--name <name>', "the cluster's name, which is permanent")
      .option('--region <region>', "the cluster's region (default: the node's)")
      .addOption(keyOption()),
  )
    .examples(
      'cluster found ./paris --name france --key ./my-key',
      'cluster found ./paris --name france --operators "$ANN" "$BO" "$CY"',
    )
    .action(action('found'));

  cluster
    .add(
      'invite',
      'Print an invitation for one node to apply',
      'The invitation is valid for an hour. The node joins only after the operators have signed its admission.',
    )
    .argument('[dir]', "a running member's folder on this machine, instead of --gateway")
    .option('--tester <node>', 'instead, invite `watershed conform` to test this node; needs only your --key')
    .addOption(
      new Option(
        '--client',
        "instead, print the gateway's address and certificate hash, for --gateway",
      ).conflicts('tester'),
    )
    .gatewayOptions()
    .addOption(keyOption())
    .examples(
      'cluster invite ./paris',
      'cluster invite ./paris --client',
      'cluster invite ./paris --tester lyon --key ./my-key',
      'cluster invite --gateway https://a.example.org:7443 --key ./my-key',
    )
    .action(action('invite'));

  cluster
    .add(
      'certificate',
      "Print a gateway's certificate, for other programs",
      'The certificate must match the hash in the line from `cluster invite --client`.',
    )
    .addOption(gatewayOption())
    .addOption(new Option('--key <dir>', 'key folder with a saved gateway').env('WATERSHED_KEY'))
    .examples('cluster certificate > gateway.pem', 'cluster certificate --key ./my-key > gateway.pem')
    .action(action('certificate'));

  withAdmission(
    withAccess(
      cluster.add(
        'sign',
        'Show and sign admissions, peerings, tariffs and charters',
        'On a terminal, the command asks you to confirm each item. Signatures are collected for up to 30 days.',
      ),
    )
      .argument('[file]', 'exported file to sign offline, or to deliver with --gateway or --folder')
      .option(
        '--approve <fingerprint>',
        'sign a fingerprint, FINGERPRINT=TRUST, "renewal", "record" or "charter" (repeatable, or separated by commas)',
        repeatable,
      )
      .option('--ballot <time>', 'charter: voting period (default: 7d)', lifetime)
      .option('--rule <rule>', 'charter: voting rule, e.g. policy.quorum=40% (repeatable)', repeatable)
      .option(
        '--validator <node>',
        'charter: node that counts votes; repeat once per operator, in their order',
        repeatable,
      )
      .addOption(scopeOption('charter: the body that it founds'))
      .option('--name <name>', 'council: its name')
      .option(
        '--seat <cluster[=key]>',
        'council: a peered cluster and its seat holder (repeatable; default: its first operator)',
        repeatable,
      )
      .option('--reviewers <n>', 'council: seats that review a model (default: 5)', positiveNumber)
      .option(
        '--implementations <n>',
        'council: implementations that an RFC needs (default: 2)',
        positiveNumber,
      )
      .option('--export <file>', 'write the pending items to a file, for signing offline')
      .option('--force', FORCE_HELP),
    'peer',
  )
    .jsonOption('list the pending items as JSON')
    .yesOption('with --approve: do not ask for confirmation')
    .examples(
      'cluster sign --gateway https://a.example.org:7443 --key ./my-key',
      'cluster sign --approve 3f9a-07c2-b1d4-66e0-9a5b --trust community',
      'cluster sign --approve renewal',
      'cluster sign --approve charter --ballot 3d',
      'cluster sign --approve charter --scope council --name eu --seat bern',
      'cluster sign founding.json --key ./my-key',
    )
    .action(action('sign'));

  withAccess(
    cluster.add(
      'peer',
      'Offer, list or end peerings with other clusters',
      'A peering is in force once the operators of both clusters have signed it. Without arguments, this lists the peerings.',
    ),
  )
    .argument(
      '[line]',
      'the other cluster\'s invitation ("-" reads it from stdin), or its name once it is known',
    )
    .option('--invite', 'print an invitation that lets another cluster offer a peering')
    .option(
      '--export <model>',
      'model that your cluster serves to the other, "all" or "none" (repeatable)',
      repeatable,
    )
    .option(
      '--import <model>',
      'model that the other cluster serves to yours, or "all" (repeatable)',
      repeatable,
    )
    .option('--price <amount>', 'price per 1,000 tokens, e.g. 0.002EUR (default: free)')
    .option('--import-price <amount>', "the other cluster's price, if it differs")
    .option('--max-in-flight <n>', 'concurrent requests per direction (default: no limit)', positiveNumber)
    .option('--valid-for <time>', 'lifetime of the peering (default: 365d)', lifetime)
    .option('--end', 'end the peering, or decline an offer; exits with 75 until the other cluster confirms')
    .jsonOption('list the peerings as JSON')
    .yesOption('with --end: do not ask for confirmation')
    .examples(
      'cluster peer --invite',
      'cluster peer "$LINE" --import lifeos/summary-v1 --price 0.002EUR',
      'cluster peer brazil --end',
    )
    .action(action('peer'));
  addObserveCommands(cluster);
  return cluster;
}

export function addMembershipCommands(node: CliCommand): void {
  node
    .add(
      'join',
      'Apply to a cluster with an invitation',
      'The node need not be running. It joins once the operators have signed.',
    )
    .argument('<dir>', "the node's folder")
    .argument('<line>', 'the invitation that `cluster invite` printed; "-" reads it from stdin')
    .option('--wait', 'wait until the node is a member')
    .examples('node join ./lyon "$LINE"')
    .action(action('join'));
  node
    .add(
      'leave',
      'Take a running node out of its cluster',
      'The node first finishes its open requests and hands over its stored data. If no other node takes some of it, the command names that data and the node stays.',
    )
    .argument('<dir>', "the node's folder")
    .option('--force', 'leave even if some data remains only on this node')
    .yesOption()
    .examples('node leave ./lyon')
    .action(action('leave'));
}

function lifetime(text: string): number {
  const us = parseDuration(text);
  if (us === null || us < 1_000_000 || us > TEN_YEARS_US)
    throw new InvalidArgumentError('Expected a duration from 1s to 3650d, e.g. 90d.');
  return us;
}
