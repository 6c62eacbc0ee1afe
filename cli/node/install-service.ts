/** `watershed node install-service` and `uninstall-service`. */
import { existsSync } from 'node:fs';
import { install } from '../../live/systemd/install.ts';
import { askNode } from '../../live/systemd/pilot.ts';
import { planInstallation } from '../../live/systemd/plan.ts';
import { findService, ServiceError, type Service } from '../../live/systemd/installation.ts';
import { attempt, findAccount } from '../../live/systemd/system.ts';
import { checkReturn, uninstall } from '../../live/systemd/uninstall.ts';
import { requireConfirmation } from '../terminal/confirm.ts';
import { printLine, quoteForShell } from '../terminal/lines.ts';
import { CommandFailed } from '../terminal/usage.ts';
import { describeInstallation, describeRemoval } from './service-changes.ts';

/** The folders that `sudo` searches on common systems, and in which npm may have put the command. */
const SUDO_FOLDERS = ['/usr/local/bin', '/usr/bin'];

export async function installService(folder: string, yes: boolean): Promise<void> {
  requireRoot('install-service', folder);
  if (attempt(['systemctl', 'show', '--property=Version']) === null)
    throw new CommandFailed(
      'this host does not run systemd; start `watershed node start` from its own service manager',
    );
  const plan = await planInstallation(folder, { node: process.execPath, script: process.argv[1]! });
  const { service } = plan;
  await confirmChanges(describeInstallation(plan), yes);
  try {
    await install(plan);
  } catch (error) {
    const outcome = service.isInstalled ? adviseAfterUpdate(service) : await rollBack(service);
    throw new CommandFailed(`${(error as Error).message}\n${outcome}`);
  }
  printLine(`The node runs as the service ${service.name}, and starts at boot.`);
  console.log(`  Status:  ${asRoot('status', service.origin)}`);
  console.log(`  Log:     sudo journalctl -u ${service.name}`);
  console.log(`  Undo:    ${asRoot('uninstall-service', service.origin)}`);
}

export async function uninstallService(folder: string, yes: boolean): Promise<void> {
  requireRoot('uninstall-service', folder);
  const service = findService(folder);
  if (service === null) return printLine(`Nothing changed, because ${folder} is not a service's folder.`);
  checkReturn(service);
  await confirmChanges(describeRemoval(service), yes);
  try {
    await uninstall(service);
  } catch (error) {
    throw new CommandFailed(`${(error as Error).message}\n${adviseUndo(service)}`);
  }
  console.log(`The service is removed. ${await adviseStart(service)}`);
}

async function confirmChanges(description: readonly string[], yes: boolean): Promise<void> {
  try {
    await requireConfirmation({ description, yes, needsYes: true });
  } catch (error) {
    if (!(error instanceof CommandFailed)) throw error;
    throw new CommandFailed(`${error.message} To go ahead without a question, add --yes.`);
  }
}

async function rollBack(service: Service): Promise<string> {
  try {
    await uninstall(service);
  } catch (error) {
    return `The installation could not be undone: ${(error as Error).message}\n${adviseUndo(service)}`;
  }
  return `The installation was undone. ${await adviseStart(service)}`;
}

function adviseAfterUpdate({ origin }: Service): string {
  return `Correct this and repeat the command, or remove the service with:\n  ${asRoot('uninstall-service', origin)}`;
}

function adviseUndo({ origin }: Service): string {
  return `Correct this, and get the node back with:\n  ${asRoot('uninstall-service', origin)}`;
}

async function adviseStart({ origin, owner }: Service): Promise<string> {
  if ((await askNode(origin)) !== null) return 'The node is still running.';
  const user = findAccount(owner.uid)?.name ?? `user ${owner.uid}`;
  return `Start the node as ${user} with:\n  watershed node start ${quoteForShell(origin)}`;
}

function requireRoot(command: string, folder: string): void {
  if (process.platform !== 'linux') throw new ServiceError('a service needs Linux with systemd');
  if (process.geteuid!() !== 0)
    throw new ServiceError(`only root can change services; run:\n  ${asRoot(command, folder)}`);
}

/** `sudo` has its own PATH, so it does not find a program that is installed in a home folder. */
function asRoot(command: string, folder: string): string {
  const isFound = (name: string): boolean => SUDO_FOLDERS.some((one) => existsSync(`${one}/${name}`));
  const program = ['node', 'watershed'].every(isFound) ? ['watershed'] : [process.execPath, process.argv[1]!];
  return ['sudo', ...program, 'node', command, folder].map(quoteForShell).join(' ');
}
