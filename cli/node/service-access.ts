/** Tells a user who names a service's folder to use sudo, before a command mistakes the folder for an empty or damaged one. */
import { accessSync, constants } from 'node:fs';
import type { Command } from 'commander';
import { UsageError } from '../terminal/usage.ts';

/** These print their full form for sudo themselves. */
const SERVICE_COMMANDS = ['install-service', 'uninstall-service'];

export function requireServiceAccess(root: Command): void {
  root.hook('preAction', (_, command) => {
    if (SERVICE_COMMANDS.includes(command.name())) return undefined;
    const words: unknown[] = [...command.args, ...Object.values(command.opts())];
    const denied = words.filter((word) => typeof word === 'string').find(isDenied);
    // Returns a promise only if needed, so that `parse` otherwise runs the action at once.
    return denied === undefined ? undefined : refuseService(denied);
  });
}

function isDenied(path: string): boolean {
  try {
    accessSync(path, constants.R_OK);
    return false;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EACCES';
  }
}

async function refuseService(folder: string): Promise<void> {
  const { findService } = await import('../../live/systemd/installation.ts');
  const service = findService(folder);
  if (service?.isInstalled)
    throw new UsageError(`${folder} belongs to the service ${service.name}; run this command with sudo`);
}
