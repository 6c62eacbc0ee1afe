import { assert } from '../../core/kernel/assert.ts';
import { ACCELERATOR, DISK, KEYS, NETWORK } from '../../core/kernel/peers.ts';
import type { Envelope } from '../../core/kernel/envelope.ts';
import * as kinds from '../../core/schema/kinds.ts';
import { infer, loadModel, unloadModel } from './accelerator.ts';
import type { DeviceAnswer } from './device-answer.ts';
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
      return load(machine, envelope.body);
    case kinds.STORE:
      assert(envelope.to === DISK, 'STORE is asked of the disk');
      return store(machine, envelope);
    case kinds.VERIFY:
      assert(envelope.to === DISK, 'VERIFY is asked of the disk');
      return verify(machine, envelope.body);
    case kinds.VERIFY_RECORDS:
      assert(envelope.to === DISK, 'VERIFY_RECORDS is asked of the disk');
      return verifyRecords(machine);
    case kinds.SIGN:
      assert(envelope.to === KEYS, 'SIGN is asked of KEYS');
      return keys.sign(world, machine, envelope.body);
    case kinds.DIAL:
      assert(envelope.to === NETWORK, 'DIAL is asked of NETWORK');
      return dial(world, machine, envelope);
    case kinds.ROUTE:
      // The simulator routes by peer number, so it ignores routes.
      return null;
    case kinds.LOAD_MODEL:
      assert(envelope.to === ACCELERATOR, 'LOAD_MODEL is asked of the accelerator');
      return loadModel(machine, envelope.body);
    case kinds.UNLOAD_MODEL:
      assert(envelope.to === ACCELERATOR, 'UNLOAD_MODEL is asked of the accelerator');
      return unloadModel(envelope.body.id);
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
      return infer(world, machine, envelope.n, envelope.body);
  }
}

function answerOfKeys(
  world: World,
  machine: Machine,
  {
    kind,
    n,
    body,
  }: Envelope<
    | typeof kinds.AGREE
    | typeof kinds.NEW_KEY
    | typeof kinds.TAKE_KEY
    | typeof kinds.LIST_KEYS
    | typeof kinds.DESTROY_KEYS
    | typeof kinds.WRAP
    | typeof kinds.SEAL
    | typeof kinds.OPEN
    | typeof kinds.VERIFY_KEYS
  >,
): DeviceAnswer {
  switch (kind) {
    case kinds.AGREE:
      return keys.agree(machine);
    case kinds.NEW_KEY:
      return keys.newKey(machine, n, body);
    case kinds.TAKE_KEY:
      return keys.takeKey(world, machine, body);
    case kinds.LIST_KEYS:
      return keys.listKeys(machine, body);
    case kinds.DESTROY_KEYS:
      return keys.destroyKeys(machine, body);
    case kinds.VERIFY_KEYS:
      return keys.verifyKeys(machine, body);
    case kinds.WRAP:
      return keys.wrap(world, machine, n, body);
    case kinds.SEAL:
      return keys.seal(world, machine, n, body);
    default:
      return keys.open(world, machine, body);
  }
}
