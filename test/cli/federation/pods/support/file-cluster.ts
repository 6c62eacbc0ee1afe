/** A gateway and two pod hosts as real processes, and members who use the folder commands from several devices. */
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { readIdentity } from '../../../../../live/base/identity.ts';
import { pathOf } from '../../../../../live/client/file-paths.ts';
import { PodOwner } from '../../../../../live/client/pod-owner.ts';
import { ENCRYPTION_OVERHEAD } from '../../../../../live/devices/encryption.ts';
import { cli, eventually, Hosts, must, type Host, type Ran } from '../../../../live/hosts.ts';
import { reportOf } from '../../../../live/support/pod-cluster.ts';

export function filesBelow(folder: string): string[] {
  if (!existsSync(folder)) return [];
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name));
}

/** A key folder, and a local folder that is stored as `Docs`. */
export class Device {
  readonly key: string;
  readonly folder: string;
  readonly options: string[];

  constructor(gateway: Host, key: string, folder = `${key}-files`) {
    this.key = key;
    this.folder = folder;
    this.options = [...gateway.gateway, '--owner', key];
    mkdirSync(folder, { recursive: true });
  }

  /** @param day the file's date, as a day of January 2024 */
  edit(path: string, text: string, day = 1): void {
    const local = join(this.folder, path);
    const date = new Date(Date.UTC(2024, 0, day));
    mkdirSync(dirname(local), { recursive: true });
    writeFileSync(local, text);
    utimesSync(local, date, date);
  }

  files(): Record<string, string> {
    return Object.fromEntries(
      filesBelow(this.folder).map((path) => [relative(this.folder, path), readFileSync(path, 'utf8')]),
    );
  }

  pod(...words: string[]): Promise<Ran> {
    return cli('pod', ...words, ...this.options);
  }

  upload(...flags: string[]): Promise<Ran> {
    return this.pod('upload-folder', this.folder, '--name', 'Docs', '--home', 'eu/fr', ...flags);
  }

  download(...flags: string[]): Promise<Ran> {
    return this.pod('download-folder', 'Docs', this.folder, ...flags);
  }
}

export interface Member {
  readonly owner: PodOwner;
  readonly laptop: Device;
  readonly desktop: Device;
}

export async function numbersOf(owner: PodOwner, path: string): Promise<number[]> {
  return (await owner.pods())
    .filter(({ file }) => pathOf(file) === `Docs/${path}`)
    .map(({ number }) => number);
}

/** Reads all current versions of a file in `Docs`. */
export async function readStored(owner: PodOwner, path: string): Promise<string[]> {
  const pods = await Promise.all((await numbersOf(owner, path)).map((number) => owner.read(number)));
  return pods.flatMap(({ versions }) => versions.map(({ bytes }) => Buffer.from(bytes).toString()));
}

export class FileCluster {
  readonly hosts = new Hosts();
  readonly podHosts: Host[] = [];
  gateway!: Host;
  operator = '';
  private memberCount = 0;

  /** @param prepare runs for each pod host before its first start */
  async form(prepare?: (host: Host) => void, names = ['paris', 'lyon']): Promise<void> {
    this.gateway = await this.hosts.init('hall', 'gateway,index');
    for (const name of names) {
      this.podHosts.push(await this.hosts.init(name, 'pod-host', '--pod-storage', '5MB'));
      prepare?.(this.podHosts.at(-1)!);
    }
    const { keys } = await this.hosts.form('town', [this.gateway, ...this.podHosts], {
      set: ['podScrub=200ms'],
    });
    this.operator = keys[0]!;
    this.gateway.trust();
    await this.startAll();
  }

  async addMember(): Promise<Member> {
    const key = this.hosts.key(`member-${++this.memberCount}`);
    const identity = readIdentity(key);
    cpSync(key, `${key}-copy`, { recursive: true });
    await eventually('an account', () =>
      must('ledger', 'subscribe', identity.id, ...this.gateway.gateway, '--key', this.operator),
    );
    const owner = new PodOwner(identity, [this.gateway.url]);
    await this.untilAnswering(owner);
    return { owner, laptop: new Device(this.gateway, key), desktop: new Device(this.gateway, `${key}-copy`) };
  }

  get running(): Host[] {
    return this.podHosts.filter(({ process }) => process !== null);
  }

  async startAll(): Promise<void> {
    for (const host of this.podHosts) if (host.process === null) host.start();
    for (const host of this.podHosts)
      await eventually(
        `${host.name} is ready`,
        async () => (await reportOf(host)).readiness?.isReady === true,
      );
  }

  /** Stops all other pod hosts first, so that these learn nothing from them. */
  async runOnly(owner: PodOwner, ...hosts: Host[]): Promise<void> {
    await Promise.all(this.running.filter((host) => !hosts.includes(host)).map((host) => host.stop()));
    for (const host of hosts) if (host.process === null) host.start();
    await this.untilAnswering(owner);
  }

  async untilAnswering(owner: PodOwner): Promise<void> {
    await eventually('the running hosts answer', async () => {
      const places = await owner.where(0);
      return places.filter(({ isSilent }) => !isSilent).length === this.running.length;
    });
  }

  /** Overwrites the chunks that have the size of `text`, and waits until each host has noticed or repaired that. */
  async damage(owner: PodOwner, number: number, text: string, hosts = this.running): Promise<void> {
    const zeros = Buffer.alloc(text.length + ENCRYPTION_OVERHEAD);
    const chunks = hosts.flatMap((host) =>
      filesBelow(join(host.folder, 'contents'))
        .filter((path) => statSync(path, { throwIfNoEntry: false })?.size === zeros.length)
        .map((path) => ({ host, path })),
    );
    for (const { path } of chunks) writeFileSync(path, zeros);
    await eventually('the hosts notice the damage', async () => {
      await owner.look(number);
      const damaged = (await owner.where(number)).filter(({ isDamaged }) => isDamaged);
      return chunks.every(
        ({ host, path }) =>
          damaged.some((place) => place.host.endsWith(host.name)) ||
          !existsSync(path) ||
          !readFileSync(path).equals(zeros),
      );
    });
  }
}
