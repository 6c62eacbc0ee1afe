import { expect } from 'chai';
import { Digest } from '../../../core/kernel/digest.ts';
import { NEVER_US } from '../../../core/kernel/time.ts';
import { MemberTable } from '../../../core/membership/member-table.ts';
import { ALIVE, DEAD, LEFT, SUSPECT, type Member } from '../../../core/membership/member.ts';

const ADMISSION = { genesis: '', subject: 0, fromWallUs: 0, untilWallUs: 0, signatures: [] };
const rankOf = (peer: number): number => 1_000_003 * (peer + 1);

function memberOf(peer: number): Member {
  const sent = { incarnation: peer * 10, state: ALIVE, types: peer % 32, address: `${peer}` };
  return { peer, ...sent, from: null, certificate: null };
}

function tableOf(peers: readonly number[]): MemberTable {
  const table = new MemberTable();
  for (const peer of peers) table.add(rankOf(peer), memberOf(peer));
  return table;
}

function digestOf(table: MemberTable): string {
  const digest = new Digest();
  table.fold(digest);
  return digest.hex();
}

describe('a table of members', () => {
  it('finds each of 2,000 members with sparse peer numbers', () => {
    const peers = Array.from({ length: 2_000 }, (_, i) => i * 7_919);
    const table = tableOf(peers);
    peers.forEach((peer, row) => {
      expect(table.find(peer)).to.equal(row);
      expect([table.peerAt(row), table.incarnationAt(row), table.typesAt(row)]).to.deep.equal([
        peer,
        peer * 10,
        peer % 32,
      ]);
      expect(table.addressAt(row)).to.equal(`${peer}`);
    });
    expect([table.find(1), new MemberTable().find(1)]).to.deep.equal([-1, -1]);
  });

  it('takes at most 64 bytes a member', () => {
    for (const count of [300, 1_000, 3_000]) {
      const table = tableOf(Array.from({ length: count }, (_, i) => i));
      expect(table.sizeBytes / count, `${count} members`).to.be.at.most(64);
    }
  });

  it('has checksums that depend on member states but not on insertion order', () => {
    const left = tableOf([1, 2, 3]);
    const right = tableOf([3, 1, 2]);
    expect(digestOf(left)).to.equal(digestOf(right));
    left.setState(left.find(2), rankOf(2), 20, SUSPECT);
    expect(digestOf(left)).not.to.equal(digestOf(right));
    expect([left.liveHigh, left.liveLow], 'a suspect is live').to.deep.equal([right.liveHigh, right.liveLow]);
    left.setState(left.find(2), rankOf(2), 20, DEAD);
    expect(left.liveLow).not.to.equal(right.liveLow);
    expect([left.liveCount, right.liveCount]).to.deep.equal([2, 3]);
    left.setState(left.find(2), rankOf(2), 20, ALIVE);
    expect(digestOf(left)).to.equal(digestOf(right));
  });

  it('includes admission expiry in its checksums, and tracks the earliest expiry', () => {
    const table = tableOf([1, 2, 3]);
    expect([table.nextExpiryWallUs, table.untilWallUsAt(1)]).to.deep.equal([NEVER_US, NEVER_US]);
    const sums = [[table.liveHigh, table.liveLow].join()];
    for (const [row, untilWallUs] of [
      [1, 500],
      [2, 400],
      [2, 600],
    ]) {
      const certificate = { ...ADMISSION, untilWallUs };
      table.renew(row, rankOf(row + 1), { ...table.memberAt(row), certificate });
      sums.push([table.liveHigh, table.liveLow].join());
    }
    expect(new Set(sums).size).to.equal(4);
    expect(table.nextExpiryWallUs).to.equal(500);
    table.remove(1, rankOf(2));
    expect(table.nextExpiryWallUs).to.equal(600);
    expect(digestOf(table.clone())).to.equal(digestOf(table));
    expect(table.clone().nextExpiryWallUs).to.equal(600);
  });

  it('stores a member’s update by reference, and recognises the same object again', () => {
    const table = tableOf([0, 1]);
    const sent = memberOf(2);
    expect([table.findHeard(sent), table.add(rankOf(2), sent), table.findHeard(sent)]).to.deep.equal([
      -1, 2, 2,
    ]);
    const others = [0, 1].map((row) => table.memberAt(row));
    expect([table.skipHeard([...others, sent], 0), table.skipHeard([sent, { ...sent }], 0)]).to.deep.equal([
      3, 1,
    ]);
    expect(table.findHeard({ ...sent }), 'a copy is not recognised').to.equal(-1);
    table.setState(2, rankOf(2), 25, SUSPECT);
    expect([table.findHeard(sent), table.incarnationAt(2), table.stateAt(2)]).to.deep.equal([2, 25, SUSPECT]);
    const denial = { ...sent, incarnation: 26, types: 3, address: 'elsewhere' };
    table.revive(2, rankOf(2), denial);
    expect([table.findHeard(sent), table.findHeard(denial)]).to.deep.equal([-1, 2]);
    const now = [table.incarnationAt(2), table.stateAt(2), table.typesAt(2), table.addressAt(2)];
    expect(now).to.deep.equal([26, ALIVE, 3, 'elsewhere']);
    expect(table.memberAt(2)).to.equal(denial);
  });

  it('leaves no trace of a removed member in lookups or its digest', () => {
    const table = tableOf([1, 2, 3, 4]);
    table.setState(table.find(2), rankOf(2), 20, LEFT);
    table.remove(table.find(2), rankOf(2));
    expect(digestOf(table)).to.equal(digestOf(tableOf([1, 3, 4])));
    expect([1, 2, 3, 4].map((peer) => table.find(peer) >= 0)).to.deep.equal([true, false, true, true]);
    expect(table.addressAt(table.find(4))).to.equal('4');
  });

  it('probes each other member once a round, newcomers in the same round', () => {
    const table = tableOf([0, 1, 2, 3, 4]);
    const draws = [3, 1, 0, 0, 0, 0];
    const seen: number[] = [];
    for (let turn = 0; turn < table.count - 1; turn++) {
      if (turn === 2) table.add(rankOf(5), memberOf(5));
      seen.push(table.takeTurn(turn, Math.min(table.count - 2, turn + draws[turn])));
    }
    expect(seen.toSorted((left, right) => left - right)).to.deep.equal([1, 2, 3, 4, 5]);
    const turn = table.remove(3, rankOf(3));
    expect(seen[turn]).to.equal(3);
    const rest = [0, 1, 2, 3].map((i) => table.takeTurn(i, i));
    expect(rest.toSorted((left, right) => left - right)).to.deep.equal([1, 2, 3, 4]);
  });

  it('smooths round-trip times, and is unaffected by changes to its clone', () => {
    const table = tableOf([0, 1]);
    table.noteRoundTrip(1, 800);
    table.noteRoundTrip(1, 1_600);
    expect([table.rttUsAt(1), table.leastRttUsAt(1)]).to.deep.equal([900, 800]);
    const copy = table.clone();
    expect(digestOf(copy)).to.equal(digestOf(table));
    copy.see(1, 5, 2);
    copy.setState(1, rankOf(1), 11, SUSPECT);
    expect([table.seenUsAt(1), table.stateAt(1), table.bootAt(1)]).to.deep.equal([0, ALIVE, 0]);
    expect(digestOf(copy)).not.to.equal(digestOf(table));
  });
});
