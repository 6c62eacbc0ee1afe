/** Every kind of file in a node's folder and its backups, and what may be lost if it is damaged. */
import { metadataKey } from '../../../core/schema/pod-records.ts';
import { noteRestore } from '../../../live/host/restore-note.ts';
import type { Fault } from './faults.ts';

/** For each fault, matches the assets that may be lost, provided that the operator is told. The default is none. */
type Losses = Partial<Record<Fault, RegExp>>;

export interface FileKind {
  readonly name: string;
  /** Matches paths relative to the folder. A row damages every file that matches. */
  readonly path: RegExp;
  readonly mayLose?: Losses;
  /** Applies instead of `mayLose` if there are three hosts. */
  readonly mayLoseWithPeers?: Losses;
  /** Returns the offset to damage, if the middle of the file may be unused. */
  readonly aim?: (bytes: Buffer) => number;
  /** The file exists only after a bit of this other kind has flipped. */
  readonly after?: FileKind;
  /** Creates the file, if the pilot's history has not. */
  readonly create?: (folder: string) => void;
}

/** A late mount destroys nothing. */
function ifDestroyed(assets: RegExp): Losses {
  return { 'flipped bit': assets, 'zeroed sector': assets, truncation: assets, deletion: assets };
}

const ANYTHING = /./;
const PODS = ifDestroyed(/^pod|grant/);
/** Only the damaged node has the published model. */
const MODEL = ifDestroyed(/published/);
/** Damage by a test changes the file's ctime, so the node takes it for the operator's edit, and only reports it. */
const HUB_MODEL = ifDestroyed(/hub/);
/** A salvage voids grants and API keys. */
const ACCESS = /grant|API key/;
/** So does any restore of a sole host. */
const RESTORED: Losses = { ...ifDestroyed(ACCESS), 'late mount': ACCESS };
const ENCRYPTED = /pod [135]|grant|API key/;

const LOG: FileKind = {
  name: 'record log',
  path: /^records\.log$/,
  aim: findRevocation,
  mayLose: { ...ifDestroyed(ACCESS), 'zeroed sector': /grant|API key|payments/, deletion: ANYTHING },
  mayLoseWithPeers: { deletion: /published/ },
};
const USAGE: FileKind = {
  name: 'usage database',
  path: /^usage\.mdb$/,
  aim: findUsagePage,
  mayLose: ifDestroyed(/receipts|grant|API key/),
};

export const NODE_FILES: readonly FileKind[] = [
  LOG,
  USAGE,
  { name: 'pod chunks', path: /^contents\/[0-9a-f]{64}-[0-9a-f]{64}$/, mayLose: PODS },
  { name: 'pod keys', path: /^keys\/[0-9a-f]{64}-[0-9a-f]+$/, mayLose: PODS },
  { name: 'model blobs', path: /^contents\/[0-9a-f]{64}$/, mayLose: MODEL, mayLoseWithPeers: MODEL },
  { name: 'log marker', path: /^records\.log\.here$/ },
  { name: 'log length', path: /^records\.length$/ },
  { name: 'usage commits', path: /^usage\.commits$/ },
  { name: 'node key', path: /^key\.pem$/ },
  { name: 'default user key', path: /^user\/key\.pem$/ },
  // A changed value or a cut between lines would be the operator's edit, so the damage hits a comment.
  { name: 'settings', path: /^node\.yaml$/, aim: (text) => text.lastIndexOf('# ', text.length >> 1) + 3 },
  { name: 'documents', path: /^documents\.json$/ },
  { name: 'board', path: /^cluster\.json$/ },
  { name: 'boot count', path: /^boot-count\.json$/ },
  { name: 'TLS files', path: /^users-(cert|key)\.pem$/ },
  { name: 'spare copies', path: /^spare\// },
  { name: 'replay table', path: /^heard-requests$/ },
  { name: 'model pins', path: /^model-pins\.json$/, mayLose: HUB_MODEL, mayLoseWithPeers: HUB_MODEL },
  { name: 'model copies', path: /^(models|loaded)\// },
  { name: 'recordings', path: /^(journal-[\d.-]+\.jsonl$|dashboard\/)/ },
  { name: 'locks and reserve', path: /^(lock|usage\.mdb-lock|reserve)$/ },
  { name: 'restore note', path: /^restores\.txt$/, create: (folder) => noteRestore(folder, Date.now()) },
  { name: 'loss report', path: /^loss\.json$/, after: USAGE },
  { name: 'preserved database', path: /^usage\.mdb\.damaged$/, after: USAGE },
  { name: 'preserved log', path: /^records\.log\.damaged-\w+$/, after: LOG },
];

export const BACKUP_FILES: readonly FileKind[] = [
  {
    name: 'archive',
    path: /\.backup$/,
    mayLose: { ...RESTORED, truncation: /^pod|receipts|published|grant|API key/ },
    mayLoseWithPeers: { truncation: /published|grant|API key/ },
  },
  // The middle of a small key file is parity.
  {
    name: 'key file',
    path: /\.keys$/,
    mayLose: { ...RESTORED, truncation: ENCRYPTED, deletion: ENCRYPTED },
    mayLoseWithPeers: { truncation: ACCESS },
    aim: () => 300,
  },
];

/** Returns an offset in the last line about a pod's policy and consent, which is the pilot's withdrawal of a grant. */
function findRevocation(log: Buffer): number {
  const line = log
    .toString('latin1')
    .split('\n')
    .findLast((one) => Buffer.from(one.split(' ').at(-1)!, 'base64').includes(metadataKey('')))!;
  return log.lastIndexOf(line) + (line.length >> 1);
}

/** Returns the offset of a row in LMDB's current tree. It follows the newer meta page, and then each page's last entry. */
function findUsagePage(file: Buffer): number {
  const pageBytes = file.readUInt32LE(48);
  const meta = file.readBigUInt64LE(152) > file.readBigUInt64LE(pageBytes + 152) ? 0 : pageBytes;
  for (let page = file.readUInt32LE(meta + 136) * pageBytes; ;) {
    const entry = page + 24 + file.readUInt16LE(page + 22 + file.readUInt16LE(page + 20));
    const isBranch = (file[page + 18] & 1) === 1;
    if (!isBranch) return entry + 12;
    page = file.readUInt32LE(entry) * pageBytes;
  }
}
