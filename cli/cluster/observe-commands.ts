import { operatorAction, withOperatorKey, scopeOption } from '../connection/operator-command.ts';
import { FORCE_HELP, JOBS_HELP, positiveNumber, type CliCommand } from '../terminal/command.ts';
import type { ExportOptions, ObserveOptions } from './observe.ts';

/** Adds `dashboard`, `export` and `simulate` to the `cluster` command. */
export function addObserveCommands(cluster: CliCommand): void {
  withOperatorKey(
    cluster.add(
      'dashboard',
      "Print a login link for a node's dashboard",
      'The link works once, within 5 minutes. The session lasts 8 hours, or until you are no longer an operator.',
    ),
  )
    .option('--logout', 'end your sessions and unused links at this node')
    .idempotent()
    .examples('cluster dashboard --gateway https://a.example.org:7443 --key ./ann')
    .action(async (options: ObserveOptions) => {
      const { dashboard } = await import('./observe.ts');
      process.exitCode = await dashboard(options);
    });

  withOperatorKey(
    cluster.add(
      'export',
      'Export the running cluster as a scenario',
      'The scenario contains measured round-trip times, service times and demand. It identifies no user or pod. With --members, it reads a table with a row per member instead, which is personal data.',
    ),
  )
    .argument('<file>', 'scenario file to write')
    .option('--members', "export each member's use in one month, and the tariff, for aggregate mode")
    .option('--month <month>', 'with --members: e.g. 2027-01 (default: the last month that has ended)')
    .option('--force', FORCE_HELP)
    .idempotent()
    .examples(
      'cluster export pilot.yaml --gateway https://a.example.org:7443',
      'cluster export coop.yaml --members',
      'run pilot.yaml',
    )
    .action(async (file: string, options: ExportOptions) => {
      const write =
        options.members === true
          ? (await import('./export-members.ts')).exportMembers
          : (await import('./observe.ts')).exportCluster;
      process.exitCode = await write(file, options);
    });

  withOperatorKey(
    cluster.add(
      'simulate',
      'Predict the effect of an open proposal',
      'The running cluster is exported, and simulated with and without the proposal on the same seeds. The report compares the answered share, latency and bills.',
    ),
  )
    .argument('<proposal>', 'title or id prefix, as `decisions` shows it')
    .option('--seeds <range>', 'seeds to run, e.g. 1..20', '1..10')
    .option('--jobs <n>', JOBS_HELP, positiveNumber)
    .option('--out <dir>', 'output folder (default: runs/proposal-<id>-<time>)')
    .option('--force', FORCE_HELP)
    .addOption(scopeOption())
    .idempotent()
    .jsonOption()
    .examples('cluster simulate "End the peering" --key ./ann')
    .action(operatorAction(async () => (await import('./simulate.ts')).simulateProposal));
}
