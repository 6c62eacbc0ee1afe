/**
 * A node's systemd service: its name, its places on the host, and the record of its installation.
 *
 * `plan.ts` works out an installation without changing anything, from the node's process (`pilot.ts`), the files that
 * node.yaml names (`named-files.ts`) and the program (`program.ts`). `install.ts` carries the plan out. It writes the
 * record first, so that `uninstall.ts` can undo an installation that ended at any step.
 */
import { existsSync, readdirSync, readFileSync, realpathSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { writeDurably } from '../base/durable-file.ts';

const PREFIX = 'watershed-';
const RECORD_FILE = 'service.json';
/** The longest user name that systemd accepts. */
const MAX_NAME_LENGTH = 31;
export const UNITS_FOLDER = '/etc/systemd/system';

/** The message names the cause and the remedy. */
export class ServiceError extends Error {
  override readonly name = 'ServiceError';
}

export interface Owner {
  readonly uid: number;
  readonly gid: number;
}

/** A path in node.yaml that the service needs in another form. */
export interface PathChange {
  readonly key: readonly (string | number)[];
  readonly before: string;
  readonly after: string;
  /** The file or folder that `after` is a copy of. */
  readonly source?: string;
}

export interface Service {
  /** The name of the unit and of its user, e.g. `watershed-paris`. */
  readonly name: string;
  /** The node's folder before the installation, its owner, and the owner's home folder. */
  readonly origin: string;
  readonly owner: Owner;
  readonly home: string;
  /** The node's folder while it is a service. It differs from `origin` if the service cannot reach that. */
  readonly folder: string;
  /** The node's data outside its folder. */
  readonly linkedFolders: readonly string[];
  readonly changes: readonly PathChange[];
  /** False until the service has started once, and again while it is being removed. */
  readonly isInstalled: boolean;
}

export function placesOf(name: string) {
  const settings = join('/etc', name);
  const state = join('/var/lib', name);
  return {
    /** Holds the record, the environment, and copies of certificates and keys. Only root can write to it. */
    settings,
    environment: join(settings, 'environment'),
    state,
    movedFolder: join(state, 'node'),
    hubHome: join(state, 'hub'),
    models: join(state, 'models'),
    program: join('/opt', name),
    stagedProgram: join('/opt', `${name}.new`),
  };
}

export function unitsOf(name: string) {
  return {
    node: `${name}.service`,
    copier: `${name}.certificate.service`,
    timer: `${name}.certificate.timer`,
  };
}

/** Names a service after its node, and adds a part of the node's id if that name is unusable. */
export function chooseName(nodeName: string, id: string, isTaken: (name: string) => boolean): string {
  const plain = PREFIX + nodeName.replaceAll('.', '-');
  if (plain.length <= MAX_NAME_LENGTH && !isTaken(plain)) return plain;
  const suffix = `-${id.slice(0, 8)}`;
  const unique = plain.slice(0, MAX_NAME_LENGTH - suffix.length) + suffix;
  if (!isTaken(unique)) return unique;
  throw new ServiceError(`the name ${unique} is in use on this host; uninstall that service first`);
}

/** Returns the service of a node's folder, which may be given by its former path. */
export function findService(folder: string): Service | null {
  const path = realPathOf(folder);
  return listServices().find((service) => service.folder === path || service.origin === path) ?? null;
}

export function listServices(): Service[] {
  if (process.platform !== 'linux') return [];
  return readdirSync('/etc')
    .filter((name) => name.startsWith(PREFIX))
    .map((name) => join('/etc', name, RECORD_FILE))
    .filter((file) => existsSync(file))
    .map((file) => JSON.parse(readFileSync(file, 'utf8')) as Service);
}

export function saveService(service: Service): void {
  writeDurably(join(placesOf(service.name).settings, RECORD_FILE), `${JSON.stringify(service, null, 2)}\n`);
}

/** Resolves the links in a path, whose last parts need not exist. */
export function realPathOf(path: string): string {
  const absolute = resolve(path);
  if (existsSync(absolute)) return realpathSync(absolute);
  return join(realPathOf(dirname(absolute)), basename(absolute));
}
