/** The text of a service's systemd units. */
import { ServiceError, placesOf, unitsOf } from './installation.ts';
import type { Program } from './program.ts';

const HEADER = '# Written by `watershed node install-service`. To change it, use `systemctl edit`.';
/** The node exits at most 5 s after its drain. */
const STOP_MARGIN_SECONDS = 10;

export interface UnitChoices {
  readonly name: string;
  readonly program: Program;
  readonly folder: string;
  /** The node's folder, and any data outside it. */
  readonly dataFolders: readonly string[];
  readonly drainSeconds: number;
  readonly hasPrivilegedPort: boolean;
  /** The groups that may use the GPU, or null if the node needs none. */
  readonly gpuGroups: readonly string[] | null;
  /** The certificate and its key, if they are outside the node's folder. */
  readonly certificateCopies: readonly { readonly source: string; readonly target: string }[];
}

/** Returns the text of each unit, by its file name. Throws ServiceError if a unit cannot hold a path. */
export function formatUnits(choices: UnitChoices): Record<string, string> {
  const { node, copier, timer } = unitsOf(choices.name);
  if (choices.certificateCopies.length === 0) return { [node]: formatNode(choices) };
  return { [node]: formatNode(choices), [copier]: formatCopier(choices), [timer]: formatTimer(choices) };
}

function formatNode(choices: UnitChoices): string {
  const { name, program, folder, dataFolders, gpuGroups } = choices;
  const places = placesOf(name);
  const data = dataFolders.map(quote).join(' ');
  const capabilities = choices.hasPrivilegedPort ? 'CAP_NET_BIND_SERVICE' : '';
  const copier = choices.certificateCopies.length === 0 ? '' : ` ${unitsOf(name).copier}`;
  return `${HEADER}
[Unit]
Description=Watershed node (${name})
Wants=network-online.target${copier}
# Signatures and admissions depend on the clock.
After=network-online.target time-sync.target${copier}
RequiresMountsFor=${data}
StartLimitIntervalSec=0

[Service]
Type=exec
User=${name}
Group=${name}
# A command that ran as root may have left files that the node cannot use.
ExecStartPre=+${command('chown', '-R', '-h', `${name}:${name}`, ...dataFolders)}
TimeoutStartSec=infinity
ExecStart=${quote(program.node)} ${command(program.script, 'node', 'start', folder)}
ExecReload=/bin/sh -c 'kill -HUP $MAINPID'
Environment=HF_HOME=${places.hubHome}
EnvironmentFile=${places.environment}
UMask=0077
LimitNOFILE=65536
# A core dump would contain the node's key and prompts.
LimitCORE=0

Restart=on-failure
RestartSec=5
# Exit code 78 means that node.yaml is invalid.
RestartPreventExitStatus=78
# Only the main process gets SIGTERM, so that its helpers can finish the open requests.
KillMode=mixed
TimeoutStopSec=${Math.ceil(choices.drainSeconds) + STOP_MARGIN_SECONDS}

ProtectSystem=strict
ReadWritePaths=${data} ${places.hubHome}
ProtectHome=yes
PrivateTmp=yes
PrivateDevices=${gpuGroups === null ? 'yes' : 'no'}
SupplementaryGroups=${gpuGroups?.join(' ') ?? ''}
NoNewPrivileges=yes
CapabilityBoundingSet=${capabilities}
AmbientCapabilities=${capabilities}
# ProtectClock stays off, because it blocks GPUs on older systemd. Without CAP_SYS_TIME, the node cannot set the clock.
ProtectControlGroups=yes
ProtectHostname=yes
ProtectKernelLogs=yes
ProtectKernelModules=yes
ProtectKernelTunables=yes
ProtectProc=invisible
RestrictAddressFamilies=AF_UNIX AF_INET AF_INET6 AF_NETLINK
RestrictNamespaces=yes
RestrictRealtime=yes
RestrictSUIDSGID=yes
LockPersonality=yes
RemoveIPC=yes
SystemCallArchitectures=native
SystemCallFilter=@system-service
SystemCallErrorNumber=EPERM
# MemoryDenyWriteExecute stays off, because Node.js compiles code at run time.

[Install]
WantedBy=multi-user.target
`;
}

/** Succeeds if the certificate in the file $1 belongs to the key in $2. A renewal replaces the two one after the other. */
const IS_PAIR =
  'one=$(openssl x509 -pubkey -noout -in "$1") && other=$(openssl pkey -pubout -in "$2") && test "$one" = "$other"';

/** Each renewal may create a key that only root can read, so root copies it. The node reloads the copies by itself. */
function formatCopier({ name, certificateCopies }: UnitChoices): string {
  const lines = certificateCopies.map(
    ({ source, target }) =>
      `ExecStart=${command('install', '--compare', '--mode=640', `--group=${name}`, source, target)}`,
  );
  const sources = certificateCopies.map(({ source }) => source);
  if (sources.length === 2) lines.unshift(`ExecStart=${command('sh', '-c', IS_PAIR, 'sh', ...sources)}`);
  return `${HEADER}
[Unit]
Description=Copy the certificate of ${name}

[Service]
Type=oneshot
${lines.join('\n')}
`;
}

function formatTimer({ name }: UnitChoices): string {
  return `${HEADER}
[Unit]
Description=Pass renewed certificates to ${name}

[Timer]
OnCalendar=*:0/10

[Install]
WantedBy=timers.target
`;
}

/** In the arguments of a command, systemd also expands variables. */
function command(...words: string[]): string {
  return words.map((word) => quote(word).replaceAll('$', () => '$$')).join(' ');
}

/** Quotes a word, and keeps systemd from expanding its `%` specifiers. */
function quote(word: string): string {
  if (/\p{Cc}/u.test(word))
    throw new ServiceError(`${JSON.stringify(word)} contains a control character; rename it`);
  if (/^[\w./:=-]+$/.test(word)) return word;
  return `"${word.replace(/["\\]/g, '\\$&').replaceAll('%', '%%')}"`;
}
