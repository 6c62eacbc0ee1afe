/** `watershed takeout` and `watershed pod delete-all`. */
import { existsSync, mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { openRegularFile } from '../../../live/base/file-source.ts';
import { fieldsOf } from '../../../live/base/json-shape.ts';
import { AccountClient } from '../../../live/client/account-client.ts';
import { hasSameContents, isTemporary } from '../../../live/client/file-batch.ts';
import type { PodAgents } from '../../../live/client/pod-agents.ts';
import { deleteLibrary, listLibrary, temporaryGap, type Gap } from '../../../live/client/pod-library.ts';
import { GatewayRefused, type PodOwner } from '../../../live/client/pod-owner.ts';
import type { PodRecords } from '../../../live/client/pod-records.ts';
import type { TakeoutTarget } from '../../../live/portability/takeout-pods.ts';
import { gapsToJson, REPORT_FILE, Takeout } from '../../../live/portability/takeout.ts';
import { gatewaysAt } from '../../connection/owner.ts';
import { confirm } from '../../terminal/confirm.ts';
import { describeFileFault, readJsonInput } from '../../terminal/files.ts';
import { counted, escapeControls, printError, printLine, printNote } from '../../terminal/lines.ts';
import { EXIT_TEMPORARY_FAILURE, UsageError } from '../../terminal/usage.ts';
import { withBatchProgress } from './batches.ts';
import { BACKUP_LIMIT } from './deletion.ts';
import { diskAt } from './local-disk.ts';
import { TargetFolder } from './local-folders.ts';
import { saveStream } from './transfers.ts';

export interface OwnDataOptions {
  readonly at?: string;
  readonly owner: string;
  readonly json?: boolean;
  readonly yes?: boolean;
}

const INCOMPLETE = 1;
const MAX_PRINTED_GAPS = 20;

export async function takeOut(
  owner: PodOwner,
  agents: PodAgents,
  folder: string,
  options: OwnDataOptions,
): Promise<number> {
  checkFolder(folder, owner.id);
  const client = new AccountClient(owner.identity, gatewaysAt(options.at));
  // Fail once, and before creating the folder, if no gateway accepts this key.
  await client.read('/v1/pod-hosts');
  const source = { client, owner, folder: options.owner, readAgent: (agent: string) => agents.look(agent) };
  const { report, gaps } = await withBatchProgress(async (progress) => {
    const takeout = new Takeout(source, openTarget(folder), progress);
    await takeout.saveReport([temporaryGap('takeout', 'it is still running, or was interrupted')]);
    return { report: await takeout.saveAll(), gaps: takeout.gaps };
  });
  if (report.emptyPods > 0)
    printNote(`no contents are stored for ${counted(report.emptyPods, 'pod')}; see pods.json`);
  const code = reportGaps(gaps);
  if (options.json) console.log(JSON.stringify(report, null, 2));
  else {
    printLine(
      `${folder}: ${report.isComplete ? 'complete' : 'INCOMPLETE'}, with ${counted(report.files, 'file')}`,
    );
    printLine('README.txt lists the contents. The copy is not encrypted, so store it safely.');
  }
  return code;
}

/** A finished takeout is never overwritten, because it may be the only record of pods that were deleted since. */
function checkFolder(folder: string, account: string): void {
  if (!existsSync(folder) || readdirSync(folder).length === 0) return;
  const path = join(folder, REPORT_FILE);
  const earlier = existsSync(path) ? fieldsOf(readJsonInput(path), path) : {};
  if (earlier['account'] !== account) throw new UsageError(`${folder} is not empty; name a new folder`);
  if (earlier['isComplete'] === true)
    throw new UsageError(`${folder} already has a complete takeout; name a new folder`);
}

function openTarget(folder: string): TakeoutTarget {
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  const target = new TargetFolder(folder);
  return {
    disk: diskAt(folder),
    async save(path, pieces, modifiedMs) {
      await saveStream(target.prepare(path).local, pieces, { force: true, mode: 0o600, modifiedMs });
    },
    async has(path, file) {
      const { local, exists } = target.prepare(path);
      if (!exists) return false;
      const source = await openRegularFile(local);
      return hasSameContents(source, file).finally(() => source.close());
    },
  };
}

export async function deleteAllPods(
  owner: PodOwner,
  records: PodRecords,
  { yes, json }: OwnDataOptions,
): Promise<number> {
  const listed = await listLibrary(owner, records);
  records.heed(listed.pods);
  // Report each pod under the name that other commands accept.
  const names = new Map(records.pods.map(({ number, name }) => [number, name]));
  const library = {
    ...listed,
    pods: listed.pods.map((pod) => ({ ...pod, path: names.get(pod.number) ?? pod.path })),
  };
  const count = library.pods.filter(({ policy }) => policy !== null).length;
  if (count > 0 && yes !== true) {
    printError(`This permanently deletes ${counted(count, 'pod')} of ${owner.id.slice(0, 8)}.`);
    printError('To save a copy first, run: watershed takeout DIR');
    if (!process.stdin.isTTY) throw new UsageError('Nothing was deleted. To confirm, add --yes.');
    if (!(await confirm({ canAsk: true }))) {
      printError('Nothing was deleted.');
      return INCOMPLETE;
    }
  }
  const { deleted, certificates, gaps } = await withBatchProgress((progress) =>
    deleteLibrary(owner, records, library, progress),
  );
  const code = reportGaps(gaps);
  if (gaps.some(({ error }) => error instanceof GatewayRefused && error.reason?.code === 'legal-hold'))
    printError('To lift a legal hold, run: watershed pod policy NAME --no-hold');
  const isComplete = gaps.length === 0;
  if (json)
    console.log(JSON.stringify({ isComplete, deleted, missing: gapsToJson(gaps), certificates }, null, 2));
  else
    printLine(
      `${counted(deleted, 'pod')} deleted; ${isComplete ? 'none is left' : 'the deletion is INCOMPLETE'}`,
    );
  if (certificates.length > 0) printNote(BACKUP_LIMIT);
  return code;
}

/** Prints the first gaps, and returns the exit code. */
function reportGaps(gaps: readonly Gap[]): number {
  for (const { path, error } of gaps.slice(0, MAX_PRINTED_GAPS))
    printError(escapeControls(`${path}: ${describeFileFault(error) ?? error.message}`));
  if (gaps.length > MAX_PRINTED_GAPS)
    printError(`and ${gaps.length - MAX_PRINTED_GAPS} more; --json lists all`);
  if (!gaps.some(({ error }) => isTemporary(error))) return gaps.length === 0 ? 0 : INCOMPLETE;
  printError('To continue, repeat the command later.');
  return EXIT_TEMPORARY_FAILURE;
}
