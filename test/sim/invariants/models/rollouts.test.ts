import { expect } from 'chai';
import { ACCELERATOR, DISK, KEYS } from '../../../../core/kernel/peers.ts';
import { SECOND_US } from '../../../../core/kernel/time.ts';
import * as kinds from '../../../../core/schema/kinds.ts';
import { recordOf } from '../../../../core/schema/disk-records.ts';
import { ORDER_CHECK, ORDER_REMOVE } from '../../../../core/schema/model-bodies.ts';
import {
  heldKey,
  modelRecordOf,
  type CurrentRecord,
  type ModelRecord,
} from '../../../../core/schema/model-record.ts';
import { Lineage } from '../../../../sim/checks/lineage.ts';
import { ChunkServingCheck } from '../../../../sim/invariants/models/chunk-serving.ts';
import type { Invariant } from '../../../../sim/invariants/support/invariant.ts';
import { ModelOperatorOrdersCheck } from '../../../../sim/invariants/models/operator-orders.ts';
import { VersionUpgradeCheck } from '../../../../sim/invariants/models/version-upgrade.ts';
import { CanaryEvidenceCheck } from '../../../../sim/invariants/models/canary-evidence.ts';
import { CanaryRolloutCheck } from '../../../../sim/invariants/models/canary-rollout.ts';
import { FIRST, sent, SECOND, createModelWorld } from './model-stage.ts';
import { US_COMPUTE } from '../stage.ts';

/**
 * Sets up a node that runs version 1 and a peer that ranks before it. The helpers act as that node and return
 * the resulting violations.
 */
function setScene(invariant: Invariant) {
  const world = createModelWorld();
  const rankOf = (peer: number): number => world.identities.rank(peer);
  const [other, self] = rankOf(FIRST) < rankOf(SECOND) ? [FIRST, SECOND] : [SECOND, FIRST];
  const machine = world.machines[self];
  const models = machine.node.models!;
  const [one, two] = [1, 2].map((version) => world.library!.versionOf('m', version).id);
  const found = (): string =>
    [...new Set(invariant.breaches.splice(0).map(({ what }) => what.replace(/^\S+ /, '')))].join('; ');
  const say = (kind: number, body: object, to = other, n = 1): string => {
    invariant.onSent!(world, sent({ kind, from: self, to, n, body }));
    return found();
  };
  const hear = (kind: number, body: object, from = other): void => {
    world.events++;
    invariant.onHandled!(world, sent({ kind, from, to: self, n: 1, originBoot: machine.bootCount, body }), 0);
  };
  const wait = (seconds: number): string => {
    for (let i = 0; i < seconds; i++) {
      world.nowUs += SECOND_US;
      invariant.onTick!(world);
    }
    return found();
  };
  const pointAtSecond = (): void => {
    models.registry.entries.set(two, world.library!.find(two)!.entry);
    models.registry.channels.set('m', { ...models.registry.channels.get('m')!, id: two, previous: one });
  };
  return { world, machine, models, other, one, two, say, hear, wait, pointAtSecond };
}

describe('rollout invariants', () => {
  it('model-chunk-serving detects a copy denied within the cluster or offered outside it', () => {
    const { one, say } = setScene(new ChunkServingCheck(new Lineage()));
    expect(say(kinds.HOLDER, { id: one, isWhole: true })).to.equal('');
    expect(say(kinds.HOLDER, { id: one, isWhole: false })).to.match(/^wrongly denies having version 1 of m/);
    expect(say(kinds.HOLDER, { id: one, isWhole: true }, US_COMPUTE)).to.match(/^wrongly offers/);
  });

  it('model-chunk-serving expects no copy from a node whose attestations are void', () => {
    const { world, machine, one, say } = setScene(new ChunkServingCheck(new Lineage()));
    Object.assign(world, { boards: {} });
    machine.node.presence.reportedUntilUs = 0;
    expect(say(kinds.HOLDER, { id: one, isWhole: false })).to.match(/^wrongly denies/);
    machine.node.config = { ...machine.node.config, attestations: [] };
    expect(say(kinds.HOLDER, { id: one, isWhole: false })).to.equal('');
  });

  it('model-orders-kept detects rejected or unanswered orders, and a promise to keep a copy being removed', () => {
    const { one, say, hear, wait } = setScene(new ModelOperatorOrdersCheck(new Lineage()));
    const state = { installed: { id: one }, latest: { id: one } };
    const order = (which: number): void => hear(kinds.MODEL, { order: which, model: 'm' });
    const promise = (): string => {
      hear(kinds.FIND_HOLDERS, { id: one, isToKeep: true });
      return say(kinds.HOLDER, { id: one, isWhole: true, keeps: true });
    };
    order(ORDER_CHECK);
    expect(say(kinds.MODEL_STATE, state) + promise()).to.equal('');
    order(ORDER_CHECK);
    expect(say(kinds.REFUSED, {})).to.equal('rejects an order for m without cause');
    order(ORDER_REMOVE);
    expect(promise()).to.match(/^promises to keep a copy that it lacks or is about to remove/);
    expect(wait(8)).to.equal('does not answer an order about m');
    expect(say(kinds.MODEL_STATE, state)).to.match(/no node in eu\/fr has confirmed a copy$/);
  });

  it('versions-followed detects a node that hides its model, fails to upgrade or keeps a bad version', () => {
    const { models, other, one, say, wait, pointAtSecond } = setScene(new VersionUpgradeCheck(new Lineage()));
    expect(wait(5) + say(kinds.BEAT, { load: { installedModels: ['m'] } })).to.equal('');
    const hide = (n: number): string => say(kinds.BEAT, { load: { installedModels: [] } }, other, n);
    expect(hide(2), 'the heartbeat may predate the version change').to.equal('');
    expect(hide(3)).to.match(/but does not offer it$/);
    pointAtSecond();
    expect(wait(5)).to.equal('should run version 2 of m but makes no progress towards it');
    models.registry.verdicts.set(one, { id: one, judge: other, isGood: false, signature: '' });
    expect(wait(5)).to.include('keeps running version 1 of m, which is bad or withdrawn');
  });
});

describe('versions-tried', () => {
  const recordWith = (sort: Partial<ModelRecord>) => recordOf({ model: modelRecordOf(sort) });

  function setTrial() {
    const scene = setScene(new CanaryRolloutCheck(new Lineage()));
    const { one, two, say, wait, pointAtSecond } = scene;
    const store = (sort: Partial<ModelRecord>): string =>
      say(kinds.STORE, { writes: [{ record: recordWith(sort) }] }, DISK);
    const change = (changes: Partial<CurrentRecord>): string =>
      store({ current: { name: 'm', id: one, previous: '', isTrial: false, isWanted: true, ...changes } });
    /** Lets the invariant observe version 1 running, then switches the node to version 2. */
    const takeUp = (isTrial: boolean): string => wait(1) + change({ id: two, previous: one, isTrial });
    pointAtSecond();
    return { ...scene, store, change, takeUp };
  }

  it('detects a trial out of turn, adoption or approval of a bad version, and removal of a needed copy', () => {
    const { machine, models, other, one, two, say, hear, wait, store, change, takeUp } = setTrial();
    expect(takeUp(false)).to.match(/permanently although no node has tried it$/);
    expect(takeUp(true)).to.match(/without polling for another canary$/);
    say(kinds.FIND_CANARY, { model: 'm', id: two });
    expect(wait(2) + takeUp(true), 'no other node volunteers').to.equal('');
    hear(kinds.CANARY, { model: 'm', id: two, isWilling: true });
    expect(takeUp(true)).to.match(/another node should go first$/);
    say(kinds.HOLDER, { id: one, isWhole: true, keeps: true });
    expect(wait(1) + change({ id: '', isWanted: false })).to.match(
      /a copy of m that another node relies on$/,
    );
    const verdict = { id: two, judge: other, isGood: false, signature: '' };
    models.registry.verdicts.set(two, verdict);
    machine.disk.records.set(`model/verdict/${two}`, recordWith({ verdict }));
    expect(takeUp(false)).to.equal('adopts version 2 of m, which is not due');
    expect(store({ verdict: { ...verdict, isGood: true } })).to.match(/as good that was found bad$/);
  });

  it('allows a return from a version that fails to load only if the next release needs its disk space', () => {
    const { world, machine, models, one, two, hear, wait, change } = setTrial();
    const { registry, currents } = models;
    const load = (error: string): void =>
      hear(kinds.MODEL_LOADED, { id: two, error, isUnread: false }, ACCELERATOR);
    const { id: three, entry } = world.library!.versionOf('m', 3);
    registry.entries.set(three, entry);
    const goBack = (due: string, modelDiskBytes: number): string => {
      Object.defineProperty(machine.node.config, 'modelDiskBytes', {
        value: modelDiskBytes,
        configurable: true,
      });
      registry.channels.set('m', { ...registry.channels.get('m')!, id: due, previous: two });
      currents.set('m', { ...currents.get('m')!, id: two, previous: one });
      return wait(1) + change({ id: one });
    };
    const violation = 'drops version 2 of m, which is neither bad nor withdrawn';
    load('out of memory');
    expect(goBack(three, 10_000)).to.equal('');
    expect(goBack(three, 15_000), 'the disk has room for three versions').to.equal(violation);
    expect(goBack(two, 10_000), 'no other version is due').to.equal(violation);
    load('');
    expect(goBack(three, 10_000), 'the version has loaded').to.equal(violation);
  });

  it('expects a rollback to the previous version unless the node has deleted it', () => {
    const { models, other, one, two, say, wait, change } = setTrial();
    models.registry.verdicts.set(two, { id: two, judge: other, isGood: false, signature: '' });
    models.currents.set('m', { ...models.currents.get('m')!, id: two, previous: one });
    // Version 1 is complete at the drop in every case. After its deletion, it stands for a new download.
    const dropAfterDeleting = (id: string): string =>
      wait(1) +
      say(kinds.STORE, { writes: [{ key: heldKey(id, 0), record: null }] }, DISK) +
      change({ id: '' });
    expect(dropAfterDeleting(one)).to.equal('');
    expect(dropAfterDeleting(two)).to.equal(
      'drops version 2 of m without rolling back to the previous version',
    );
  });

  it('detects a node that misreports whether it is willing to be the canary', () => {
    const { models, two, say } = setTrial();
    const answer = (isWilling: boolean): string => say(kinds.CANARY, { model: 'm', id: two, isWilling });
    expect([answer(true), answer(false)]).to.deep.equal([
      '',
      'falsely claims that it would not try version 2 of m',
    ]);
    models.currents.clear();
    expect([answer(true), answer(false)]).to.deep.equal([
      'falsely claims that it would try version 2 of m',
      '',
    ]);
  });

  it('detects approval that is premature or ignores failures, and rejection of a healthy version', () => {
    const { world, machine, models, two, say, hear, takeUp } = setTrial();
    machine.node.compute = {
      jobs: [{ isStarted: true, number: 1, version: two, want: { prompt: {} } }],
    } as never;
    const judge = (isGood: boolean, jobs: number, failures: number, afterUs = 0): string => {
      takeUp(true);
      for (let i = 0; i < jobs; i++)
        hear(kinds.INFERRED, { answer: i < failures ? null : {}, computedUs: 0 }, ACCELERATOR);
      world.nowUs += afterUs;
      models.signing = { n: 1, terms: { id: two, judge: machine.peer, isGood } };
      return say(kinds.SIGN, {}, KEYS);
    };
    expect(judge(true, 1, 0)).to.equal('marks version 2 of m as good after only 1 jobs and 0 µs');
    expect(judge(true, 0, 0, world.scenario.parameters.trialUs)).to.equal('');
    expect(judge(true, 20, 3)).to.match(/good although 3 of 20 jobs failed/);
    expect(judge(true, 20, 2), 'a few extra failures are tolerated').to.equal('');
    expect(judge(false, 20, 2)).to.match(/bad although 2 of 20 jobs failed/);
  });
});

describe('canary-evidence', () => {
  it('reports a good verdict until that version has answered a job', () => {
    const { one, two, other, say, hear } = setScene(new CanaryEvidenceCheck(new Lineage()));
    const model = modelRecordOf({ verdict: { id: two, judge: other, isGood: true, signature: '' } });
    const passAfter = (version: string, answer: object | null): string => {
      say(kinds.INFER, { version }, ACCELERATOR);
      hear(kinds.INFERRED, { answer }, ACCELERATOR);
      return say(kinds.STORE, { writes: [{ key: '', record: recordOf({ model }) }] }, DISK);
    };
    const violation = 'accepts version 2 of m, which has answered no job';
    expect([passAfter(one, {}), passAfter(two, null), passAfter(two, {})]).to.deep.equal([
      violation,
      violation,
      '',
    ]);
  });
});
