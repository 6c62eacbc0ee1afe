import { expect } from 'chai';
import { batchHash, endorse, grantsOf } from '../../../core/board/batches.ts';
import { Board } from '../../../core/board/board.ts';
import { agendaAt } from '../../../core/board/renewal.ts';
import type { Batch } from '../../../core/board/shapes.ts';
import { suppliedDocumentsOf } from '../../../core/board/supply.ts';
import { clusterArchiveOf } from '../../../core/governance/state.ts';
import { SECOND_US } from '../../../core/kernel/time.ts';
import { certificateOf, hasVoidCertificate } from '../../../core/membership/affiliation.ts';
import { ALIVE } from '../../../core/membership/member.ts';
import { isStarted, memberStateOf } from '../../../core/membership/members.ts';
import { isFullySigned } from '../../../core/trust/admission.ts';
import { signerOf } from '../../../sim/people/boards/replica.ts';
import { loadScenarioText } from '../../../sim/run/load.ts';
import { World } from '../../../sim/world/world.ts';

const GOVERNANCE = '[REPLICATE/governance, REPLICATE/governance-held]';

/**
 * A vote raises the threshold from 15 s, but is counted only after 55 s, which voids the renewal that was signed at 50 s.
 * Further votes remove the spare node at 70 s, and readmit it at 85 s. It misses the renewals in between, and all
 * decisions from `missesFromS` on. The timelock lets it learn of its removal while it is still a member.
 */
function stage(missesFromS: number, readmits = true) {
  const readmission =
    '- { at: 80s, by: 1, name: back, track: membership, nodes: { north/spare-1: true }, for: [1, 2] }';
  const text = `
scenario: readmission
duration: 3min
boards: true
regions:
  eu: { label: Europe, latitude: 51, longitude: 4 }
clusters:
  north:
    region: eu
    operators: { count: 2, threshold: 1, term: 1h, renewBefore: 3575s }
    nodes:
      hub: { count: 2, types: [gateway, index] }
      spare: { count: 1, types: [gateway] }
    governance:
      ballot: 3s
      tracks: { membership: { timelock: 2s } }
      proposals:
        - { at: 10s, by: 1, name: stricter, threshold: 2, for: [1, 2] }
        - { at: 65s, by: 1, name: out, track: membership, nodes: { north/spare-1: false }, for: [1, 2] }
        ${readmits ? readmission : ''}
faults:
  - { at: 13s, for: 42s, cut: { between: [north/hub-1, north/hub-2], only: ${GOVERNANCE} } }
  - { at: 13s, for: 42s, cut: { between: [north/spare-1, north/hub], only: ${GOVERNANCE} } }
  - { at: 54s, for: 28s, cut: { between: [north/spare-1, north/hub], only: [ANNOUNCE/documents] } }
  - { at: ${missesFromS}s, for: ${82 - missesFromS}s, cut: { between: [north/spare-1, north/hub] } }
`;
  const world = new World(loadScenarioText(text, 'readmission.yaml'));
  world.start();
  const [hub, , spare] = world.machines;
  // The operators sign only at the hubs. A renewal that they signed at the spare node would need no fetching.
  const { signers } = world.boards!;
  const visit = signers['visit'].bind(signers);
  signers['visit'] = (replica, ...rest) => (replica.machine === spare ? undefined : visit(replica, ...rest));
  return {
    world,
    hub,
    spare,
    runTo: (seconds: number) => world.run(seconds * SECOND_US),
    height: () => clusterArchiveOf(spare.node)!.chain.height,
    isBack: () =>
      memberStateOf(hub.node, spare.peer) === ALIVE && memberStateOf(spare.node, hub.peer) === ALIVE,
  };
}

describe('a node that the operators remove and readmit', () => {
  it('R8.2-3: rejoins if it knows that its certificate is void, but has missed its removal', () => {
    const { world, spare, runTo, height, isBack } = stage(63);
    runTo(54);
    // Without its earlier admissions, the node has no valid certificate to fall back on.
    const { board } = world.boards!.replicas[spare.index];
    for (const batch of board.complete.slice(0, -1)) board.batches.delete(batchHash(batch.terms, board.ids));
    board.revision++;
    runTo(80);
    expect([height(), isStarted(spare.node), hasVoidCertificate(spare.node)]).to.deep.equal([1, true, true]);
    runTo(140);
    expect([height(), isBack()]).to.deep.equal([3, true]);
  });

  it('R8.2-3: rejoins although its first seed has missed the readmission', () => {
    const text = `
scenario: stale-seed
duration: 70s
boards: true
regions:
  eu: { label: Europe, latitude: 51, longitude: 4 }
clusters:
  north:
    region: eu
    operators: { count: 1 }
    nodes: { stale: { types: [gateway, index] }, hub: { types: [gateway, index] }, spare: { types: [gateway] } }
    governance:
      ballot: 3s
      tellers: [north/hub-1]
      tracks: { membership: { timelock: 2s } }
      proposals:
        - { at: 10s, name: out, track: membership, nodes: { north/spare-1: false } }
        - { at: 30s, name: back, track: membership, nodes: { north/spare-1: true } }
faults: [{ at: 25s, cut: { between: [north/stale, north/hub], only: ${GOVERNANCE} } }]
`;
    const world = new World(loadScenarioText(text, 'stale-seed.yaml'));
    const [, hub, spare] = world.machines;
    world.start();
    world.run(30 * SECOND_US);
    expect(spare.node.membership).to.equal(null);
    world.run(70 * SECOND_US);
    expect(spare.node.membership).not.to.equal(null);
    expect(memberStateOf(hub.node, spare.peer)).to.equal(ALIVE);
  });

  it('R8.2-3: rejoins if it has missed the decision that voids its certificate', () => {
    const { spare, runTo, height, isBack } = stage(54);
    runTo(80);
    expect([height(), isStarted(spare.node), hasVoidCertificate(spare.node)]).to.deep.equal([0, true, false]);
    runTo(140);
    expect([height(), isBack()]).to.deep.equal([3, true]);
  });

  it('R8.2-3: rejoins if it has left because it knows of its removal', () => {
    const { spare, runTo, height, isBack } = stage(75);
    runTo(80);
    expect([height(), isStarted(spare.node)]).to.deep.equal([2, false]);
    runTo(140);
    expect([height(), isBack()]).to.deep.equal([3, true]);
  });

  it('R8.2-3: gives up a void certificate that lasts longer than the renewal', () => {
    const { world, spare, runTo, isBack } = stage(54);
    runTo(80);
    const replica = world.boards!.replicas[spare.index];
    const draft = agendaAt(spare.node, replica.board).draftRenewal();
    const untilWallUs = draft.untilWallUs + 3_600 * SECOND_US;
    world.boards!.signers.sign(
      replica.board,
      { ...draft, untilWallUs },
      replica.board.authority.operators[0],
    );
    replica.apply();
    runTo(81);
    expect(certificateOf(spare.node)!.untilWallUs).to.equal(untilWallUs);
    runTo(140);
    expect(isBack()).to.equal(true);
  });

  it('R8.2-3: is given the valid renewal, even if its board has a void one of a later date', () => {
    const { world, spare, runTo } = stage(54);
    runTo(140);
    const { board } = world.boards!.replicas[spare.index];
    const valid = board.grants.get(spare.peer)!.certificate;
    const signer = signerOf(world, board.ids, board.authority.operators[0]);
    const batch = { ...endorse(agendaAt(spare.node, board).draftRenewal(), signer), isComplete: true };
    board.adopt({ cards: [], batches: [batch], partners: [], drafts: null });
    expect(board.grants.get(spare.peer)!.certificate.fromWallUs).to.be.above(valid.fromWallUs);
    expect(suppliedDocumentsOf(board, spare.node.given).certificate).to.deep.equal(valid);
  });

  it('is given an admission from before the change of threshold, if every later one is void', () => {
    const { world, spare, runTo } = stage(63);
    runTo(80);
    const replica = world.boards!.replicas[spare.index];
    const { ids, authority, complete } = replica.board;
    const [first] = complete;
    const isVoid = (batch: Batch): boolean => !isFullySigned(ids, authority, grantsOf(batch)[0].certificate);
    const batches = [first, ...complete.filter(isVoid)];
    const board = new Board(ids, replica).adopt({ cards: [], batches, partners: [], drafts: null });
    expect(board.grants.get(spare.peer)!.certificate.fromWallUs).to.be.above(first.terms.fromWallUs);
    expect(suppliedDocumentsOf(board, spare.node.given).certificate).to.deep.equal(
      grantsOf(first).find(({ subject }) => subject === spare.peer)!.certificate,
    );
  });

  it('R8.2-3: learns nothing and stays out without a readmission', () => {
    const { hub, spare, runTo, height } = stage(54, false);
    runTo(140);
    expect([height(), memberStateOf(hub.node, spare.peer)]).to.deep.equal([0, null]);
  });
});
