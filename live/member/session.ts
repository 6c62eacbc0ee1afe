/** A signed-in member: the clients that act with the member's key, and the data that this browser stores. */
import type { Peer } from '../../core/kernel/peers.ts';
import { LiveIds, type Identity } from '../base/identity.ts';
import { AccountClient } from '../client/account-client.ts';
import { openPodOwner } from '../client/pod-keeper.ts';
import type { PodOwner } from '../client/pod-owner.ts';
import { PodRecords } from '../client/pod-records.ts';
import { Receipts } from '../client/receipts.ts';
import { FileStore } from './file-store.ts';

/** The owner's folder, which is a prefix of items in `localStorage`. */
export const FOLDER = 'member';
/** This item is `joined` once the account is open, and `saved` once the member has a recovery file. */
export const STAGE = `${FOLDER}/stage`;
export const DAY_US = 86_400_000_000;
/** Browsers give a site about 5 MB, so older receipts are dropped. The cluster still has them. */
const RECEIPT_MONTHS = 3;

/** Remembers valid signatures, because checking one takes milliseconds in a browser. */
class CachingIds extends LiveIds {
  private readonly valid = new Set<string>();

  override verify(signer: Peer, hash: string, signature: string): boolean {
    const key = `${signer} ${hash} ${signature}`;
    if (!this.valid.has(key) && super.verify(signer, hash, signature)) this.valid.add(key);
    return this.valid.has(key);
  }
}

export class Session {
  readonly ids: LiveIds = new CachingIds([]);
  readonly identity: Identity;
  readonly client: AccountClient;
  readonly owner: PodOwner;
  /** What a resubmission after a restore has left out. */
  readonly notices: string[] = [];
  readonly files: FileStore = new FileStore(this);

  constructor(identity: Identity) {
    this.identity = identity;
    this.client = new AccountClient(identity, [location.origin]);
    this.owner = openPodOwner(identity, [location.origin], FOLDER, (text) => this.notices.push(text));
  }

  /** The list is read afresh, because another tab may have changed it. */
  get records(): PodRecords {
    return new PodRecords(FOLDER, this.owner);
  }

  receiptsOf(genesis: string, month: number): Receipts {
    return new Receipts(`${FOLDER}/${month}`, genesis, this.ids);
  }
}

export function dropOldReceipts(month: number): void {
  eraseFiles((name) => Number(name) <= month - RECEIPT_MONTHS);
}

/** Erases the chosen files and subfolders of the owner's folder, by default all. */
export function eraseFiles(isChosen = (_name: string): boolean => true): void {
  for (const path of Object.keys(localStorage)) {
    const [folder, name] = path.split('/');
    if (folder === FOLDER && isChosen(name)) localStorage.removeItem(path);
  }
}
