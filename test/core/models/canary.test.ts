import { expect } from 'chai';
import * as kinds from '../../../core/schema/kinds.ts';
import { EXPERIMENTAL } from '../../../core/trust/attestation.ts';
import { createCluster, pointTo, putOnDisk, release, tellNode } from '../../publisher.ts';
import { SECOND_US, type NodeSpec, type Rig } from '../../rig.ts';
import { codeOf } from '../../../core/wording/reason.ts';

const { cast } = createCluster(4);
/** In the order in which they would try a version. */
const NODES = ['c1', 'c2', 'c3', 'c4'].sort(
  (one, other) => cast.rank(cast.peer(one)) - cast.rank(cast.peer(other)),
);
const [FIRST, SECOND, THIRD, LAST] = NODES;

/** Four nodes have the first version, and the last of them the second, which takes more memory and is released now. */
function releaseSecond(ofFirst: Partial<NodeSpec>, ofAll: Partial<NodeSpec> = {}): Rig {
  const rig = createCluster(4, (name) => ({ ...ofAll, ...(name === FIRST ? ofFirst : {}) }));
  const [first, second] = [release(rig, 1, 2), release(rig, 2, 2, { requiredMemoryBytes: 16e9 })];
  for (const name of NODES) putOnDisk(rig, name, first, name !== FIRST || ofFirst.wants === undefined);
  putOnDisk(rig, LAST, second, false);
  rig.start();
  tellNode(rig, LAST, { entries: [second.entry], channels: [pointTo(rig, second, 2, first.id)] });
  return rig;
}

const trials = (rig: Rig): string[] =>
  NODES.filter((name) => rig.node(name).models!.currents.get('m')?.isTrial);

describe('who tries a version first', () => {
  for (const [who, ofFirst] of [
    ['has a copy and does not run it', { wants: [] }],
    ['has too little memory for it', { gpuMemoryBytes: 12e9 }],
    ['has no room for it on its disk', { modelDiskBytes: 3_000 }],
  ] as const)
    it(`R7.2-1: nobody waits for one that ${who}`, () => {
      const rig = releaseSecond(ofFirst);
      rig.advance(15 * SECOND_US);
      expect(trials(rig)).to.deep.equal([SECOND]);
    });

  it('R7.2-1: all wait for one that runs the model and may not hand it out', () => {
    const rig = releaseSecond({ claimedTrust: EXPERIMENTAL, attestedTrust: EXPERIMENTAL });
    rig.advance(15 * SECOND_US);
    expect(trials(rig)).to.deep.equal([FIRST]);
  });

  it('R7.2-1: when one is passed over the next tries, and not all', () => {
    const rig = releaseSecond({}, { parameters: { canaryWaitUs: 20 * SECOND_US } });
    const stuck = [FIRST];
    rig.drops = ({ kind, to }) => kind === kinds.CHUNK && stuck.some((name) => rig.peer(name) === to);
    rig.advance(30 * SECOND_US);
    expect(trials(rig)).to.deep.equal([SECOND]);
    rig.advance(20 * SECOND_US);
    expect(trials(rig)).to.deep.equal([SECOND, THIRD]);
  });
});

describe('a node with too little memory for the version on its disk', () => {
  it('R7.2-3: does not offer the model, refuses it at once, and says why once', () => {
    const rig = createCluster(1, { gpuMemoryBytes: 8e9 });
    putOnDisk(rig, 'c1', release(rig, 1, 2), true);
    rig.start();
    rig.deliver(rig.ask('ann', 'front', 1, { model: 'm' }));
    rig.pump();
    expect(rig.mail.filter(({ to }) => to === rig.peer('ann')).at(-1)?.kind).to.equal(kinds.REFUSED);
    const notes = rig.sent.filter(
      ({ kind, body }) =>
        kind === kinds.NOTED && codeOf((body as kinds.Noted).why) === 'version-exceeds-memory',
    );
    expect(notes).to.have.length(1);
  });
});
