import fc from 'fast-check';
import { expect } from 'chai';
import { DEAD, isNewer, SUSPECT, type Member } from '../../../core/membership/member.ts';
import { mergeUpdate } from '../../../core/membership/transitions.ts';
import { Outbox } from '../../../core/kernel/envelope.ts';
import { cloneNode, type Node } from '../../../core/node/node-state.ts';
import type { Certificate } from '../../../core/schema/admission-documents.ts';
import { certifyFor, Rig, type NodeSpec } from '../../support/rig.ts';
import { WALL_START_US } from '../../support/genesis.ts';
import { itProperty } from '../../support/property.ts';

/** Expiry time of the nodes' initial certificates. */
const FIRST_US = WALL_START_US + 1e15;

const NAMES = ['a', 'b', 'c', 'd', 'e'];
const FIVE: readonly NodeSpec[] = NAMES.map((name, i) => ({
  name,
  cluster: 'france',
  region: 'eu/fr',
  types: i === 0 ? ['index'] : ['pod-host'],
}));

/** Certificate variants that an update can carry, both valid and invalid. */
const SHOWN = [
  'nothing',
  'the same',
  'earlier',
  'later',
  'latest',
  'forged',
  'of another',
  'run out',
] as const;
type Shown = (typeof SHOWN)[number];

const saying = fc.record({
  about: fc.constantFrom('b', 'c', 'd'),
  raisedBy: fc.nat(3),
  state: fc.nat(3),
  from: fc.constantFrom('b', 'c', 'd', 'e'),
  shows: fc.constantFrom(...SHOWN),
});
const sayingsOfSome = fc.array(saying, { maxLength: 12 });
type Saying = { about: string; raisedBy: number; state: number; from: string; shows: Shown };

describe('properties of membership', () => {
  const rig = new Rig(FIVE).start();
  const node = rig.node('a');

  function hearAll(updates: readonly Saying[]): Node {
    const hearer = cloneNode(node);
    const out = new Outbox();
    for (const sent of updates)
      mergeUpdate(
        { node: hearer, now: rig.nowOf(rig.station('a')), out },
        hearer.membership!,
        memberOf(sent),
        rig.peer('e'),
      );
    return hearer;
  }

  function certificateOf(about: string, shows: Shown): Certificate | null {
    const { genesis } = node.config;
    const certify = (untilWallUs: number, of = about): Certificate =>
      certifyFor(rig.cast, genesis, rig.peer(of), { untilWallUs });
    switch (shows) {
      case 'nothing':
        return null;
      case 'the same':
        return certify(FIRST_US);
      case 'earlier':
        return certify(FIRST_US - 1);
      case 'later':
        return certify(FIRST_US + 1);
      case 'latest':
        return certify(FIRST_US + 2);
      case 'forged':
        return { ...certify(FIRST_US), untilWallUs: FIRST_US + 3 };
      case 'of another':
        return certify(FIRST_US + 4, 'e');
      case 'run out':
        return certify(WALL_START_US);
    }
  }

  function memberOf({ about, raisedBy, state, from, shows }: Saying): Member {
    const { table } = node.membership!;
    const row = table.find(rig.peer(about));
    return {
      peer: rig.peer(about),
      incarnation: table.incarnationAt(row) + raisedBy,
      state,
      types: table.typesAt(row),
      address: about,
      from: rig.peer(from),
      certificate: certificateOf(about, shows),
    };
  }

  function thoughtBy({ membership }: Node): string[] {
    const { table } = membership!;
    return NAMES.map((name) => {
      const row = table.find(rig.peer(name));
      const untilUs = table.untilWallUsAt(row) - FIRST_US;
      return `${name} ${table.incarnationAt(row)} ${table.stateAt(row)} until ${untilUs}`;
    });
  }

  itProperty(
    'R5.2-2: updates merge to the same state regardless of order and duplicates',
    sayingsOfSome,
    (updates) => {
      const thought = thoughtBy(hearAll(updates));
      expect(thoughtBy(hearAll(updates.toReversed()))).to.deep.equal(thought);
      expect(thoughtBy(hearAll([...updates, ...updates]))).to.deep.equal(thought);
      const half = Math.floor(updates.length / 2);
      expect(thoughtBy(hearAll([...updates.slice(half), ...updates.slice(0, half)]))).to.deep.equal(thought);
      return updates.length > 1;
    },
    { seed: 1, runs: 300 },
  );

  itProperty(
    'R5.1-2: tables with the same certificates have the same checksums, regardless of arrival order',
    sayingsOfSome,
    (updates) => {
      const [one, other] = [hearAll(updates), hearAll(updates.toReversed())].map(
        ({ membership }) => membership!.table,
      );
      expect([one.liveHigh, one.liveLow, one.nextExpiryWallUs]).to.deep.equal([
        other.liveHigh,
        other.liveLow,
        other.nextExpiryWallUs,
      ]);
      return updates.some(({ shows }) => shows === 'later' || shows === 'latest');
    },
    { seed: 3, runs: 300 },
  );

  itProperty(
    'R5.2-2: the highest incarnation, its worst state and the latest valid certificate win, and gossiped death is only suspicion',
    sayingsOfSome,
    (updates) => {
      const { table } = node.membership!;
      const expected = NAMES.map((name) => {
        const row = table.find(rig.peer(name));
        let incarnation = table.incarnationAt(row);
        let state = table.stateAt(row);
        for (const reported of updates.filter(({ about }) => about === name).map(memberOf)) {
          const reportedState = reported.state === DEAD ? SUSPECT : reported.state;
          if (isNewer(reported.incarnation, reportedState, incarnation, state)) {
            incarnation = reported.incarnation;
            state = reportedState;
          }
        }
        const shown = updates.filter(({ about }) => about === name).map(({ shows }) => shows);
        const until = shown.includes('latest') ? 2 : shown.includes('later') ? 1 : 0;
        return `${name} ${incarnation} ${state} until ${until}`;
      });
      expect(thoughtBy(hearAll(updates))).to.deep.equal(expected);
      return updates.length > 0;
    },
    { seed: 2, runs: 300 },
  );
});
