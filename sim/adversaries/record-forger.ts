import type { Peer } from '../../core/kernel/peers.ts';
import { SECOND_US } from '../../core/kernel/time.ts';
import type { ClusterRecord, ClusterTerms } from '../../core/schema/border-documents.ts';
import { clusterRecordHash } from '../../core/peering/cluster-record.ts';
import type { Envelope } from '../../core/kernel/envelope.ts';
import { CLUSTER_NEWS, MAX_NEWS, type ClusterNews } from '../../core/schema/kinds.ts';
import type { MaliciousBehaviour, AdversaryContext } from './behaviour.ts';

/** An epoch higher than any that an honest cluster uses. */
const LATE_EPOCH = 2 ** 40;
/** Maximum number of clusters that the forger impersonates. */
const MAX_KNOWN = 32;

/**
 * A bridge that spreads forged records of other clusters, with itself as their only bridge. Receivers reject these
 * because the operators have not signed them. It also invents a few clusters every second. Their records are valid, but
 * no cluster has a peering with them.
 */
export class RecordForger implements MaliciousBehaviour {
  readonly tickUs = SECOND_US;
  private readonly known: ClusterRecord[] = [];
  private readonly others: Peer[] = [];

  onOutgoing(envelope: Envelope): boolean {
    if (envelope.kind !== CLUSTER_NEWS) return true;
    if (!this.others.includes(envelope.to)) this.others.push(envelope.to);
    return true;
  }

  onIncoming(envelope: Envelope): boolean {
    if (envelope.kind !== CLUSTER_NEWS) return true;
    for (const { record } of envelope.body.records) {
      const isKnown = this.known.some(({ genesis }) => genesis.cluster === record.genesis.cluster);
      if (!isKnown && this.known.length < MAX_KNOWN) this.known.push(record);
    }
    return true;
  }

  onTick(scene: AdversaryContext): void {
    const records = this.known.slice(0, MAX_NEWS / 2).map((record) => this.forge(scene, record));
    for (let i = records.length; i < MAX_NEWS; i++) records.push(this.found(scene, i));
    for (const to of this.others) {
      const body: ClusterNews = {
        records: records.map((record) => ({ record, hops: 1, ageUs: 0 })),
        asks: true,
      };
      const { self, second } = scene;
      scene.send({
        kind: CLUSTER_NEWS,
        from: self,
        to,
        origin: self,
        originBoot: 1,
        n: second,
        attempt: 0,
        body,
      });
      scene.touch();
    }
  }

  private forge(scene: AdversaryContext, record: ClusterRecord): ClusterRecord {
    const bridges = [{ peer: scene.self, region: record.region, address: 'elsewhere' }];
    return sign(scene, { ...record, bridges, version: { epoch: LATE_EPOCH, version: scene.second } });
  }

  private found(scene: AdversaryContext, i: number): ClusterRecord {
    const cluster = `founded-${scene.second}-${i}`;
    const region = scene.ownRegion;
    return sign(scene, {
      genesis: { cluster, region, operators: [scene.self], threshold: 1 },
      region,
      bridges: [{ peer: scene.self, region, address: 'elsewhere' }],
      exports: ['*'],
      version: { epoch: 1, version: 1 },
    });
  }
}

function sign(scene: AdversaryContext, terms: ClusterTerms): ClusterRecord {
  const signature = scene.sign(clusterRecordHash(scene.pure, terms));
  return { ...terms, signatures: terms.genesis.operators.map((operator) => ({ operator, signature })) };
}
