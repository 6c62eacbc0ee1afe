import { hexWord } from '../../core/kernel/digest.ts';
import type { Envelope } from '../../core/kernel/envelope.ts';
import {
  AGREED,
  KEYED,
  KEYS_DESTROYED,
  KEYS_LISTED,
  KEYS_VERIFIED,
  MAX_KEYS_PAGE,
  OPENED,
  SEALED,
  WRAPPED,
  type DestroyKeys,
  type Keyed,
  type KeysListed,
  type ListKeys,
  type NewKey,
  type Open,
  type Seal,
  type TakeKey,
  type Wrap,
} from '../../core/schema/kinds.ts';
import { SIGNED, type Sign } from '../../core/schema/kinds.ts';
import type { VerifyKeys } from '../../core/schema/pod-chunks.ts';
import { activeFaults } from '../base/active-faults.ts';
import type { Machine } from '../world/machine.ts';
import { drawKeyed } from '../engine/seeds.ts';
import type { World } from '../world/world.ts';
import type { DeviceAnswer } from './device-answer.ts';
import { delayOf, hitsCrashPoint, SYNC_US } from './disk.ts';

/** Assumed costs: signing and key agreement in software, and AES-256-GCM at 1 GB/s plus a call overhead. */
const SIGN_US = 60;
const AGREE_US = 60;
const CIPHER_US = 10;
const CIPHER_BYTES_PER_US = 1_000;

export function sign(world: World, machine: Machine, { hash }: Sign): DeviceAnswer {
  const signature = world.identities.mint(machine.peer, hash);
  return { kind: SIGNED, body: { signature }, delayUs: SIGN_US };
}

/** Returns the machine's key-agreement public key, which changes at every boot. */
function agreementOf({ key, startCount }: Machine): string {
  return `agreement-${hexWord(key)}-${startCount}`;
}

export function agree(machine: Machine): DeviceAnswer {
  return { kind: AGREED, body: { agreement: agreementOf(machine) }, delayUs: AGREE_US };
}

/** Returns a globally unique name for the output of a request. */
function nameOf({ key, startCount }: Machine, n: number): string {
  return `${hexWord(key)}-${startCount}-${n}`;
}

/** Starts creating a key. The key exists only after `completeKeys` has synced its file. */
export function newKey(machine: Machine, n: number, { pod }: NewKey): DeviceAnswer {
  const { key, startCount } = machine;
  const keyId = 1 + (drawKeyed(key, startCount, n, 1) % 2 ** 20) * 2 ** 32 + drawKeyed(key, startCount, n, 2);
  return keyed(machine, pod, keyId);
}

export function takeKey(world: World, machine: Machine, { pod, keyId, wrapped }: TakeKey): DeviceAnswer {
  return keyed(
    machine,
    pod,
    world.sealedContents.fits(wrapped, pod, keyId, agreementOf(machine)) ? keyId : 0,
  );
}

function keyed(machine: Machine, pod: string, keyId: number): DeviceAnswer {
  const full = activeFaults(machine, 'fullDisk');
  for (const fault of full) fault.affected++;
  const body: Keyed = { pod, keyId: full.length > 0 ? 0 : keyId };
  return { kind: KEYED, body, delayUs: delayOf(machine, AGREE_US + SYNC_US) };
}

export function listKeys({ disk }: Machine, { after }: ListKeys): DeviceAnswer {
  const names = [...disk.keys.keys()].filter((name) => name > after).sort((left, right) => left - right);
  const page = names.slice(0, MAX_KEYS_PAGE);
  const keys = page.map((keyId) => ({ pod: disk.keys.get(keyId)!, keyId }));
  const body: KeysListed = { keys, next: names.length > page.length ? page[page.length - 1] : 0 };
  return { kind: KEYS_LISTED, body, delayUs: AGREE_US };
}

export function destroyKeys(machine: Machine, { pod }: DestroyKeys): DeviceAnswer {
  return { kind: KEYS_DESTROYED, body: { pod, isDone: true }, delayUs: delayOf(machine, SYNC_US) };
}

/** Erases the damaged keys, and reports those that the disk then lacks. */
export function verifyKeys(machine: Machine, { pod, keys }: VerifyKeys): DeviceAnswer {
  const { disk } = machine;
  for (const keyId of keys) if (disk.damaged.delete(keyId)) disk.keys.delete(keyId);
  const lost = keys.filter((keyId) => disk.keys.get(keyId) !== pod);
  return { kind: KEYS_VERIFIED, body: { pod, keys: lost }, delayUs: delayOf(machine, AGREE_US) };
}

export function wrap(world: World, machine: Machine, n: number, asked: Wrap): DeviceAnswer {
  const isHeld = machine.disk.keys.get(asked.keyId) === asked.pod && !machine.disk.isDamaged(asked.keyId);
  const wrapped =
    isHeld && asked.agreement !== '' ? world.sealedContents.wrap(asked, nameOf(machine, n)) : null;
  return { kind: WRAPPED, body: { wrapped }, delayUs: 2 * AGREE_US };
}

export function seal(world: World, machine: Machine, n: number, asked: Seal): DeviceAnswer {
  const content = world.sealedContents.seal(asked, agreementOf(machine), nameOf(machine, n));
  return { kind: SEALED, body: { content }, delayUs: cipherUs(asked) };
}

export function open(world: World, machine: Machine, asked: Open): DeviceAnswer {
  const content = world.sealedContents.open(asked, agreementOf(machine));
  return { kind: OPENED, body: { content }, delayUs: cipherUs(asked) };
}

function cipherUs({ content }: Seal): number {
  return AGREE_US + CIPHER_US + Math.ceil(content.sizeBytes / CIPHER_BYTES_PER_US);
}

/** Syncs a key's creation or destruction just before the reply is delivered. Returns false if a fault crashes the node. */
export function completeKeys(world: World, machine: Machine, { kind, body }: Envelope): boolean {
  if (kind !== KEYED && kind !== KEYS_DESTROYED) return true;
  if (hitsCrashPoint(world, machine, 'before-sync')) return false;
  const { disk } = machine;
  const { pod } = body;
  const names =
    kind === KEYED
      ? [body.keyId].filter((keyId) => keyId !== 0)
      : [...disk.keys].filter(([, of]) => of === pod).map(([keyId]) => keyId);
  const lying = activeFaults(machine, 'lostWrite');
  for (const fault of lying) fault.affected++;
  for (const keyId of names) {
    if (lying.length > 0 && !disk.unflushedKeys.has(keyId))
      disk.unflushedKeys.set(keyId, disk.keys.get(keyId) ?? null);
    disk.damaged.delete(keyId);
    if (kind === KEYED) disk.keys.set(keyId, pod);
    else disk.keys.delete(keyId);
  }
  return !hitsCrashPoint(world, machine, 'before-ack');
}
