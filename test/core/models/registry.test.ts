import { expect } from 'chai';
import fc from 'fast-check';
import { REFUSAL_FULL } from '../../../core/base/refusals.ts';
import { MAX_MODEL_DOCUMENTS } from '../../../core/schema/model-bodies.ts';
import { createModelHost } from '../../../core/models/model-state.ts';
import {
  mergeChannel,
  mergeEntry,
  mergeVerdict,
  mergeWithdrawal,
  registryChecksum,
} from '../../../core/models/registry.ts';
import { verdictHash } from '../../../core/models/hashes.ts';
import { itProperty } from '../../support/property.ts';
import { createCluster, pointChannelTo, release, withdraw } from '../../support/publisher.ts';

describe('the registry of models', () => {
  const rig = createCluster(2).start();
  const node = rig.node('c1');
  const releases = [1, 2, 3].map((version) => release(rig, version));
  const judged = (at: number, isGood: boolean) => {
    const terms = { id: releases[at].id, judge: rig.peer('c2'), isGood };
    return { ...terms, signature: rig.cast.sign(terms.judge, verdictHash(rig.cast, terms)) };
  };
  const create = () => createModelHost().registry;

  it('R7.1-1: accepts only entries signed by a publisher of the cluster', () => {
    const registry = create();
    const { entry, id } = releases[0];
    const forged = { ...entry, signature: rig.cast.sign(rig.peer('mallory'), id) };
    expect(mergeEntry(node, registry, forged)).to.equal(null);
    expect(mergeEntry(node, registry, { ...entry, licence: 'other' })).to.equal(null);
    const foreign = release(rig, 4, 10, { publisher: rig.peer('mallory') });
    expect(mergeEntry(node, registry, foreign.entry)).to.equal(null);
    expect(mergeEntry(node, registry, entry)).to.equal(id);
    expect(mergeEntry(node, registry, entry), 'a second time').to.equal(null);
  });

  it('R7.1-1: refuses and counts entries beyond its capacity', () => {
    const registry = create();
    const many = Array.from({ length: MAX_MODEL_DOCUMENTS + 1 }, (_, i) => release(rig, 100 + i));
    const before = node.refusals[REFUSAL_FULL];
    const taken = many.filter(({ entry }) => mergeEntry(node, registry, entry) !== null);
    expect([taken.length, registry.entries.size]).to.deep.equal([MAX_MODEL_DOCUMENTS, MAX_MODEL_DOCUMENTS]);
    expect(node.refusals[REFUSAL_FULL] - before).to.equal(1);
  });

  it('R7.2-1: moves a channel forward only', () => {
    const registry = create();
    expect(mergeChannel(node, registry, pointChannelTo(rig, releases[1], 2))).to.equal(true);
    expect(mergeChannel(node, registry, pointChannelTo(rig, releases[0], 1))).to.equal(false);
    expect(registry.channels.get('m')!.id).to.equal(releases[1].id);
    const forged = { ...pointChannelTo(rig, releases[2], 3), signature: 'forged' };
    expect(mergeChannel(node, registry, forged)).to.equal(false);
  });

  it('keeps the earliest withdrawal deadline, and prefers a bad verdict to a good one', () => {
    const registry = create();
    for (const untilWallUs of [50, 20, 30])
      mergeWithdrawal(node, registry, withdraw(rig, releases[0], untilWallUs));
    expect(registry.withdrawals.get(releases[0].id)!.untilWallUs).to.equal(20);
    expect(mergeVerdict(node, registry, judged(0, true))).to.equal(true);
    expect(mergeVerdict(node, registry, judged(0, false))).to.equal(true);
    expect(mergeVerdict(node, registry, judged(0, true))).to.equal(false);
    expect(registry.verdicts.get(releases[0].id)!.isGood).to.equal(false);
  });

  it('rejects verdicts from outside its cluster', () => {
    const terms = { id: releases[0].id, judge: rig.peer('mallory'), isGood: false };
    const verdict = { ...terms, signature: rig.cast.sign(terms.judge, verdictHash(rig.cast, terms)) };
    expect(mergeVerdict(node, create(), verdict)).to.equal(false);
  });

  it('rejects an entry’s signature when it is reused on a withdrawal', () => {
    const { id } = releases[0];
    const signature = rig.cast.sign(rig.peer('publisher'), id);
    const terms = { id, publisher: rig.peer('publisher'), untilWallUs: 1 };
    expect(mergeWithdrawal(node, create(), { ...terms, signature })).to.equal(false);
  });

  const output = [
    ...releases.map(
      ({ entry }) =>
        (of: ReturnType<typeof create>) =>
          void mergeEntry(node, of, entry),
    ),
    ...[1, 2, 2].map((sequence, i) => (of: ReturnType<typeof create>) => {
      mergeChannel(node, of, pointChannelTo(rig, releases[i], sequence));
    }),
    ...[30, 20].map((bound) => (of: ReturnType<typeof create>) => {
      mergeWithdrawal(node, of, withdraw(rig, releases[0], bound));
    }),
    ...[true, false].map((isGood) => (of: ReturnType<typeof create>) => {
      mergeVerdict(node, of, judged(1, isGood));
    }),
  ];
  itProperty(
    'R7.2-2: reaches the same state regardless of document order and duplicates',
    fc.tuple(
      fc.shuffledSubarray(output, { minLength: output.length }),
      fc.array(fc.nat(output.length - 1), { maxLength: 5 }),
    ),
    ([order, again]) => {
      const one = create();
      const other = create();
      for (const say of output) say(one);
      for (const say of [...again.map((i) => output[i]), ...order]) say(other);
      expect(registryChecksum(other)).to.equal(registryChecksum(one));
      return true;
    },
    { seed: 722, runs: 100 },
  );
});
