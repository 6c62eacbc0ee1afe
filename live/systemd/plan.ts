/** Works out what an installation changes. It changes nothing, and throws ServiceError if the service could not work. */
import { existsSync, lstatSync, readlinkSync, realpathSync, statSync } from 'node:fs';
import { dirname, isAbsolute, join, resolve } from 'node:path';
import { KEY_FILE, readIdentity } from '../base/identity.ts';
import { portsOf } from '../folder/node-config.ts';
import { readSettings, type NodeSettings } from '../folder/settings.ts';
import { planEnvironment, type EnvironmentPlan } from './environment.ts';
import { certificateCopiesOf, findCertificateFailure } from './certificate.ts';
import { planPaths } from './named-files.ts';
import { askNode, readEnvironment, type PilotReport } from './pilot.ts';
import { planProgram, type Program, type ProgramPlan } from './program.ts';
import { canReach } from './reach.ts';
import {
  chooseName,
  findService,
  listServices,
  placesOf,
  ServiceError,
  UNITS_FOLDER,
  unitsOf,
  type Service,
} from './installation.ts';
import { findAccount, hasGroup } from './system.ts';
import { formatUnits } from './units.ts';

const FIRST_UNPRIVILEGED_PORT = 1_024;
const GPU_GROUPS = ['video', 'render'];

export interface Plan {
  readonly service: Service;
  /** Null if the node is not running. */
  readonly pilot: PilotReport | null;
  readonly program: ProgramPlan;
  readonly environment: EnvironmentPlan;
  /** The text of each unit, by its file name. */
  readonly units: Readonly<Record<string, string>>;
}

export async function planInstallation(given: string, current: Program): Promise<Plan> {
  const earlier = findService(given);
  if (earlier?.isInstalled === false)
    throw new ServiceError(
      `an earlier change of ${earlier.name} was interrupted; run \`watershed node uninstall-service\` on this folder first`,
    );
  const settings = readSettings(given);
  const folder = realpathSync(given);
  if (earlier !== null && earlier.folder !== folder)
    throw new ServiceError(`${earlier.name} was installed from ${folder}; give this folder another name`);
  const pilot = await askNode(folder);
  const own = pilot === null ? {} : readEnvironment(pilot.pid);
  const variables = { ...process.env, ...own };
  const base = earlier ?? describeNew(folder, settings, own['HOME']);
  const service = { ...base, changes: await planPaths(base, folder, settings) };
  const failure = findCertificateFailure(service);
  if (failure !== null) throw new ServiceError(failure);
  const program = planProgram(current);
  const copy = placesOf(service.name).program;
  const units = formatUnits({
    name: service.name,
    program: { node: resolve(copy, program.program.node), script: resolve(copy, program.program.script) },
    folder: service.folder,
    dataFolders: [service.folder, ...service.linkedFolders],
    drainSeconds: settings.drainTimeout / 1e6,
    hasPrivilegedPort: portsOf(settings).some(({ port }) => port > 0 && port < FIRST_UNPRIVILEGED_PORT),
    gpuGroups: (settings.compute?.provider ?? 'cpu') === 'cpu' ? null : GPU_GROUPS.filter(hasGroup),
    certificateCopies: certificateCopiesOf(service),
  });
  return { service, pilot, program, units, environment: planEnvironment(service, settings, variables) };
}

function describeNew(origin: string, settings: NodeSettings, home: string | undefined): Service {
  const { id } = readIdentity(origin);
  const twin = listServices().find(
    ({ folder }) => existsSync(join(folder, KEY_FILE)) && readIdentity(folder).id === id,
  );
  if (twin !== undefined)
    throw new ServiceError(
      `${twin.name} already runs this node from ${twin.folder}; uninstall that service first`,
    );
  const name = chooseName(settings.name, id, isTaken);
  const { uid, gid, dev } = statSync(origin);
  const isMoved = !canReach(origin);
  if (isMoved && dev !== statSync(dirname(origin)).dev)
    throw new ServiceError(`a service cannot reach the mount point ${origin}; mount it under /srv instead`);
  return {
    name,
    origin,
    owner: { uid, gid },
    home: home ?? findAccount(uid)?.home ?? dirname(origin),
    folder: isMoved ? placesOf(name).movedFolder : origin,
    linkedFolders: listLinkedFolders(origin),
    changes: [],
    isInstalled: false,
  };
}

function isTaken(name: string): boolean {
  const { settings, state, program } = placesOf(name);
  const paths = [settings, state, program, join(UNITS_FOLDER, unitsOf(name).node)];
  return paths.some((path) => existsSync(path)) || findAccount(name) !== null || hasGroup(name);
}

/** A node's `contents` may be a link to a larger disk. */
function listLinkedFolders(folder: string): string[] {
  const link = join(folder, 'contents');
  if (lstatSync(link, { throwIfNoEntry: false })?.isSymbolicLink() !== true) return [];
  const target = readlinkSync(link);
  if (isAbsolute(target) && existsSync(target) && canReach(target)) return [realpathSync(target)];
  throw new ServiceError(
    `a service cannot follow the link ${link}; point it to an absolute path outside the home folders`,
  );
}
