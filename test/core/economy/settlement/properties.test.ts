import { expect } from 'chai';
import fc from 'fast-check';
import { copyEnvelope, Envelope } from '../../../../core/kernel/envelope.ts';
import { nameOf } from '../../../../core/economy/ledger/names.ts';
import type { DiskRecord } from '../../../../core/schema/disk-records.ts';
import { itProperty } from '../../../support/property.ts';
import { TradingClusters, REQUEST_MICROS } from './trading-clusters.ts';

const NODES = ['france-1', 'france-2', 'spain-1', 'spain-2'];
const otherOf = (node: string): string => (node.startsWith('france') ? 'spain' : 'france');

const FAULTS = ['crash', 'wipe', 'restore', 'cut', 'lose', 'double', 'delay', 'mend'] as const;
interface Move {
  readonly fault: (typeof FAULTS)[number];
  readonly node: number;
  readonly served: number;
  readonly isBack: boolean;
  readonly months: number;
}
const moves: fc.Arbitrary<Move[]> = fc.array(
  fc.record({
    fault: fc.constantFrom(...FAULTS),
    node: fc.nat(3),
    served: fc.nat(2),
    isBack: fc.boolean(),
    months: fc.constantFrom(0.02, 0.1, 0.4, 1.1),
  }),
  { minLength: 4, maxLength: 14 },
);

/** Two trading clusters under node and network faults, with a permanent record of the settled items. */
class FaultyTrade {
  readonly trade = new TradingClusters(['france', 'spain']);
  /** Settled item ids, keyed by statement hash. */
  readonly settled = new Map<string, readonly string[]>();
  served = 0;
  private readonly backups = new Map<string, Map<string, DiskRecord>>();
  private late: Envelope[] = [];
  private count = 0;

  play(script: readonly Move[]): void {
    const { rig } = this.trade;
    for (const { fault, node, served, isBack, months } of script) {
      const name = NODES[node]!;
      const [to, by] = isBack ? ['spain', 'france'] : ['france', 'spain'];
      this.inject(fault, name);
      this.trade.serve(to!, by!, served, `${to}-${1 + (node % 2)}`);
      this.served += served;
      this.advance(months);
      if (!rig.station(name).isUp) rig.boot(name);
      for (const envelope of this.late.splice(0)) rig.wire.push(envelope);
      rig.pump();
    }
    rig.drops = () => false;
    this.advance(6);
  }

  /** Advances one month at a time, because bridges delete the items of old statements. */
  advance(months: number): void {
    for (let left = months; left > 0; left -= 1) {
      this.trade.months(Math.min(left, 1));
      this.read();
    }
  }

  private read(): void {
    const { rig } = this.trade;
    for (const name of NODES) {
      const held = this.trade.held(name, otherOf(name));
      for (const [number, pages] of held?.settled ?? []) {
        const statement = held!.statements[number - 1];
        const ids = pages.flat().map(({ id }) => id);
        // A bridge that catches up on an old statement does not receive its items.
        if (statement?.count === ids.length) this.settled.set(nameOf(rig.cast, 'statement', statement), ids);
      }
    }
  }

  private inject(fault: Move['fault'], name: string): void {
    const { rig } = this.trade;
    const { cast } = rig;
    const clusterOf = (peer: number): string => cast.nameOf(peer).split('-')[0]!;
    const isBetweenNodes = ({ from, to }: Envelope): boolean =>
      rig.stations.has(from) && rig.stations.has(to);
    const isThird = (envelope: Envelope): boolean => isBetweenNodes(envelope) && ++this.count % 3 === 0;
    const keepForLater = (envelope: Envelope): void => {
      this.late.push(copyEnvelope(envelope, new Envelope()));
    };
    const { disk } = rig.station(name);
    switch (fault) {
      case 'crash':
        return rig.crash(name);
      case 'wipe':
        rig.crash(name);
        return disk.clear();
      case 'restore': {
        const backup = this.backups.get(name);
        this.backups.set(name, new Map(disk));
        if (backup === undefined) return;
        rig.crash(name);
        disk.clear();
        for (const [key, record] of backup) disk.set(key, record);
        return;
      }
      case 'cut':
        rig.drops = (envelope) =>
          isBetweenNodes(envelope) && clusterOf(envelope.from) !== clusterOf(envelope.to);
        return;
      case 'lose':
        rig.drops = isThird;
        return;
      case 'double':
        rig.drops = (envelope) => {
          if (isThird(envelope)) keepForLater(envelope);
          return false;
        };
        return;
      case 'delay':
        rig.drops = (envelope) => {
          if (!isThird(envelope)) return false;
          keepForLater(envelope);
          return true;
        };
        return;
      case 'mend':
        rig.drops = () => false;
    }
  }
}

describe('settlement under random faults', () => {
  itProperty(
    'R2-9: gives all bridges the same statements, and settles each delivered answer once',
    moves,
    (script) => {
      const affected = new FaultyTrade();
      affected.play(script);
      const { trade, settled } = affected;
      const chains = NODES.map((name) =>
        trade
          .statements(name, otherOf(name))
          .map((statement) => nameOf(trade.rig.cast, 'statement', statement)),
      );
      for (const chain of chains) expect(chain).to.deep.equal(chains[0]);
      const ids = chains[0]!.flatMap((name) => settled.get(name)!);
      expect(new Set(ids).size, 'once').to.equal(ids.length);
      expect(ids.length).to.be.at.most(affected.served);
      // Only a disk loss can take an entry, and here only if the network has dropped its copies too.
      const has = (...faults: Move['fault'][]): boolean => script.some(({ fault }) => faults.includes(fault));
      if (!has('wipe', 'restore') || !has('cut', 'lose', 'delay'))
        expect(ids.length).to.be.at.least(trade.delivered);
      const count = trade
        .statements('france-1', 'spain')
        .reduce((sum, one) => sum + one.leftMicros + one.rightMicros, 0);
      expect(count / REQUEST_MICROS).to.equal(ids.length);
      // Settlement still works after the faults.
      trade.serve('france', 'spain');
      trade.months(2);
      expect(trade.statements('france-2', 'spain').at(-1)!.count, 'the last request is settled').to.equal(1);
      return ids.length > 0;
    },
    { seed: 9, runs: 8 },
  );
});
