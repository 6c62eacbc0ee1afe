import { expect } from 'chai';
import { manifestVersionShape } from '../../../core/schema/manifest.ts';
import { recordOf } from '../../../core/schema/disk-records.ts';
import { Interner } from '../../../sim/base/interner.ts';
import { RecordInventory } from '../../../sim/devices/record-inventory.ts';

const record = (epoch: number) => recordOf({ node: { epoch, manifestVersion: 1 } });

describe('interned values', () => {
  const interner = (): Interner => new Interner((peer) => peer);

  it('are shared only if they are equal', () => {
    const values = interner();
    const first = values.once(manifestVersionShape, { epoch: 1, version: 2 });
    expect(values.once(manifestVersionShape, { epoch: 1, version: 2 })).to.equal(first);
    expect(values.once(manifestVersionShape, { epoch: 2, version: 1 })).to.deep.equal({
      epoch: 2,
      version: 1,
    });
  });

  it('stay correct after cache eviction', () => {
    const values = interner();
    for (let epoch = 0; epoch < 20_000; epoch++) {
      const value = values.once(manifestVersionShape, { epoch: epoch % 7_000, version: 1 });
      expect(value.epoch).to.equal(epoch % 7_000);
    }
  });

  it('are shared between disks until one disk overwrites its record', () => {
    const values = interner();
    const left = new RecordInventory();
    const right = new RecordInventory();
    for (const inventory of [left, right]) {
      inventory.set('node', record(1));
      inventory.share(values);
    }
    expect(right.get('node')).to.equal(left.get('node'));
    right.set('node', record(2));
    expect([left.get('node')!.node!.epoch, right.get('node')!.node!.epoch]).to.deep.equal([1, 2]);
  });
});

describe('an inventory of records', () => {
  it('behaves like a Map with few and with many keys', () => {
    const inventory = new RecordInventory();
    const map = new Map<string, ReturnType<typeof record>>();
    let word = 1;
    for (let step = 0; step < 2_000; step++) {
      word = (word * 1_103_515_245 + 12_345) & 0x7fffffff;
      const key = `key ${word % (step < 1_000 ? 4 : 40)}`;
      if (word % 5 < 2) {
        inventory.delete(key);
        map.delete(key);
      } else {
        inventory.set(key, record(step));
        map.set(key, record(step));
      }
      if (step === 1_500) {
        inventory.clear();
        map.clear();
      }
      expect(inventory.size).to.equal(map.size);
      expect(inventory.get(key)).to.deep.equal(map.get(key));
      expect(inventory.keys().sort()).to.deep.equal([...map.keys()].sort());
    }
  });
});
