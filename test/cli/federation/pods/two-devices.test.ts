/** A property test: two devices edit, upload, download and delete, while hosts are off and replicas are damaged. */
import { rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { createRandom, drawBelow, mixInteger, type RandomState } from '../../../../core/kernel/rng.ts';
import { hashBytes } from '../../../../live/base/identity.ts';
import { pathOf } from '../../../../live/client/file-paths.ts';
import { eventually, type Ran } from '../../../live/hosts.ts';
import { itLong } from '../../../support/long.ts';
import { FileCluster, type Device, type Member } from './support/file-cluster.ts';

const PATHS = ['a', 'tax/b', 'taxi/c'];
/** The most steps for which a host stays off. Commands are slow meanwhile. */
const OUTAGE_STEPS = 3;

/** A version as a read returns it. The model does not rely on the versions and states in the listing. */
interface Stored {
  readonly number: number;
  readonly path: string;
  readonly text: string;
  readonly modifiedMs: number;
}

class TwoDevices {
  readonly transcript: string[] = [];
  private readonly cluster: FileCluster;
  private readonly member: Member;
  private readonly random: RandomState;
  /** Every text that a device has written, by SHA-256. Each has its own length and one path. */
  private readonly texts = new Map<string, string>();
  /** The uploaded texts that no command was allowed to erase. */
  private readonly owed = new Map<string, Stored>();
  /** By local path, the texts that may be the last that it had in common with the hosts. Null stands for none. */
  private readonly shared = new Map<string, (string | null)[]>();
  private readonly damaged = new Set<string>();

  constructor(cluster: FileCluster, member: Member, seed: number) {
    this.cluster = cluster;
    this.member = member;
    this.random = createRandom([1, 2, 3, 4].map((word) => mixInteger(word, seed)));
  }

  /** Each round has steps with all hosts, then damage and further steps, and then an outage. */
  async run(rounds: number, swapsHosts: boolean): Promise<void> {
    const { cluster, member } = this;
    for (const path of PATHS) this.edit(member.laptop, path);
    await this.upload(member.laptop, []);
    expect(this.owed.size).to.equal(PATHS.length);
    // Random steps often replace a damaged file before an upload can repair it.
    await this.damage();
    await this.upload(member.laptop, []);
    for (let round = 0; round < rounds; round++) {
      await this.steps(25);
      await this.damage();
      await this.steps(10);
      const first = this.pick(cluster.podHosts);
      this.transcript.push(`stop ${first.name}`);
      await first.stop(this.pick(['SIGTERM', 'SIGKILL'] as const));
      await this.steps(OUTAGE_STEPS);
      if (swapsHosts) {
        this.transcript.push(`only ${first.name} runs`);
        await cluster.running[0]!.stop();
        first.start();
        await cluster.untilAnswering(member.owner);
        await this.steps(OUTAGE_STEPS);
      }
      this.transcript.push('start all hosts');
      await cluster.startAll();
      await cluster.untilAnswering(member.owner);
      await this.observe();
    }
    for (const stored of this.owed.values())
      if (!this.damaged.has(stored.text)) await this.expectReadable(stored);
  }

  private get areAllOn(): boolean {
    return this.cluster.running.length === this.cluster.podHosts.length;
  }

  private pick<T>(choices: readonly T[]): T {
    return choices[drawBelow(this.random, choices.length)]!;
  }

  private async steps(count: number): Promise<void> {
    for (let i = 0; i < count; i++) {
      const device = this.pick([this.member.laptop, this.member.desktop]);
      const change = drawBelow(this.random, 10);
      if (change < 4) this.edit(device, this.pick(PATHS));
      else if (change === 4) rmSync(join(device.folder, this.pick(PATHS)), { force: true });
      const command = drawBelow(this.random, 12);
      if (command < 5) await this.upload(device, ['--replace']);
      else if (command < 7) await this.upload(device, this.pick([[], ['--replace', '--force']]));
      else if (command < 11) await this.download(device, command === 7 ? [] : ['--replace']);
      else await this.deleteFolder(device, this.pick(['', 'tax/', 'tax/']));
    }
  }

  /** Dates are random, as if the devices' clocks were wrong. */
  private edit(device: Device, path: string): void {
    const text = `${path} ${this.texts.size}`.padEnd(100 + this.texts.size);
    const day = 1 + drawBelow(this.random, 9);
    this.texts.set(hashBytes(text), text);
    device.edit(path, text, day);
    this.transcript.push(`${this.nameOf(device)} writes ${text.trim()} on day ${day}`);
  }

  private async upload(device: Device, flags: string[]): Promise<void> {
    const files = device.files();
    for (const stored of this.owed.values())
      if ((files[stored.path] ?? stored.text) !== stored.text && this.mayReplace(device, stored, flags))
        this.owed.delete(stored.text);
    const { code } = this.note(device, `upload ${flags.join(' ')}`, await device.upload(...flags));
    const stored = await this.observe();
    expect(device.files()).to.deep.equal(files);
    this.noteShared(device, stored, code);
    if (code !== 0) return;
    for (const text of Object.values(files)) {
      const version = stored.find((one) => one.text === text) ?? expect.fail(`${text.trim()} is not stored`);
      await this.expectReadable(version);
      this.damaged.delete(text);
      this.owed.set(text, version);
    }
  }

  private mayReplace(device: Device, { path, text, modifiedMs }: Stored, flags: string[]): boolean {
    const local = join(device.folder, path);
    const shared = this.shared.get(local) ?? [null];
    const isOlder = shared.includes(null) && modifiedMs < statSync(local).mtimeMs;
    return flags.includes('--replace') && (flags.includes('--force') || shared.includes(text) || isOlder);
  }

  private async download(device: Device, flags: string[]): Promise<void> {
    const before = device.files();
    const { code } = this.note(device, `download ${flags.join(' ')}`, await device.download(...flags));
    const after = device.files();
    const stored = await this.observe();
    this.noteShared(device, stored, code);
    for (const path of PATHS.filter((one) => after[one] !== before[one])) {
      expect(path in before && flags.length === 0, `${path} was overwritten`).to.equal(false);
      expect(stored.filter((one) => one.path === path).map(({ text }) => text)).to.include(after[path]);
    }
    if (code === 0)
      for (const { path, text } of [...stored, ...this.owed.values()]) expect(after[path]).to.equal(text);
  }

  private async deleteFolder(device: Device, folder: string): Promise<void> {
    const isInside = ({ path }: Stored): boolean => path.startsWith(folder);
    for (const { text } of [...(await this.observe()), ...this.owed.values()].filter(isInside))
      this.owed.delete(text);
    const { code } = this.note(
      device,
      `delete /${folder}`,
      await device.pod('delete-folder', `Docs/${folder}`, '--yes'),
    );
    const left = (await this.observe()).filter(isInside);
    if (code === 0) expect([left, this.areAllOn]).to.deep.equal([[], true]);
  }

  /** Damages every replica of one version, and one replica of another. */
  private async damage(): Promise<void> {
    const { cluster, member } = this;
    const stored = await this.observe();
    for (const hosts of [cluster.podHosts, [this.pick(cluster.podHosts)]]) {
      if (stored.length === 0) return;
      const [{ number, text }] = stored.splice(drawBelow(this.random, stored.length), 1);
      this.transcript.push(`damage ${text.trim()} on ${hosts.map(({ name }) => name).join(' and ')}`);
      if (hosts.length > 1) this.damaged.add(text);
      await cluster.damage(member.owner, number, text, hosts);
    }
  }

  /** After a partial success, the model cannot always tell whether the command got to compare a file. */
  private noteShared(device: Device, stored: readonly Stored[], code: number): void {
    for (const [path, text] of Object.entries(device.files())) {
      const texts = stored.filter((one) => one.path === path).map((one) => one.text);
      if (!texts.includes(text)) continue;
      const local = join(device.folder, path);
      const isCertain = code === 0 || (code === 1 && texts.length === 1);
      this.shared.set(local, isCertain ? [text] : [...(this.shared.get(local) ?? [null]), text]);
    }
  }

  /** Returns the reachable versions. If all hosts run, it also checks that none is lost. */
  private async observe(): Promise<Stored[]> {
    const stored = await eventually('reading the versions', () => this.readVersions());
    if (!this.areAllOn) return stored;
    const lost = [...this.owed.keys()].filter((text) => !stored.some((one) => one.text === text));
    expect(
      lost.map((text) => text.trim()),
      'lost contents',
    ).to.deep.equal([]);
    for (const version of stored) this.owed.set(version.text, version);
    return stored;
  }

  private async readVersions(): Promise<Stored[]> {
    const { owner } = this.member;
    const stored: Stored[] = [];
    for (const { number } of (await owner.pods()).filter(({ policy, contents }) => policy && !contents)) {
      const { versions, mayBeStale } = await owner.look(number);
      if (mayBeStale && this.areAllOn) throw new Error('the hosts are still catching up');
      for (const { file } of versions) {
        const path = pathOf(file!)!.slice('Docs/'.length);
        stored.push({ number, path, text: this.texts.get(file!.sha256)!, modifiedMs: file!.modifiedMs! });
      }
    }
    return stored.sort((one, other) => one.text.length - other.text.length);
  }

  private async expectReadable({ number, text }: Stored): Promise<void> {
    const { versions } = await this.member.owner.open(number);
    const { value } = await versions
      .find(({ content }) => content.hash === hashBytes(text))!
      .download()
      .next();
    expect(Buffer.from(value).toString()).to.equal(text);
  }

  private note(device: Device, command: string, ran: Ran): Ran {
    this.transcript.push(`${this.nameOf(device)}: ${command} -> ${ran.code}: ${ran.output}`);
    expect(ran.code).to.be.oneOf([0, 1, 75]);
    return ran;
  }

  private nameOf(device: Device): string {
    return device === this.member.laptop ? 'laptop' : 'desktop';
  }
}

async function check(seed: number, rounds: number, swapsHosts: boolean): Promise<void> {
  const cluster = new FileCluster();
  try {
    await cluster.form();
    const model = new TwoDevices(cluster, await cluster.addMember(), seed);
    await model.run(rounds, swapsHosts).catch((error: Error) => {
      throw new Error(`${error.message}\n${model.transcript.join('\n')}`, { cause: error });
    });
  } finally {
    await cluster.hosts.close();
  }
}

describe('two devices that share a folder', function () {
  this.timeout(900_000);

  it('R6.1-13: lose no uploaded contents, and exit with 0 only if every file has arrived', () =>
    check(1, 1, false));

  for (const seed of [2, 3, 4, 5])
    itLong(`do so also if only an outdated host runs, with seed ${seed}`, () => check(seed, 3, true));
});
