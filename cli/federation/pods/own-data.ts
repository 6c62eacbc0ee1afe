/** `watershed takeout`. */
import { existsSync, mkdirSync, readdirSync } from 'node:fs';
import { join, relative, sep } from 'node:path';
import { openRegularFile } from '../../../live/base/file-source.ts';
import { fieldsOf } from '../../../live/base/json-shape.ts';
import { AccountClient } from '../../../live/client/account-client.ts';
import { hasSameContents } from '../../../live/client/file-batch.ts';
import type { PodAgents } from '../../../live/client/pod-agents.ts';
import { temporaryGap } from '../../../live/client/pod-library.ts';
import type { PodOwner } from '../../../live/client/pod-owner.ts';
import type { TakeoutTarget } from '../../../live/portability/takeout-pods.ts';
import { REPORT_FILE, Takeout } from '../../../live/portability/takeout.ts';
import { gatewaysAt } from '../../connection/owner.ts';
import { readJsonInput } from '../../terminal/files.ts';
import { escapeControls, printLine, printNote } from '../../terminal/lines.ts';
import { UsageError } from '../../terminal/usage.ts';
import { reportGaps, withBatchProgress } from './batches.ts';
import { diskAt } from './local-disk.ts';
import { TargetFolder } from './local-folders.ts';
import { SeenFiles } from './seen-files.ts';
import { saveStream } from './transfers.ts';
import { counted } from '../../../formats/quantity-text.ts';

export interface OwnDataOptions {
  readonly federation?: string;
  readonly owner: string;
  readonly json?: boolean;
}

export async function takeOut(
  owner: PodOwner,
  agents: PodAgents,
  folder: string,
  options: OwnDataOptions,
): Promise<number> {
  checkFolder(folder, owner.id);
  const client = new AccountClient(owner.identity, gatewaysAt(options.federation));
  // Fail once, and before creating the folder, if no gateway accepts this key.
  await client.read('/v1/pod-hosts');
  const source = { client, owner, folder: options.owner, readAgent: (agent: string) => agents.look(agent) };
  const seen = new SeenFiles(options.owner, await owner.cluster());
  const { report, gaps } = await withBatchProgress(async (progress) => {
    const takeout = new Takeout(source, openTarget(folder, seen), progress);
    await takeout.saveReport([temporaryGap('takeout', 'it is still running, or was interrupted')]);
    return { report: await takeout.saveAll(), gaps: takeout.gaps };
  });
  if (report.emptyPods > 0)
    printNote(`no contents are stored for ${counted(report.emptyPods, 'pod')}; see pods.json`);
  for (const path of report.leftOver) console.error(`left over: ${escapeControls(path)}`);
  if (report.leftOver.length > 0)
    printNote(
      `the folder also has ${counted(report.leftOver.length, 'file')} that this takeout does not include, probably deleted or renamed since an earlier attempt. Nothing was removed.`,
    );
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

function openTarget(folder: string, seen: SeenFiles): TakeoutTarget {
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  const target = new TargetFolder(folder);
  return {
    disk: diskAt(folder),
    async save(path, pieces, modifiedMs) {
      await saveStream(target.prepare(path).local, pieces, { force: true, mode: 0o600, modifiedMs });
    },
    onSaved: (path, storedPath, { sha256 }) => seen.set(target.prepare(path).local, storedPath, sha256),
    list(part) {
      if (!existsSync(join(folder, part))) return [];
      return readdirSync(join(folder, part), { recursive: true, withFileTypes: true })
        .filter((entry) => entry.isFile())
        .map(({ parentPath, name }) => relative(folder, join(parentPath, name)).replaceAll(sep, '/'));
    },
    async has(path, file) {
      const { local, exists } = target.prepare(path);
      if (!exists) return false;
      const source = await openRegularFile(local);
      return hasSameContents(source, file).finally(() => source.close());
    },
  };
}
