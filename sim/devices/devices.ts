import { assert } from '../../core/kernel/assert.ts';
import { ACCELERATOR, DISK, KEYS, NETWORK } from '../../core/kernel/peers.ts';
import type { Envelope } from '../../core/kernel/envelope.ts';
import * as kinds from '../../core/schema/kinds.ts';
import type { LoadModel } from '../../core/schema/model-bodies.ts';
import { infer, loadModel, unloadModel } from './accelerator.ts';
import type { DeviceAnswer } from './device-answer.ts';
import type { Verify, VerifyKeys } from '../../core/schema/pod-chunks.ts';
import { load, store, verify, verifyRecords } from './disk.ts';
import * as keys from './keys.ts';
import { dial } from './network-device.ts';
import type { Machine } from '../world/machine.ts';
import type { World } from '../world/world.ts';

/** Dispatches a request to a node's simulated disk, accelerator, key store or network device. Returns null if it has no reply. */
export function answerOf(world: World, machine: Machine, envelope: Envelope): DeviceAnswer | null {
  switch (envelope.kind) {
    case kinds.LOAD:
      assert(envelope.to === DISK, 'LOAD is asked of the disk');
      return load(machine, envelope.body as kinds.Load);
    case kinds.STORE:
      assert(envelope.to === DISK, 'STORE is asked of the disk');
      return store(machine, envelope);
    case kinds.VERIFY:
      assert(envelope.to === DISK, 'VERIFY is asked of the disk');
      return verify(machine, envelope.body as Verify);
    case kinds.VERIFY_RECORDS:
      assert(envelope.to === DISK, 'VERIFY_RECORDS is asked of the disk');
      return verifyRecords(machine);
    case kinds.SIGN:
      assert(envelope.to === KEYS, 'SIGN is asked of KEYS');
      return keys.sign(world, machine, envelope.body as kinds.Sign);
    case kinds.DIAL:
      assert(envelope.to === NETWORK, 'DIAL is asked of NETWORK');
      return dial(world, machine, envelope);
    case kinds.ROUTE:
      // The simulator routes by peer number, so it ignores routes.
      return null;
    case kinds.LOAD_MODEL:
      assert(envelope.to === ACCELERATOR, 'LOAD_MODEL is asked of the accelerator');
      return loadModel(machine, envelope.body as LoadModel);
    case kinds.UNLOAD_MODEL:
      assert(envelope.to === ACCELERATOR, 'UNLOAD_MODEL is asked of the accelerator');
      return unloadModel((envelope.body as { id: string }).id);
    case kinds.AGREE:
    case kinds.NEW_KEY:
    case kinds.TAKE_KEY:
    case kinds.LIST_KEYS:
    case kinds.DESTROY_KEYS:
    case kinds.VERIFY_KEYS:
    case kinds.WRAP:
    case kinds.SEAL:
    case kinds.OPEN:
      assert(envelope.to === KEYS, 'keys are asked of KEYS');
      return answerOfKeys(world, machine, envelope);
    default:
      assert(
        envelope.kind === kinds.INFER && envelope.to === ACCELERATOR,
        'a device is asked what it can do',
      );
      return infer(world, machine, envelope.n, envelope.body as kinds.Infer);
  }
}

function answerOfKeys(world: World, machine: Machine, { kind, n, body }: Envelope): DeviceAnswer {
  switch (kind) {
    case kinds.AGREE:
      return keys.agree(machine);
    case kinds.NEW_KEY:
      return keys.newKey(machine, n, body as kinds.NewKey);
    case kinds.TAKE_KEY:
      return keys.takeKey(world, machine, body as kinds.TakeKey);
    case kinds.LIST_KEYS:
      return keys.listKeys(machine, body as kinds.ListKeys);
    case kinds.DESTROY_KEYS:
      return keys.destroyKeys(machine, body as kinds.DestroyKeys);
    case kinds.VERIFY_KEYS:
      return keys.verifyKeys(machine, body as VerifyKeys);
    case kinds.WRAP:
      return keys.wrap(world, machine, n, body as kinds.Wrap);
    case kinds.SEAL:
      return keys.seal(world, machine, n, body as kinds.Seal);
    default:
      return keys.open(world, machine, body as kinds.Open);
  }
}
