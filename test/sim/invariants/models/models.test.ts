import { expect } from 'chai';
import { ACCELERATOR } from '../../../../core/kernel/peers.ts';
import {
  BEAT,
  CHUNK,
  CHUNK_WANTED,
  HOLDER,
  INFER,
  LOAD_MODEL,
  MODEL,
  MODEL_NEWS,
  MODEL_STATE,
  STORE,
} from '../../../../core/schema/kinds.ts';
import { refOfChunk } from '../../../../core/models/local-copies.ts';
import { modelNewsOf } from '../../../support/publisher.ts';
import { wipeDisk } from '../../../../sim/devices/disk.ts';
import { ContentReferencesCheck } from '../../../../sim/invariants/runtime/content-references.ts';
import type { Invariant } from '../../../../sim/invariants/support/invariant.ts';
import { ModelResidencyCheck } from '../../../../sim/invariants/models/model-residency.ts';
import { LastCopyCheck } from '../../../../sim/invariants/models/last-copy.ts';
import { ModelIntegrityCheck } from '../../../../sim/invariants/models/integrity.ts';
import { ModelRevocationCheck } from '../../../../sim/invariants/models/revocation.ts';
import { Lineage } from '../../../../sim/checks/lineage.ts';
import type { World } from '../../../../sim/world/world.ts';
import type { TestEnvelope } from '../../../support/test-envelope.ts';
import { FIRST, sent, SECOND, createModelWorld } from './model-stage.ts';
import { divergentCatalogs } from '../../../../sim/checks/unmet-catalogs.ts';

const reported = ({ breaches }: Invariant): string[] => breaches.map(({ what }) => what);

function loadOf(world: World, version: number, from = FIRST): TestEnvelope {
  const { id, entry, pages } = world.library!.versionOf('m', version);
  const chunks = pages.flatMap(({ hashes }) =>
    hashes.map((hash, place) => refOfChunk(entry, 0, place, hash)),
  );
  return sent({
    kind: LOAD_MODEL,
    from,
    to: ACCELERATOR,
    body: { id, model: 'm', memoryBytes: 14e9, chunks },
  });
}

function inferOf(world: World, version: number, from = FIRST): TestEnvelope {
  const { id } = world.library!.versionOf('m', version);
  return sent({ kind: INFER, from, to: ACCELERATOR, body: { model: 'm', version: id } });
}

describe('models-whole', () => {
  it('accepts a version that runs after loading all its chunks', () => {
    const world = createModelWorld();
    const invariant = new ModelIntegrityCheck(new Lineage());
    invariant.onSent(world, loadOf(world, 1));
    invariant.onSent(world, inferOf(world, 1));
    expect(invariant).to.include({ checked: 2, violated: 0 });
  });

  it('detects missing chunks, wrong chunks, an unpublished version and inference before loading', () => {
    const world = createModelWorld();
    const invariant = new ModelIntegrityCheck(new Lineage());
    invariant.onSent(world, loadOf(world, 2));
    const lie = loadOf(world, 1);
    const body = lie.body as { chunks: { hash: string }[] };
    lie.body = { ...body, chunks: body.chunks.map((chunk) => ({ ...chunk, hash: 'lie' })) };
    invariant.onSent(world, lie);
    invariant.onSent(world, sent({ kind: LOAD_MODEL, from: FIRST, body: { ...body, id: 'unknown' } }));
    invariant.onSent(world, inferOf(world, 1, SECOND));
    const reasons = [
      /5 chunks are not on its disk/,
      /from the wrong chunks/,
      /an unpublished version/,
      /not loaded completely/,
    ];
    expect(invariant.violated).to.equal(reasons.length);
    reasons.forEach((reason, i) => expect(reported(invariant)[i]).to.match(reason));
  });
});

describe('contents-declared for models', () => {
  it('accepts published chunks, and detects unknown chunks unless an adversary sent them', () => {
    const world = createModelWorld();
    const invariant = new ContentReferencesCheck(new Lineage());
    const { id, entry, pages } = world.library!.versionOf('m', 2);
    const name = (hash: string): number => {
      const chunk = refOfChunk(entry, 0, 0, hash);
      const body = { id, page: 0, place: 0, chunk };
      invariant.onHandled(world, sent({ kind: CHUNK, from: FIRST, to: SECOND, body }));
      return invariant.violated;
    };
    expect([name(pages[0].hashes[0]), invariant.checked]).to.deep.equal([0, 1]);
    expect(name('lie')).to.equal(1);
    world.machines[FIRST].adversary = { tickUs: 0, letsIn: () => true, letsOut: () => true, tick: () => {} };
    expect([name('lie'), invariant.checked]).to.deep.equal([1, 2]);
  });
});

describe('models-whole for received chunks', () => {
  it('detects a stored chunk that the publisher did not sign', () => {
    const world = createModelWorld();
    const invariant = new ModelIntegrityCheck(new Lineage());
    const { id, pages } = world.library!.versionOf('m', 1);
    const { disk } = world.machines[FIRST];
    const key = `model/held/${id}/0`;
    const writes = [{ key, record: disk.records.get(key) }];
    const bring = (hash: string, wasThere = false): number => {
      const body = { id, page: 0, place: 0, chunk: { hash, sizeBytes: 1_000, keyId: 0 } };
      world.events++;
      disk.holds = () => wasThere;
      invariant.onHandled(world, sent({ kind: CHUNK, from: SECOND, to: FIRST, body }));
      invariant.onSent(world, sent({ kind: STORE, from: FIRST, body: { writes } }));
      return invariant.violated;
    };
    expect([bring(pages[0].hashes[0]), bring('lie', true), bring('lie')]).to.deep.equal([0, 0, 1]);
  });
});

describe('models-whole for served chunks', () => {
  it('detects a wrong chunk, an offer of a partial model and a retry at a sender of invalid chunks', () => {
    const world = createModelWorld();
    const invariant = new ModelIntegrityCheck(new Lineage());
    const say = (kind: number, body: object): string => {
      const before = invariant.violated;
      invariant.onSent(world, sent({ kind, from: FIRST, to: SECOND, body }));
      return invariant.violated === before ? '' : reported(invariant).at(-1)!;
    };
    const [one, two] = [1, 2].map((version) => world.library!.versionOf('m', version));
    const chunk = (hash: string) => ({ id: one.id, page: 0, place: 0, chunk: { hash } });
    expect(say(CHUNK, chunk(one.pages[0].hashes[0]))).to.equal('');
    expect(say(CHUNK, chunk(one.pages[0].hashes[1]))).to.match(/sends the wrong chunk/);
    expect(say(HOLDER, { id: one.id, isWhole: true })).to.equal('');
    expect(say(HOLDER, { id: two.id, isWhole: true })).to.match(/claims to have m, but part of it/);
    const answer = (order: number, installed: object | null): string => {
      invariant.onHandled(world, sent({ kind: MODEL, to: FIRST, body: { order, model: 'm' } }));
      return say(MODEL_STATE, { model: 'm', installed, latest: { id: two.id } });
    };
    expect([answer(0, one), answer(1, null), answer(2, one), answer(2, null)].join('')).to.equal('');
    for (const reported of [answer(0, null), answer(1, one), answer(3, one)])
      expect(reported).to.match(/confirms an order for m that it has not completed/);
    const ask = (): string => say(CHUNK_WANTED, { id: two.id, page: 0, place: 0 });
    expect(ask()).to.equal('');
    world.machines[SECOND].adversary = { tickUs: 0, letsIn: () => true, letsOut: () => true, tick: () => {} };
    for (const body of [1, 2].map(() => ({ ...chunk('lie'), id: two.id }))) {
      world.nowUs++;
      expect(ask()).to.equal('');
      invariant.onHandled(world, sent({ kind: CHUNK, from: SECOND, to: FIRST, body }));
    }
    expect(ask()).to.match(/from france\/second, which has sent an invalid chunk/);
  });
});

describe('copies-allowed', () => {
  const chunkOf = (world: World, from: number, to: number): TestEnvelope => {
    const { id, entry, pages } = world.library!.versionOf('m', 1);
    const chunk = refOfChunk(entry, 0, 0, pages[0].hashes[0]);
    return sent({ kind: CHUNK, from, to, body: { id, page: 0, place: 0, chunk } });
  };
  const judge = (from: number, to: number): Invariant => {
    const world = createModelWorld();
    const invariant = new ModelResidencyCheck(new Lineage());
    invariant.onHandled(world, chunkOf(world, from, to));
    return invariant;
  };

  it('accepts a chunk from the same cluster', () => {
    const invariant = judge(FIRST, SECOND);
    expect(reported(invariant)).to.deep.equal([]);
    expect(invariant.checked).to.equal(1);
  });

  it('detects a chunk that enters a forbidden region or bypasses the bridges', () => {
    expect(reported(judge(FIRST, 3))).to.deep.equal([
      'm came from france/first to us-east/compute but is not allowed in americas/us-east',
      'm came from france/first to us-east/compute across a border, which only bridges may cross',
    ]);
    expect(reported(judge(0, 2))).to.deep.equal([
      'm came from france/front to us-east/front but is not allowed in americas/us-east',
    ]);
  });
});

describe('last-copy-kept', () => {
  it('detects removal of the last copy in a required region, but ignores other copies and wiped disks', () => {
    const world = createModelWorld();
    const { id } = world.library!.versionOf('m', 1);
    const invariant = new LastCopyCheck(new Lineage());
    const remove = (node: number): void => {
      world.machines[node].disk.records.delete(`model/held/${id}/0`);
      invariant.onTick(world);
    };
    invariant.onTick(world);
    remove(FIRST);
    expect(invariant.violated).to.equal(0);
    remove(SECOND);
    expect(reported(invariant)[0]).to.match(/the last one is gone from france\/second/);

    const wiped = createModelWorld();
    const other = new LastCopyCheck(new Lineage());
    other.onTick(wiped);
    for (const machine of wiped.machines.slice(FIRST)) {
      wipeDisk(machine);
      machine.loseDisk(wiped.nowUs, 'wipe');
    }
    other.onTick(wiped);
    expect(other).to.include({ checked: 1, violated: 0 });
  });
});

describe('revoked-not-served', () => {
  it('detects a withdrawn version that runs after the cutoff, only on nodes that were notified', () => {
    const world = createModelWorld();
    const published = world.library!.versionOf('m', 1);
    const withdrawal = world.library!.withdraw(published, 2 ** 40 + 10e6);
    world.rollouts.withdrawn.set(published.id, 10e6);
    const invariant = new ModelRevocationCheck(new Lineage());
    invariant.onHandled(
      world,
      sent({ kind: MODEL_NEWS, to: FIRST, body: modelNewsOf({ withdrawals: [withdrawal] }) }),
    );
    invariant.onSent(world, inferOf(world, 1));
    expect(invariant).to.include({ checked: 1, violated: 0 });
    world.nowUs = 11e6;
    invariant.onSent(world, inferOf(world, 1, SECOND));
    expect(invariant).to.include({ checked: 1, violated: 0 });
    invariant.onSent(world, inferOf(world, 1));
    expect(reported(invariant)[0]).to.match(/france\/first runs a version of m that it knows is withdrawn/);
    // Running another version is allowed. It counts as a check, because the node could have run the withdrawn
    // one.
    invariant.onSent(world, inferOf(world, 2));
    expect(invariant).to.include({ checked: 3, violated: 1 });
    const offer = (installedModels: string[]): number => {
      invariant.onSent(world, sent({ kind: BEAT, from: FIRST, body: { load: { installedModels } } }));
      return invariant.violated;
    };
    expect([offer([]), offer(['m'])]).to.deep.equal([1, 2]);
    expect(reported(invariant)[1]).to.match(
      /france\/first offers m although it knows that all its versions are withdrawn/,
    );
    const { records } = world.machines[FIRST].disk;
    const [one, two] = [1, 2].map((version) => world.library!.versionOf('m', version));
    two.pages.forEach((_, page) =>
      records.set(`model/held/${two.id}/${page}`, records.get(`model/held/${one.id}/0`)!),
    );
    expect(offer(['m']), 'another version on its disk may still run').to.equal(2);
  });
});

describe('the recovery check for model catalogs', () => {
  it('reports a node that lacks a channel pointer', () => {
    const world = createModelWorld();
    expect(divergentCatalogs(world, world.machines)).to.deep.equal([]);
    world.machines[SECOND].node.models!.registry.channels.clear();
    expect(divergentCatalogs(world, world.machines).join()).to.include('differ in their model channels');
  });
});
