/** The recovery file of the member page: an account's private key, and the names of its pods, which no node knows. */
import { createPrivateKey } from 'node:crypto';
import { join } from 'node:path';
import { list, record, text } from '../../core/kernel/shape.ts';
import { findPodPolicyError } from '../../core/schema/pod-documents.ts';
import { podPolicyShape, type PodPolicy } from '../../core/schema/pod-terms.ts';
import { decodeText } from '../../formats/text-encoding.ts';
import { makeFolderDurably, writeOnceDurably } from '../base/durable-file.ts';
import { identityOf, KEY_FILE, KeyError, readIdentity, type Identity } from '../base/identity.ts';
import { fieldsOf } from '../base/json-shape.ts';
import { PodOwner } from './pod-owner.ts';
import { MAX_PODS, PodRecords } from './pod-records.ts';

const FORMAT = 'watershed recovery file';
const WARNING = 'Keep this file private. Anyone who has it can use your account.';
const podsShape = list(record({ name: text(256), policy: podPolicyShape }), MAX_PODS);

export interface Recovery {
  readonly identity: Identity;
  /** The origin of the page that saved the file. */
  readonly gateway: string;
  /** The client whose peer numbers `pods` uses. */
  readonly owner: PodOwner;
  readonly pods: readonly { readonly name: string; readonly policy: PodPolicy }[];
}

export function formatRecoveryFile(folder: string, gateway: string): string {
  const owner = new PodOwner(readIdentity(folder), []);
  const living = new PodRecords(folder, owner).pods.filter(({ goneWallUs }) => goneWallUs === 0);
  const fields = { format: FORMAT, version: 1, warning: WARNING, gateway, account: owner.id };
  const pods = owner.toJson(podsShape, living);
  return `${JSON.stringify({ ...fields, key: pemOf(owner.identity), pods }, null, 1)}\n`;
}

/** Throws KeyError. Its message never quotes the file, which holds a secret. */
export function readRecoveryFile(bytes: Uint8Array, name: string): Recovery {
  let error =
    'is not a complete recovery file; choose the watershed-recovery file that the member page saved';
  try {
    const decoded = decodeText(bytes);
    const fields = fieldsOf('text' in decoded && JSON.parse(decoded.text), name);
    if (fields['format'] === FORMAT) {
      const isNewer = Number(fields['version']) > 1;
      error = isNewer ? 'needs a newer version of Watershed' : 'is damaged; use another copy';
      const recovery = fields['version'] === 1 ? readFields(fields) : null;
      if (recovery !== null) return recovery;
    }
  } catch {
    // `error` describes the step that failed.
  }
  throw new KeyError(`${name} ${error}`);
}

/** Returns null if the fields contradict each other. Nearly any change to a key gives another valid key. */
function readFields({ key, account, gateway, pods: json }: Record<string, unknown>): Recovery | null {
  const identity = identityOf(createPrivateKey(String(key)));
  const owner = new PodOwner(identity, []);
  const pods = owner.fromJson(podsShape, json, 'pods') as Recovery['pods'];
  const areOwn = pods.every(
    ({ name, policy }) =>
      /^\P{Cc}+$/u.test(name) &&
      policy.terms.owner === owner.peer &&
      findPodPolicyError(owner.ids, policy) === null,
  );
  const isValid = areOwn && identity.id === account && identity.privateKey.asymmetricKeyType === 'ed25519';
  return isValid ? { identity, owner, pods, gateway: new URL(String(gateway)).origin } : null;
}

/** Stores the key and the pod names in an owner's folder. Throws KeyError if the folder has another key. */
export function restoreAccount(folder: string, { identity, owner, pods }: Recovery): void {
  makeFolderDurably(folder, 0o700);
  writeOnceDurably(join(folder, KEY_FILE), pemOf(identity), 0o600);
  if (readIdentity(folder).id !== identity.id)
    throw new KeyError(`${folder} already holds another key; name a new folder with --owner`);
  const records = new PodRecords(folder, owner);
  for (const { name, policy } of pods) {
    const { number } = policy.terms;
    const known = records.pods.find((pod) => pod.number === number);
    const unused = records.living(name) === undefined ? name : `pod-${number}`;
    if (known === undefined) records.add(unused, policy);
    else if (known.name === `pod-${number}`) records.update(number, { name: unused });
  }
}

function pemOf({ privateKey }: Identity): string {
  return String(privateKey.export({ type: 'pkcs8', format: 'pem' }));
}
