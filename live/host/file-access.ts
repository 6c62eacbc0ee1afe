/** Finds the files in a node's folder that the node may not use, such as those that a command left behind as root. */
import { existsSync, readdirSync, statSync, type Stats } from 'node:fs';
import { join } from 'node:path';

const READ = 4;
const WRITE = 2;
const SEARCH = 1;
/** The entries that a node changes in place, and those that it reads or replaces. Other files are the owner's business. */
const CHANGED =
  /^(records\.(log|length)|usage\.(mdb|mdb-lock|commits)|spare|heard-requests|contents|keys|loaded|dashboard)$/;
const NEEDED =
  /^(node\.yaml|lock|records\.log\.here|(key|users-key|users-cert)\.pem|(cluster|documents|boot-count|model-pins|loss)\.json)$/;

export interface User {
  readonly uid: number;
  readonly groups: readonly number[];
}

export interface DeniedFiles {
  /** The user who runs the node. */
  readonly uid: number;
  readonly paths: readonly string[];
}

/** Returns null if the user may use every file. */
export function findDeniedFiles(folder: string, user = userOf(folder)): DeniedFiles | null {
  if (user === null || user.uid === 0) return null;
  const paths: string[] = [];
  const visit = (path: string, needs: number, depth: number): void => {
    const stats = statSync(path, { throwIfNoEntry: false });
    if (stats === undefined) return;
    if (!allows(stats, user, stats.isDirectory() ? needs | SEARCH : needs)) paths.push(path);
    else if (stats.isDirectory() && depth < 2)
      for (const name of readdirSync(path).sort()) {
        if (depth > 0 || NEEDED.test(name)) visit(join(path, name), READ, depth + 1);
        else if (CHANGED.test(name)) visit(join(path, name), READ | WRITE, depth + 1);
      }
  };
  visit(folder, READ | WRITE, 0);
  return paths.length === 0 ? null : { uid: user.uid, paths };
}

/** Root may use any file, so it checks on behalf of the folder's owner. Windows has no user ids. */
function userOf(folder: string): User | null {
  const uid = process.geteuid?.();
  if (uid === undefined || !existsSync(folder)) return null;
  if (uid !== 0) return { uid, groups: process.getgroups!() };
  const owner = statSync(folder);
  return { uid: owner.uid, groups: [owner.gid] };
}

function allows({ uid, gid, mode }: Stats, user: User, needs: number): boolean {
  const shift = uid === user.uid ? 6 : user.groups.includes(gid) ? 3 : 0;
  return ((mode >> shift) & needs) === needs;
}

export function describeDeniedFiles(
  folder: string,
  { uid, paths }: DeniedFiles,
): { message: string; remedy: string } {
  const named = paths.slice(0, 3).join(', ') + (paths.length > 3 ? ` and ${paths.length - 3} more` : '');
  return {
    message: `User ${uid} has no permission to use ${named}. A command may have been run as root.`,
    remedy: `If root runs the node, use sudo. If that user runs the node, run as root: chown -R ${uid} ${folder} && chmod -R u+rwX ${folder}`,
  };
}
