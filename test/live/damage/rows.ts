/** Runs rows of the table: damages files, and then acts as an operator who follows the messages (R6.1-12). */
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { cli, eventually, must } from '../hosts.ts';
import { reportOf } from '../support/pod-cluster.ts';
import { audit, checkRevocations, readProblems } from './audit.ts';
import { damage, FAULTS, type Fault } from './faults.ts';
import { Pilot, WAIT_MS } from './pilot.ts';
import { listFiles, Snapshot } from './snapshot.ts';
import { BACKUP_FILES, NODE_FILES, type FileKind } from './table.ts';
import { itLong } from '../../support/long.ts';
import { resubmitAt } from '../support/reopen.ts';

/** The suffix of a file that is being replaced. It counts as the kind that it will become. */
const DRAFT = /(\.\d+-\d+)?\.(new|erasing)(?=(-lock)?$)/;

/** Defines a test for every row. Those whose titles are not in `sample` are long. */
export function describeRows(size: 1 | 3, sample: readonly string[]): void {
  describe(`damaged files with ${size === 1 ? 'one host' : 'three hosts'}`, function () {
    this.timeout(10 * WAIT_MS);
    const rows = new Map<string, { kind: FileKind; fault: Fault }>(
      [...NODE_FILES, ...BACKUP_FILES].flatMap((kind) =>
        FAULTS.map((fault) => [`${kind.name}: ${fault}`, { kind, fault }] as const),
      ),
    );
    let pilot: Pilot;
    before(() => (pilot = new Pilot()).build(size));
    after(() => pilot.close());

    for (const title of new Set([...sample, ...rows.keys()]))
      (sample.includes(title) ? it : itLong)(title, async () => {
        const { kind, fault } = rows.get(title)!;
        await pilot.rollBack();
        try {
          await new Row(pilot).run(kind, fault);
        } catch (error) {
          throw new Error(`${(error as Error).message}\n${pilot.hosts.problems()}`, { cause: error });
        }
      });

    if (size === 1)
      it('a restore with --void-access lets the owner read, and keeps a later revocation in force', async () => {
        const { backups, victim } = pilot;
        await pilot.rollBack();
        rmSync(victim.folder, { recursive: true });
        const options = ['--pod-keys', join(backups, 'paris.keys'), '--void-access'];
        const { output } = await pilot.run(
          'restore',
          join(backups, 'older.backup'),
          victim.folder,
          ...options,
        );
        await victim.start().until(true);
        await resubmitAt(victim, [pilot.hosts.key('town-1')]);
        await audit(pilot, /grant|API key/, output);
        await checkRevocations(pilot);
      });
  });
}

class Row {
  private readonly pilot: Pilot;
  private readonly folder: string;
  private readonly isSole: boolean;
  /** The output that the operator has read. */
  private reported = '';

  constructor(pilot: Pilot) {
    this.pilot = pilot;
    this.folder = pilot.victim.folder;
    this.isSole = pilot.nodes.length === 1;
  }

  async run(kind: FileKind, fault: Fault): Promise<void> {
    const { pilot, folder } = this;
    const podFiles = listFiles(folder).filter((name) => /^(contents|keys)\/\w+-/.test(name));
    const podBytes = podFiles.map((name) => readFileSync(join(folder, name)));
    kind.create?.(folder);
    this.checkKinds();
    if (kind.after !== undefined) {
      damageAll(folder, kind.after, 'flipped bit');
      if (!(await this.start())) await this.salvage();
      // Deleting the loss report ends the reporting, so the operator has only this earlier status.
      else if (kind.name === 'loss report' && fault === 'deletion')
        this.reported += await readProblems(pilot);
      await pilot.kill();
    }
    await (BACKUP_FILES.includes(kind) ? this.restore(kind, fault) : this.damageNode(kind, fault));
    for (const peer of pilot.nodes.slice(1)) peer.start();
    await this.recover();
    if (this.isSole) await this.reopen();
    const mayLose = kind.after ? kind.after.mayLose?.['flipped bit'] : kind.mayLose?.[fault];
    await audit(pilot, this.isSole ? mayLose : kind.mayLoseWithPeers?.[fault], this.reported);
    if (!this.isSole) {
      // The other hosts may have answered the audit, so check that the victim has recovered too.
      const isRepaired = (name: string, i: number) => readFileSync(join(folder, name)).equals(podBytes[i]);
      await eventually('the repair of chunks and keys', () => podFiles.every(isRepaired), WAIT_MS);
      await eventually(
        'a sound status',
        async () => expect(await readProblems(pilot)).not.to.match(/error in (disk|data|replicas|process)/),
        WAIT_MS,
      );
    }
    await pilot.kill();
    this.checkKinds();
  }

  private async damageNode(kind: FileKind, fault: Fault): Promise<void> {
    const mount = damageAll(this.folder, kind, fault);
    if (fault !== 'late mount') return;
    for (const peer of this.pilot.nodes.slice(1)) peer.start();
    if (await this.start()) {
      // Requests make the node notice what is missing.
      await Promise.all([...this.pilot.assets.values()].map((works) => works()));
      await checkRevocations(this.pilot);
    }
    await this.pilot.kill();
    mount();
  }

  /** The victim loses its disk, and its backup is damaged too. */
  private async restore(kind: FileKind, fault: Fault): Promise<void> {
    const { pilot, folder } = this;
    const mount = damageAll(pilot.backups, kind, fault);
    const restore = async (archive: string, ...options: string[]): Promise<boolean> => {
      const { code, output } = await pilot.run('restore', join(pilot.backups, archive), folder, ...options);
      this.reported += output;
      expect(existsSync(folder), output).to.equal(code !== 1);
      return code !== 1;
    };
    const keys = ['--pod-keys', join(pilot.backups, 'paris.keys')];
    rmSync(folder, { recursive: true });
    if (await restore('newest.backup', ...keys)) return void expect(this.reported).to.contain('is damaged');
    if (this.reported.includes('--salvage')) await restore('newest.backup', ...keys, '--salvage');
    else if (fault === 'late mount') {
      mount();
      await restore('newest.backup', ...keys);
    } else if (existsSync(keys[1])) await restore('older.backup', ...keys);
    else if (!(await restore('newest.backup'))) await restore('newest.backup', '--salvage');
  }

  /** A restore or a salvage closes a sole host. Nothing revoked may work before its operator has resubmitted either. */
  private async reopen(): Promise<void> {
    await checkRevocations(this.pilot);
    await resubmitAt(this.pilot.victim, [this.pilot.hosts.key('town-1')]);
  }

  /** Starts the victim. Only a sole host may need its operator. */
  private async recover(): Promise<void> {
    let isRunning = await this.start();
    // Without its marker, the log looks like a copy.
    if (!isRunning && this.pilot.victim.log.includes('node confirm-move')) {
      await must('node', 'confirm-move', this.folder, '--yes');
      isRunning = await this.start();
    }
    if (!this.isSole) return void expect(isRunning, 'the node runs').to.equal(true);
    if (isRunning && !(await readProblems(this.pilot)).includes('node salvage')) return;
    if (isRunning) await checkRevocations(this.pilot);
    await this.salvage();
    expect(await this.start(), 'the salvaged node runs').to.equal(true);
  }

  /** Status and backups must fail and name the salvage, before the operator runs it. */
  private async salvage(): Promise<void> {
    const { pilot, folder } = this;
    this.checkKinds();
    const archive = join(pilot.backups, 'refused.backup');
    for (const { code, output } of [
      await cli('node', 'status', folder),
      await pilot.run('backup', folder, archive),
    ]) {
      expect(code, output).not.to.equal(0);
      expect(output).to.contain('node salvage');
    }
    expect(existsSync(archive), 'a backup was written').to.equal(false);
    await pilot.victim.stop();
    this.reported += (await cli('node', 'salvage', folder, '--yes')).output;
  }

  /** Resolves to true once the victim has booted, or to false if it refuses to start. */
  private async start(): Promise<boolean> {
    const { victim } = this.pilot;
    const child = victim.start().process!;
    const hasBooted = async () =>
      ['ready', 'recovering', 'isolated'].includes((await reportOf(victim)).readiness?.phase ?? '');
    await eventually('the start', () => child.exitCode !== null || hasBooted(), WAIT_MS);
    return child.exitCode === null;
  }

  private checkKinds(): void {
    const findUnknown = (folder: string, kinds: readonly FileKind[]) =>
      listFiles(folder).filter((name) => !kinds.some(({ path }) => path.test(name.replace(DRAFT, ''))));
    const unknown = this.pilot.nodes.flatMap(({ folder }) => findUnknown(folder, NODE_FILES));
    unknown.push(...findUnknown(this.pilot.backups, BACKUP_FILES));
    if (unknown.length > 0) throw new Error(`table.ts has no kind for these files: ${unknown.join(', ')}`);
  }
}

/** Damages every file of a kind, but spares the older archive. Returns a function that puts the files back. */
function damageAll(folder: string, { path, aim }: FileKind, fault: Fault): () => void {
  const list = () => listFiles(folder).filter((name) => path.test(name) && name !== 'older.backup');
  const names = list();
  const snapshot = fault === 'late mount' ? new Snapshot(folder) : null;
  expect(names, `the files that match ${path}`).not.to.have.length(0);
  for (const name of names) damage(join(folder, name), fault, aim?.(readFileSync(join(folder, name))));
  return () => {
    // A mount hides the files that the node has written in their place.
    for (const name of list()) rmSync(join(folder, name));
    for (const name of names) snapshot!.putBack(name);
  };
}
