import { InvalidArgumentError, Option } from 'commander';
import {
  FORCE_HELP,
  federationOption,
  gatewaysOption,
  ownerOption,
  type CliCommand,
} from '../../terminal/command.ts';
import type { HostOptions } from './hosts.ts';
import type { JsonOption } from '../../terminal/json.ts';

/** Listed here so that other commands do not load the RDF libraries. */
const FORM_NAMES = ['turtle', 'json-ld', 'n-quads'];

/** The longest retention period that a policy can express. */
const MAX_DAYS = 365_000;

const FORCE_DELETION_HELP = 'delete even without a majority of the hosts (erases later writes at the others)';
const VERSION_HELP = 'version to use, by the start of its hash (see `pod history`)';

interface Where extends JsonOption {
  readonly federation?: string;
  readonly owner: string;
}

export function addPodCommands(program: CliCommand): void {
  const pod = program
    .add(
      'pod',
      'Manage personal data',
      'A pod is replicated storage that belongs to one key. Its policy says where the data may be stored, and for how long. Your private key never leaves this machine.',
    )
    .examples('pod create diary --home eu/fr', 'pod write diary notes.txt', 'pod read diary');
  addDataCommands(pod.commandsGroup('Data:'));
  addFolderCommands(pod.commandsGroup('Folders:'));
  addSharingCommands(pod.commandsGroup('Policy and sharing:'));
  addAgentCommands(pod.commandsGroup('Agents:'));
  addArchiveCommands(pod.commandsGroup('Import and export:'));
  addHostCommands(pod.commandsGroup('Pod hosts:'));
  pod.commandsGroup('Help:').helpCommand('help [command]', "Show a command's options and examples");
  add(
    program,
    'takeout <dir>',
    'Download all your data',
    'The folder receives your files, policies, consents, receipts, account, ledger entries, usage and list of API keys. To continue after an interruption, repeat the command.',
  )
    .option('--json', 'print the report as JSON')
    .examples('takeout ./my-data')
    .action((folder: string, options: Where) => run('takeout', options, folder, options));
}

/** Adds a command that does not contact a federation. */
function addOffline(pod: CliCommand, usage: string, summary: string, details?: string): CliCommand {
  return pod.add(usage, summary, details).addOption(ownerOption());
}

function add(pod: CliCommand, usage: string, summary: string, details?: string): CliCommand {
  return addOffline(pod, usage, summary, details).addOption(gatewaysOption()).gatewayOptions().idempotent();
}

async function run(verb: string, where: Where, ...words: readonly unknown[]): Promise<void> {
  const { runPodVerb } = await import('./pod.ts');
  process.exitCode = await runPodVerb(verb, where, words);
}

function withPolicy(command: CliCommand): CliCommand {
  return command
    .option('--home <region>', 'home region, e.g. eu/fr; the data stays there unless you pass --allow')
    .option('--allow <region...>', 'other regions that may store the data')
    .option('--require <region>', 'region in which the required replicas must be stored')
    .option('--encrypt', 'encrypt the contents')
    .option('--days <n>', 'delete the pod this many days after its creation', days)
    .option('--hold', 'place a legal hold, which blocks all deletion');
}

function addDataCommands(pod: CliCommand): void {
  addOffline(pod, 'key', 'Print your id, creating a key if needed')
    .examples('pod key')
    .action((where: Where) => run('key', where));
  withPolicy(add(pod, 'create <name>', 'Create a pod'))
    .examples(
      'pod create diary --home eu/fr',
      'pod create photos --home eu/fr --allow eu --encrypt --days 365',
    )
    .action((name: string, options: Where) => run('create', options, name, options));
  add(
    pod,
    'write <name> [file]',
    'Store a file or standard input as a new version',
    'A file may have up to 1 GiB. Its name, type and date are encrypted for your key. To resume an interrupted upload, repeat the command.',
  )
    .option('--name <name>', "file name to store (default: the file's own)")
    .option('--idempotency-key <text>', 'writes that repeat this key are applied only once')
    .examples('pod write diary notes.txt')
    .action((name: string, file: string | undefined, options: Where) =>
      run('write', options, name, file, options),
    );
  add(
    pod,
    'read <name>',
    "Print a pod's contents",
    "To read another owner's pod, pass the grant that they sent you instead of a name.",
  )
    .option('--out <file>', 'write the contents to this file')
    .addOption(
      new Option(
        '--out-dir <folder>',
        'save the file in this folder, with its stored name and date',
      ).conflicts('out'),
    )
    .option('--force', FORCE_HELP)
    .option('--version <hash>', VERSION_HELP)
    .examples('pod read diary', 'pod read "$(cat grant.txt)" --owner reader')
    .action((name: string, options: Where) => run('read', options, name, options));
  add(pod, 'list', 'List your pods')
    .jsonOption()
    .examples('pod list')
    .action((where: Where) => run('list', where, where.json));
  add(pod, 'history <name>', "List a pod's versions, including concurrent ones")
    .jsonOption()
    .examples('pod history diary')
    .action((name: string, where: Where) => run('history', where, name, where.json));
  add(pod, 'where <name>', 'Show which hosts store a pod')
    .jsonOption()
    .examples('pod where diary')
    .action((name: string, where: Where) => run('where', where, name, where.json));
  add(pod, 'delete <name>', 'Delete a pod permanently from all hosts')
    .option('--force', `${FORCE_DELETION_HELP}, or if no host knows the pod`)
    .examples('pod delete diary')
    .action((name: string, options: Where & { force?: boolean }) =>
      run('delete', options, name, options.force === true),
    );
  add(
    pod,
    'delete-all',
    'Delete all your pods permanently',
    'Pods under a legal hold stay. To save a copy first, use `watershed takeout`. To continue after an interruption, repeat the command.',
  )
    .option('--yes', 'do not ask for confirmation')
    .option('--force', FORCE_DELETION_HELP)
    .option('--json', 'print the result and the certificates as JSON')
    .examples('pod delete-all')
    .action((options: Where) => run('deleteAll', options, options));
  add(pod, 'certificate <name>', 'Check that all hosts have confirmed a deletion')
    .jsonOption()
    .examples('pod certificate diary')
    .action((name: string, where: Where) => run('certificate', where, name, where.json));
}

function addFolderCommands(pod: CliCommand): void {
  withPolicy(
    add(
      pod,
      'upload-folder <folder>',
      'Store a folder and its subfolders',
      'Each new file becomes an encrypted pod with the given policy. Identical files and symbolic links are skipped, damaged files are repaired, and nothing is deleted. To continue after an interruption, repeat the command.',
    ),
  )
    .option('--no-encrypt', 'store the contents as plaintext; paths stay encrypted')
    .option('--name <name>', "name of the stored folder (default: the folder's own)")
    .option(
      '--replace',
      'update stored files that are unchanged since this device last saw them; without such a record, overwrite any older stored file',
    )
    .option('--force', 'with --replace, overwrite every stored file that differs')
    .examples(
      'pod upload-folder ~/Photos --home eu/fr',
      'pod upload-folder ./DCIM --name Photos/2024 --home eu/fr',
    )
    .action((folder: string, options: Where) => run('uploadFolder', options, folder, options));
  add(
    pod,
    'download-folder <name> <dir>',
    'Save a stored folder on this machine',
    'The files of the stored folder <name> are saved in the local folder <dir>. The name / selects all your files. Identical files are skipped, and nothing is deleted. To continue after an interruption, repeat the command.',
  )
    .option('--replace', 'overwrite local files that differ')
    .examples('pod download-folder Photos ~/Photos', 'pod download-folder / ./everything')
    .action((name: string, target: string, options: Where) =>
      run('downloadFolder', options, name, target, options),
    );
  add(
    pod,
    'delete-folder <name>',
    'Delete a stored folder permanently',
    'The command shows the number and size of the files in the folder and its subfolders, and asks before it deletes them. Local files stay. To continue after an interruption, repeat the command.',
  )
    .option('--yes', 'do not ask for confirmation')
    .option('--force', FORCE_DELETION_HELP)
    .option('--json', 'print the result and the certificates as JSON')
    .examples('pod delete-folder Photos/2024')
    .action((name: string, options: Where) => run('deleteFolder', options, name, options));
}

function addSharingCommands(pod: CliCommand): void {
  withPolicy(
    add(
      pod,
      'policy <name>',
      "Show or change a pod's policy",
      'Settings that you do not name keep their values.',
    ),
  )
    .option('--no-allow', 'keep the data in its home region')
    .option('--no-require', 'remove the required region')
    .option('--no-encrypt', 'store new contents as plaintext')
    .option('--no-days', 'keep the pod until you delete it')
    .option('--no-hold', 'lift the legal hold')
    .yesOption('do not ask before a policy that deletes the pod at once')
    .jsonOption('print the current policy as JSON')
    .examples('pod policy diary', 'pod policy diary --encrypt --days 90')
    .action((name: string, options: Where) => run('policy', options, name, options));
  add(
    pod,
    'grant <name> <reader>',
    'Give another user read access',
    "<reader> is the other user's id, which they get by running `pod key`. This command prints a grant; send it to that user.",
  )
    .option('--days <n>', 'days until the grant expires (default: 30)', days)
    .option('--purpose <words>', 'purpose to record in the access log', 'to read it')
    .examples('pod grant diary "$READER_ID" --days 7 > grant.txt')
    .action((name: string, reader: string, options: Where & { days?: number; purpose: string }) =>
      run('grant', options, name, reader, options.days ?? 30, options.purpose),
    );
  add(pod, 'unshare <name>', 'Revoke all grants for a pod')
    .examples('pod unshare diary')
    .action((name: string, where: Where) => run('unshare', where, name));
  add(pod, 'log <name>', 'Show which other users have read a pod')
    .jsonOption()
    .examples('pod log diary')
    .action((name: string, where: Where) => run('log', where, name, where.json));
}

function addAgentCommands(pod: CliCommand): void {
  add(
    pod,
    'agent <file>',
    'Start an agent with access to your pods',
    'The file holds the JSON body of POST /v1/agents. A step lists its pods by name, e.g. "pods": ["diary"].',
  )
    .addOption(
      new Option(
        '--idempotency-key <text>',
        'repeating this key at the same gateway does not start a second agent',
      ),
    )
    .idempotent(false)
    .examples('pod agent agent.json')
    .action((file: string, options: Where & { idempotencyKey?: string }) =>
      run('agent', options, file, options.idempotencyKey),
    );
  add(pod, 'agents [agent]', "List your agents, or show one agent's progress")
    .jsonOption()
    .examples('pod agents', 'pod agents "$AGENT_ID"')
    .action((agent: string | undefined, where: Where) => run('agents', where, agent, where.json));
  add(
    pod,
    'stop <agent>',
    'Stop an agent',
    'No further step starts, and the result of a running step is discarded.',
  )
    .option('--revoke', 'record the reason for stopping as revoked consent')
    .examples('pod stop "$AGENT_ID" --revoke')
    .action((agent: string, options: Where & { revoke?: boolean }) =>
      run('stop', options, agent, options.revoke === true),
    );
}

function addArchiveCommands(pod: CliCommand): void {
  const addSolid = (usage: string, summary: string, details?: string): CliCommand =>
    addOffline(pod, usage, summary, details).option(
      '--header <line...>',
      'HTTP headers for the server, e.g. "Authorization: Bearer TOKEN"',
    );
  add(pod, 'export <name> [file]', 'Export a pod as a signed ZIP archive')
    .addOption(
      new Option('--format <format>', 'format of RDF resources').choices(FORM_NAMES).default('turtle'),
    )
    .option('--version <hash>', VERSION_HELP)
    .option('--force', FORCE_HELP)
    .option('--allow-stale', 'export even if the read may lack the latest write')
    .option('--grant <grant...>', 'include grants that `pod grant` printed')
    .examples('pod export diary diary.pod.zip')
    .action((name: string, file: string | undefined, options: Where) =>
      run('export', options, name, file, options),
    );
  add(
    pod,
    'import <name> <file>',
    'Import an archive into a federation',
    'Use this to move a pod, or to store it in a second federation.',
  )
    .option('--home <region>', "new home region (default: the archive's)")
    .yesOption('do not ask before an archive that records a deletion deletes the pod')
    .examples('pod import diary diary.pod.zip')
    .action((name: string, file: string, options: Where) => run('import', options, name, file, options));
  addOffline(pod, 'show <file>', 'Verify an archive and list its contents')
    .jsonOption()
    .examples('pod show diary.pod.zip')
    .action((file: string, where: Where) => run('show', where, file, where.json));
  addOffline(pod, 'pack <folder> [file]', 'Pack a folder into one file for `pod write`')
    .option('--force', FORCE_HELP)
    .examples('pod pack ./album album.tree', 'pod write photos album.tree')
    .action((folder: string, file: string | undefined, options: Where) =>
      run('pack', options, folder, file, options),
    );
  addSolid(
    'upload <file> <url>',
    'Upload an archive to a Solid server',
    'The URL must end with a slash and must not be in use.',
  )
    .option('--web-id <url>', 'your WebID on that server (required)')
    .option(
      '--reader <id=url...>',
      "map a reader's id to a WebID, so that their grant also applies on the server",
    )
    .examples('pod upload diary.pod.zip "$SOLID_URL/diary/" --web-id "$WEB_ID"')
    .action((file: string, url: string, options: Where) => run('upload', options, file, url, options));
  addSolid('fetch <url> <file>', 'Download a pod from a Solid server')
    .option('--force', FORCE_HELP)
    .examples('pod fetch "$SOLID_URL/diary/" fetched.pod.zip')
    .action((url: string, file: string, options: Where) => run('fetch', options, url, file, options));
}

/** These commands need no owner's key. */
function addHostCommands(pod: CliCommand): void {
  const addHost = (usage: string, summary: string, details?: string): CliCommand =>
    pod
      .add(usage, summary, details)
      .addOption(federationOption('place', 'folder of a live federation, or the URL of a node'))
      .gatewayOptions()
      .idempotent();
  addHost('hosts', 'Show which hosts are in quarantine or have an unconfirmed clock')
    .addOption(new Option('--key <dir>', 'folder of your key (required with a gateway)').env('WATERSHED_KEY'))
    .jsonOption()
    .examples('pod hosts')
    .action(async (options: HostOptions) => {
      process.exitCode = await (await import('./hosts.ts')).showHosts(options);
    });
  for (const [verb, summary, details] of [
    [
      'release',
      "End a host's quarantine (its admins only)",
      'A deleted pod may reappear if not all hosts had confirmed its deletion.',
    ],
    [
      'confirm-clock',
      "Confirm a host's clock after a jump (its admins only)",
      'The host then erases expired pods.',
    ],
  ] as const)
    addHost(`${verb} <host...>`, summary, details)
      .addOption(
        new Option(
          '--key <dir>',
          "folder of your key (default: the operator's key in the federation folder)",
        ).env('WATERSHED_KEY'),
      )
      .yesOption()
      .examples(`pod ${verb} europe/lyon`, `pod ${verb} /var/lib/watershed`)
      .action(async (hosts: string[], options: HostOptions) => {
        process.exitCode = await (await import('./hosts.ts')).overrideHosts(verb, hosts, options);
      });
}

function days(text: string): number {
  if (!/^[1-9]\d{0,5}$/.test(text) || Number(text) > MAX_DAYS)
    throw new InvalidArgumentError(`Expected a number of days from 1 to ${MAX_DAYS}.`);
  return Number(text);
}
