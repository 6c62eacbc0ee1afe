/**
 * A host on which services can be installed without changing this machine: a mount namespace with its own /etc, /home, /opt,
 * /srv and /var/lib. Its operator is not root, and has Node.js and the package in a private home folder, as with nvm.
 */
import { execFileSync, spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const ROOT = fileURLToPath(new URL('../../../..', import.meta.url));
const STAND_IN = fileURLToPath(new URL('systemctl.ts', import.meta.url));
export const OPERATOR = 'operator-ann';
export const HOME = `/home/${OPERATOR}`;

/** The libraries are linked, because they take seconds to copy. */
const SET_UP = `
  cd "$WORK"
  mkdir -p bin state etc home opt srv lib node_modules log
  cp -a /etc/. etc
  nvm=home/${OPERATOR}/.nvm
  mkdir -p $nvm/bin $nvm/lib/node_modules/watershed
  cp "$NODE" $nvm/bin/node
  (cd "$ROOT" && cp -R --parents package.json cli/watershed.js dist scenarios "$WORK/$nvm/lib/node_modules/watershed")
  ln -s "$WORK/node_modules" $nvm/lib/node_modules/watershed/node_modules
  ln -s ../lib/node_modules/watershed/cli/watershed.js $nvm/bin/watershed
  cp "$STAND_IN" bin/systemctl.mts
  printf '#!/bin/sh\\nSTAND_IN_STATE=%s/state exec node %s/bin/systemctl.mts "$@"\\n' "$WORK" "$WORK" >bin/systemctl
  chmod +x bin/systemctl
  mount --bind "$ROOT/node_modules" node_modules
  for folder in /etc /home /opt /srv /var/lib /var/log; do mount --bind "$(basename $folder)" $folder; done
  mkdir -p /etc/systemd/system
  useradd --user-group --home-dir ${HOME} ${OPERATOR}
  chown -R -h ${OPERATOR}: ${HOME}
  chmod 700 ${HOME}
  echo ready
  read -r _
`;

export function canHostServices(): boolean {
  return process.getuid?.() === 0 && spawnSync('unshare', ['--mount', 'true']).status === 0;
}

export class ServiceHost {
  private readonly work = mkdtempSync(join(tmpdir(), 'service-host-'));
  private holder!: ChildProcess;

  static async open(): Promise<ServiceHost> {
    const host = new ServiceHost();
    chmodSync(host.work, 0o755);
    const env = {
      PATH: `${process.env['PATH']}:/usr/sbin`,
      WORK: host.work,
      NODE: process.execPath,
      ROOT,
      STAND_IN,
    };
    host.holder = spawn('unshare', ['--mount', 'sh', '-ec', SET_UP], {
      env,
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    await Promise.race([once(host.holder.stdout!, 'data'), once(host.holder, 'exit')]);
    if (host.holder.exitCode !== null) throw new Error('the host could not be set up');
    return host;
  }

  /** Returns the words that run a line of shell in the operator's home folder. A leading `sudo` runs it as root. */
  wordsOf(line: string): string[] {
    const command = line.replace(/^sudo /, '');
    const asOperator = ['setpriv', `--reuid=${OPERATOR}`, `--regid=${OPERATOR}`, '--clear-groups'];
    return [
      'nsenter',
      '--mount',
      `--target=${this.holder.pid}`,
      ...(command === line ? asOperator : []),
      'env',
      `--chdir=${HOME}`,
      `HOME=${command === line ? HOME : '/root'}`,
      `PATH=${this.work}/bin:${HOME}/.nvm/bin:/usr/bin:/bin`,
      'bash',
      '--norc',
      '-euo',
      'pipefail',
      '-c',
      command,
    ];
  }

  /** Runs a line of shell as root, and returns its output. */
  sudo(line: string): string {
    const [program, ...words] = this.wordsOf(`sudo ${line}`);
    return execFileSync(program!, words, { encoding: 'utf8', stdio: 'pipe' }).trim();
  }

  /** Returns the path at which this process sees one of the host's files. */
  path(path: string): string {
    return `/proc/${this.holder.pid}/root${path}`;
  }

  /** Installs a certificate as certbot does: a new pair in `archive`, whose key only root can read, and links in `live`. */
  renew(number: number, certificate: string, key: string): string {
    const [archive, live] = ['archive', 'live'].map((name) => `/etc/letsencrypt/${name}/paris`);
    this.sudo(`mkdir -p ${archive} ${live}`);
    for (const [name, text, mode] of [
      ['fullchain', certificate, 0o644],
      ['privkey', key, 0o600],
    ] as const) {
      writeFileSync(this.path(`${archive}/${name}${number}.pem`), text, { mode });
      this.sudo(`ln -sf ../../archive/paris/${name}${number}.pem ${live}/${name}.pem`);
    }
    return live!;
  }

  /** Starts the services of the enabled timers, as systemd does when they elapse. */
  fireTimers(): void {
    for (const unit of this.enabledUnits.filter((one) => one.endsWith('.timer')))
      this.sudo(`systemctl start ${unit.replace(/timer$/, 'service')}`);
  }

  get enabledUnits(): string[] {
    return this.marksOf('.enabled').map((name) => name.slice(0, -'.enabled'.length));
  }

  /** Makes a command of `systemctl` fail, or work again. */
  setFailing(verb: string, isFailing: boolean): void {
    const mark = join(this.work, 'state', `${verb}.fails`);
    if (isFailing) writeFileSync(mark, '');
    else rmSync(mark, { force: true });
  }

  private marksOf(ending: string): string[] {
    return readdirSync(join(this.work, 'state')).filter((name) => name.endsWith(ending));
  }

  async close(): Promise<void> {
    for (const name of this.marksOf('.pid'))
      spawnSync('kill', ['-KILL', readFileSync(join(this.work, 'state', name), 'utf8')]);
    this.holder.kill('SIGKILL');
    await once(this.holder, 'exit');
    rmSync(this.work, { recursive: true, force: true, maxRetries: 5 });
  }
}
