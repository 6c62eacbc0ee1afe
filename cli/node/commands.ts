import { Option } from 'commander';
import { FORCE_HELP, positiveNumber, type CliCommand } from '../terminal/command.ts';
import type { BackupOptions } from './backup.ts';
import { addMembershipCommands, withFounding } from '../cluster/commands.ts';
import type { InitOptions } from './init.ts';
import type { StartOptions } from './first-start.ts';

const PASSPHRASE_HELP = 'file with the passphrase (default: WATERSHED_PASSPHRASE, or a prompt)';
const NEWEST_KEYS_HELP = "the node's newest key file (default: node-ID.keys beside the backup)";

/** Adds the options that describe a new node. */
function withSettings(command: CliCommand, areRequired: boolean): CliCommand {
  const region = new Option('--region <region>', 'where this machine is, e.g. eu/fr');
  const address = new Option(
    '--address <host[:port]>',
    'address at which other nodes reach this node (default port: 7400), or "none" if it is behind NAT',
  );
  return command
    .addOption(region.makeOptionMandatory(areRequired))
    .addOption(address.makeOptionMandatory(areRequired))
    .option('--name <name>', "the node's name (default: this machine's host name)")
    .option(
      '--roles <roles...>',
      'any of gateway, index, bridge, compute and pod-host (default: all, or only compute if the address is "none")',
    )
    .option('--listen <host:port>', 'local interface and port for peers, if they differ from the address')
    .option('--users <host:port>', 'HTTPS port for users, or "none" (default: 7443 on a gateway)')
    .option(
      '--metrics <host:port>',
      'port for metrics and health checks, or "none" (default: 127.0.0.1:7490)',
    )
    .option('--certificate <file>', "the user port's PEM certificate and chain (default: self-signed)")
    .option('--certificate-key <file>', 'the private key of --certificate')
    .option('--member-page', 'serve the web page for members, on a gateway')
    .option(
      '--default-regions <region...>',
      "where a gateway may send members' requests (default: its region)",
    )
    .option('--admin <key...>', 'public keys or key folders that may manage this node through a gateway')
    .option('--pod-storage <size>', 'space for pods (default: 10GB)')
    .option('--memory <size>', 'memory for models (default: 4GB)')
    .option(
      '--model <name=source...>',
      'a model and its source: a path, hf:OWNER/NAME, the base URL of a model server on this machine, built-in, published or remote',
    )
    .option('--upstream-model <name>', "the model's name at the server that --model names, e.g. qwen3:8b");
}

export function addNodeCommands(program: CliCommand): void {
  const node = program
    .add('node', 'Run one node on this machine', "A node's folder holds its key, its settings and its data.")
    .examples('node init ./paris --region eu/fr --address a.example.org', 'node start ./paris');

  withSettings(node.add('init', "Create a node's folder, key and node.yaml"), true)
    .argument('<dir>', 'new or empty folder')
    .examples(
      'node init ./paris --region eu/fr --address a.example.org',
      'node init ./gpu --region eu/fr --address none --memory 24GB',
    )
    .action(async (folder: string, options: InitOptions) => {
      const { init } = await import('./init.ts');
      process.exitCode = init(folder, options);
    });

  const start = node
    .add(
      'start',
      'Run a node in the foreground',
      'With options, it first creates the node, and joins or founds a cluster. It logs JSON lines to stdout. SIGTERM or Ctrl-C stops it once its open requests have finished, after 10 minutes at most. A second signal ends the wait. SIGHUP reloads certificate files.',
    )
    .argument('<dir>', "the node's folder")
    .addOption(
      new Option('--join <line>', 'apply with an invitation; "-" reads it from stdin').conflicts('found'),
    )
    .option('--found <cluster>', 'found a cluster with this permanent name');
  withSettings(start.optionsGroup('For a new node:'), false);
  withFounding(start.optionsGroup('With --found:'))
    .option('--key <dir>', "folder of your operator key, to sign this node's admission")
    .option('--cluster-region <region>', "the cluster's region (default: the node's)")
    .option('--invitations <n>', 'number of invitations to print for other nodes', positiveNumber)
    .examples(
      'node start ./paris',
      'node start ./a --region eu --address a.example --found eu --key ./me',
      'node start ./b --region eu --address b.example --join "$LINE"',
    )
    .action(async (folder: string, options: StartOptions) => {
      const { setUpAndStart, startAgain } = await import('./first-start.ts');
      process.exit(
        await (Object.keys(options).length === 0 ? startAgain(folder) : setUpAndStart(folder, options)),
      );
    });

  node
    .add(
      'status',
      "Show a node's members and diagnose its problems",
      'It checks clocks, ports, reachability, disk space and expiry dates, also while the node is down. A running node also reports damaged pods, and whether it is safe to stop it. The exit code is 0 without problems, 1 with warnings, 2 with errors, and 3 if the node is not running.',
    )
    .argument('<dir>', "the node's folder")
    .option('--json', 'print JSON')
    .examples('node status ./paris', 'node status ./paris --json')
    .action(async (folder: string, { json }: { json?: boolean }) => {
      const { status } = await import('./status.ts');
      process.exitCode = await status(folder, json === true);
    });

  node
    .add(
      'install-service',
      'Turn a node into a systemd service',
      'Run it as root, while the node runs or is stopped. The service has its own user, starts at boot, and receives renewed certificates. The command lists its changes and asks first. Repeat it after an upgrade, or after you change a path in node.yaml.',
    )
    .argument('<dir>', "the node's folder")
    .yesOption()
    .idempotent()
    .examples('node install-service ./paris')
    .action(async (folder: string, { yes }: { yes?: boolean }) => {
      const { installService } = await import('./install-service.ts');
      await installService(folder, yes === true);
    });

  node
    .add(
      'uninstall-service',
      "Remove a node's service, and keep its data",
      "Run it as root. It stops the node, and returns the node's folder to its former place and owner. It also undoes an interrupted installation. The command lists its changes and asks first.",
    )
    .argument('<dir>', "the node's folder")
    .yesOption()
    .idempotent()
    .examples('node uninstall-service ./paris')
    .action(async (folder: string, { yes }: { yes?: boolean }) => {
      const { uninstallService } = await import('./install-service.ts');
      await uninstallService(folder, yes === true);
    });

  node
    .add(
      'reset-majority',
      'Continue without hosts that are permanently lost',
      'Use it when `node status` says that the pod hosts or key hosts have no majority, and the missing hosts cannot return. Run it on one running node, a pod host if there is one. It voids earlier grants or API keys, and closes the cluster until every operator has resubmitted. Without --yes, it only shows this warning and exits with 1.',
    )
    .argument('<dir>', "the node's folder")
    .option('--yes', 'accept the warning and reset the majority')
    .idempotent()
    .examples('node reset-majority ./paris', 'node reset-majority ./paris --yes')
    .action(async (folder: string, { yes }: { yes?: boolean }) => {
      const { resetMajority } = await import('./reset-majority.ts');
      process.exitCode = await resetMajority(folder, yes === true);
    });

  node
    .add(
      'update-model',
      "Move a model to the hub's newest commit",
      'A node keeps the commit that it first loaded until you run this command. A local model is read again. The node must be running, and pauses while it loads its models.',
    )
    .argument('<dir>', "the node's folder")
    .argument('<name>', "the model's name in node.yaml")
    .idempotent()
    .examples('node update-model ./paris acme/embed')
    .action(async (folder: string, name: string) => {
      const { updateModel } = await import('./update-model.ts');
      process.exitCode = await updateModel(folder, name);
    });

  node
    .add(
      'backup',
      "Write an encrypted backup of a node's folder",
      "The node can keep running. The keys of encrypted pods go into the node's key file, beside the backup. Write every backup to the same folder: the key file then opens all of them, except for the pods that were deleted since. The exit code is 3 or 4 if some data cannot be restored.",
    )
    .argument('<dir>', "the node's folder")
    .argument('<file>', 'file to write, or - for stdout')
    .option(
      '--pod-keys <file>',
      'key file to create or update; required for stdout (default: node-ID.keys beside the backup)',
    )
    .option('--passphrase-file <file>', PASSPHRASE_HELP)
    .option('--force', FORCE_HELP)
    .examples(
      'node backup ./paris backups/monday.backup',
      'node backup ./paris - --pod-keys paris.keys > monday.backup',
    )
    .action(async (folder: string, file: string, options: BackupOptions) => {
      const { backup } = await import('./backup.ts');
      process.exitCode = await backup(folder, file, options);
    });

  node
    .add(
      'verify-backup',
      'Check that a backup can be restored',
      'It reads the whole backup, writes nothing and needs no node. The exit code is 1 if a file cannot be opened, 3 if some data cannot be restored, and 4 if that is only because the node had no key for it.',
    )
    .argument('<file>', 'the backup, or - for stdin')
    .option('--pod-keys <file>', NEWEST_KEYS_HELP)
    .option('--passphrase-file <file>', PASSPHRASE_HELP)
    .option('--salvage', 'skip damage that cannot be repaired, and list the losses')
    .jsonOption()
    .examples('node verify-backup backups/monday.backup')
    .action(async (file: string, options: BackupOptions) => {
      const { verifyBackup } = await import('./backup.ts');
      process.exitCode = await verifyBackup(file, options);
    });

  node
    .add(
      'restore',
      'Restore a node from a backup',
      'A pod that was deleted since the backup stays deleted if the key file or another host knows of its deletion. The exit code is 3 or 4 if the node was restored without some of its data.',
    )
    .argument('<file>', 'the backup, or - for stdin')
    .argument('<dir>', 'new or empty folder')
    .option('--pod-keys <file>', NEWEST_KEYS_HELP)
    .option('--passphrase-file <file>', PASSPHRASE_HELP)
    .option(
      '--salvage',
      'restore the intact parts of a damaged backup or key file, list the losses, and void earlier grants and API keys',
    )
    .option('--void-access', 'void earlier grants and API keys, which may have been revoked since the backup')
    .examples(
      'node restore backups/monday.backup ./paris',
      'node restore damaged.backup ./paris --pod-keys paris.keys --salvage',
    )
    .action(async (file: string, folder: string, options: BackupOptions) => {
      const { restoreBackup } = await import('./backup.ts');
      process.exitCode = await restoreBackup(file, folder, options);
    });

  node
    .add(
      'acknowledge-restore',
      'Open a closed cluster, or remove the note on a restore',
      'After a restore, salvage or reset, a cluster is closed until every operator has resubmitted what their key folder keeps. With --yes, this opens it without the missing operators. Without --yes, a closed cluster stays closed, and the command exits with 1.',
    )
    .argument('<dir>', "the node's folder")
    .option('--yes', 'open the cluster without the missing operators')
    .examples('node acknowledge-restore ./paris', 'node acknowledge-restore ./paris --yes')
    .action(async (folder: string, { yes }: { yes?: boolean }) => {
      const { acknowledgeRestore } = await import('./acknowledge-restore.ts');
      process.exitCode = await acknowledgeRestore(folder, yes === true);
    });

  node
    .add(
      'confirm-move',
      'Accept a folder that was moved to another disk',
      'Stop the node, copy its whole folder, and run this command on the copy before you start it. The node then continues as after a restart. Otherwise it treats the copy as a restored backup. Without --yes, it changes nothing and exits with 1.',
    )
    .argument('<dir>', "the node's new folder")
    .option('--yes', 'confirm that the node has not run since its folder was copied')
    .idempotent()
    .examples('node confirm-move ./paris --yes')
    .action(async (folder: string, { yes }: { yes?: boolean }) => {
      const { confirmMove } = await import('./confirm-move.ts');
      process.exitCode = await confirmMove(folder, yes === true);
    });

  node
    .add(
      'salvage',
      'Keep the intact records of a damaged node',
      'Use it on a stopped node whose lost records no other node has. It lists what may be missing. If that could include a revocation, all earlier grants and API keys become void. Without --yes, it changes nothing and exits with 1.',
    )
    .argument('<dir>', "the node's folder")
    .option('-y, --yes', 'accept the loss')
    .examples('node salvage ./paris', 'node salvage ./paris --yes')
    .action(async (folder: string, { yes }: { yes?: boolean }) => {
      const { salvage } = await import('./salvage.ts');
      process.exitCode = await salvage(folder, yes === true);
    });
  addMembershipCommands(node);
}
