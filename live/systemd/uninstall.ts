/** Removes a service, or the finished steps of its installation. Each step can be repeated, and the record goes last. */
import { existsSync, lstatSync, readlinkSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { SETTINGS_FILE } from '../folder/settings.ts';
import { moveFolder, settleMove } from './folder-move.ts';
import { revertChanges } from './named-files.ts';
import { askNode, stopNode } from './pilot.ts';
import { placesOf, saveService, ServiceError, UNITS_FOLDER, unitsOf, type Service } from './installation.ts';
import { findAccount, giveTo, hasGroup, run } from './system.ts';

/** Throws ServiceError if the node's folder cannot go back to its former place. */
export function checkReturn({ origin, folder }: Service): void {
  if (!existsSync(folder) || origin === folder || isLinkTo(folder, origin)) return;
  if (lstatSync(origin, { throwIfNoEntry: false }) !== undefined)
    throw new ServiceError(`the node's folder cannot go back to ${origin}; move away what is there now`);
  if (!existsSync(dirname(origin)))
    throw new ServiceError(`the node's folder cannot go back to ${origin}; create ${dirname(origin)} first`);
}

export async function uninstall(service: Service): Promise<void> {
  const { name, origin, folder, owner } = service;
  const places = placesOf(name);
  checkReturn(service);
  if (existsSync(places.settings)) saveService({ ...service, isInstalled: false });
  removeUnits(name);
  // Someone may have started the service's folder from a terminal.
  if (service.isInstalled) await stopNode(folder);
  if (folder !== origin) {
    settleMove(origin, folder);
    if (isLinkTo(folder, origin)) rmSync(origin);
    moveFolder(folder, origin);
  }
  // If the installation failed before it stopped the node, it has not touched the folder.
  if (existsSync(join(origin, SETTINGS_FILE)) && (await askNode(origin)) === null) {
    revertChanges(origin, service.changes);
    for (const path of [origin, ...service.linkedFolders]) giveTo(owner, path);
  }
  if (findAccount(name) !== null) run(['userdel', name]);
  if (hasGroup(name)) run(['groupdel', name]);
  for (const path of [places.stagedProgram, places.program, places.state, places.settings])
    rmSync(path, { recursive: true, force: true });
}

function isLinkTo(target: string, path: string): boolean {
  return (
    lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() === true && readlinkSync(path) === target
  );
}

/** Stops the service, which lets the node finish its open requests. Overrides from `systemctl edit` stay. */
export function removeUnits(name: string): void {
  const { timer, copier, node } = unitsOf(name);
  const present = [timer, copier, node].filter((unit) => existsSync(join(UNITS_FOLDER, unit)));
  if (present.length === 0) return;
  run(['systemctl', 'disable', '--now', ...present]);
  for (const unit of present) rmSync(join(UNITS_FOLDER, unit));
  run(['systemctl', 'daemon-reload']);
}
