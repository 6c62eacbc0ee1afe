import { DOCUMENTS } from '../../../../core/documents/documents.ts';
import { rankBridges } from '../../../../core/economy/settlement/parties.ts';
import { termsOfPayment, type Payment } from '../../../../core/economy/settlement/payments.ts';
import { listUnsettled } from '../../../../core/economy/settlement/unsettled.ts';
import {
  REMITTANCE,
  REMITTANCE_RESULT,
  type RemittanceResult,
} from '../../../../core/economy/settlement/remittances.ts';
import { nameOf } from '../../../../core/economy/ledger/names.ts';
import type { Remittance, Statement } from '../../../../core/economy/ledger/settlement-documents.ts';
import type { AccountState, SettlementStep } from '../../../../core/economy/settlement/state.ts';
import type { Peering } from '../../../../core/schema/border-documents.ts';
import type { Parameters } from '../../../../core/schema/parameters.ts';
import { ANSWER, PEERING } from '../../../../core/schema/kinds.ts';
import { peeringHash, revocationHash } from '../../../../core/peering/peering.ts';
import { peeringFor, recordFor, recordsFor, signByOperators } from '../../../support/agreements.ts';
import { envelopeOf, Rig, SECOND_US, type NodeSpec } from '../../../support/rig.ts';
import { inEnglish } from '../../../support/reasons.ts';

/** Length of a billing month in these tests. */
export const MONTH_US = 60 * SECOND_US;
/** Price of 1,000 tokens. Each test request uses 110 tokens. */
export const PRICE_MICROS = 1_000_000;
export const REQUEST_MICROS = 110_000;

/** Clusters that each have two bridges and one exclusive model. All pairs are peered at the same price. */
export class TradingClusters {
  readonly rig: Rig;
  readonly clusters: readonly string[];
  private readonly specs: readonly NodeSpec[];
  private n = 0;

  constructor(clusters: readonly string[], parameters: Partial<Parameters> = {}) {
    this.clusters = clusters;
    const bridges = clusters.flatMap((cluster) => [`${cluster}-1`, `${cluster}-2`]);
    const specs = clusters.flatMap((cluster): NodeSpec[] => {
      const common = {
        cluster,
        region: `eu/${cluster}`,
        exports: ['*'],
        parameters: { billingMonthUs: MONTH_US, ...parameters },
      };
      const peered = bridges.filter((name) => !name.startsWith(cluster));
      const bridge = (i: number): NodeSpec => ({
        ...common,
        name: `${cluster}-${i}`,
        types: ['gateway', 'index', 'bridge'],
        peered,
      });
      return [
        bridge(1),
        bridge(2),
        { ...common, name: `${cluster}-gpu`, types: ['compute'], models: [modelOf(clusters, cluster)] },
      ];
    });
    this.specs = specs;
    const priced = specs.map((spec): NodeSpec => ({
      ...spec,
      agreements: (cast) => ({
        record: recordsFor(cast, specs).get(spec.cluster)!,
        peerings: clusters
          .filter((other) => other !== spec.cluster)
          .map((other) => ({
            peering: peeringFor(cast, specs, spec.cluster, other, { price: PRICE }),
            revocation: null,
          })),
      }),
    }));
    this.rig = new Rig(priced).start();
  }

  /** Sends requests from a user in cluster `to` that cluster `by` must serve. */
  serve(to: string, by: string, count = 1, gateway = `${to}-1`): void {
    for (let i = 0; i < count; i++)
      this.rig.ask('ann', gateway, ++this.n, { model: modelOf(this.clusters, by), allowedRegions: ['eu'] });
    this.rig.pump();
  }

  months(count: number): void {
    this.rig.advance(count * MONTH_US);
  }

  held(node: string, other: string): AccountState | undefined {
    const state = this.rig.node(node).features.settlement;
    const { own, held } = this.rig.node(node).bridge!.agreements;
    const key = [...held.keys()].find((one) => {
      const { left, right } = held.get(one)!.peering;
      return (left.genesis === own ? right : left).cluster === other;
    })!;
    return [...(state?.accounts.values() ?? [])].find(({ account }) =>
      [account.left, account.right].includes(key),
    );
  }

  statements(node: string, other: string): readonly Statement[] {
    return this.held(node, other)?.statements ?? [];
  }

  openCount(node: string, other: string): number {
    const held = this.held(node, other);
    return held === undefined ? 0 : listUnsettled(held).length;
  }

  /** Returns a cluster's bridges, in the order in which they try to sign. */
  bridgesOf(cluster: string, other: string): string[] {
    const { node } = this.rig.station(`${cluster}-1`);
    const { account } = this.held(`${cluster}-1`, other)!;
    const ranked = rankBridges({ node } as unknown as SettlementStep, account, node.bridge!.agreements.own);
    return ranked.map((peer) => this.rig.cast.nameOf(peer));
  }

  /** Restarts a node with an empty disk. */
  wipe(node: string): void {
    this.rig.crash(node);
    this.rig.station(node).disk.clear();
    this.rig.boot(node);
    this.rig.pump();
  }

  /** Copies a node's disk, and returns a function that restarts the node with that copy. */
  backUp(node: string): () => void {
    const { disk } = this.rig.station(node);
    const backup = new Map(disk);
    return () => {
      this.rig.crash(node);
      disk.clear();
      for (const [key, record] of backup) disk.set(key, record);
      this.rig.boot(node);
      this.rig.pump();
    };
  }

  /** Drops the messages between nodes for which `sideOf` differs. */
  partition(sideOf: (node: string) => unknown): void {
    const { rig } = this;
    rig.drops = ({ from, to }) =>
      rig.stations.has(from) &&
      rig.stations.has(to) &&
      sideOf(rig.cast.nameOf(from)) !== sideOf(rig.cast.nameOf(to));
  }

  heal(): void {
    this.rig.drops = () => false;
  }

  /** Returns the number of answers that the user has received. */
  get delivered(): number {
    return this.rig.mail.filter(({ kind }) => kind === ANSWER).length;
  }

  /** Gives all bridges a new record of the cluster, which lists only `kept`. */
  keepOnly(
    cluster: string,
    kept: string,
    { isRemembered = true, untilWallUs = this.rig.nowUs + this.rig.wallOffsetUs } = {},
  ): void {
    const { rig, specs } = this;
    const bridges = specs.filter(({ types }) => types.includes('bridge'));
    const dropped = bridges.find((spec) => spec.cluster === cluster && spec.name !== kept)!;
    const remaining = specs.filter((spec) => spec !== dropped);
    const recordOf = (name: string) =>
      recordFor(rig.cast, remaining, name, { version: { epoch: 1, version: name === cluster ? 2 : 1 } });
    const former = { bridge: rig.peer(dropped.name), untilWallUs };
    for (const spec of bridges.filter((one) => one !== dropped)) {
      const { attestations, seeds, models, peerings } = rig.node(spec.name).given;
      const body = {
        admitted: [],
        certificate: null,
        departed: null,
        overrides: { attestations, seeds, models, peerings, record: recordOf(spec.cluster) },
        partners: this.clusters.filter((name) => name !== spec.cluster).map(recordOf),
        formerBridges: spec.cluster === cluster && isRemembered ? [former] : null,
      };
      const owner = rig.peer(`operator 1 of ${spec.cluster}`);
      rig.deliver(envelopeOf(DOCUMENTS, owner, rig.peer(spec.name), body, { n: ++this.n }));
    }
    rig.pump();
  }

  /** Returns the next version of a peering. Null makes it free. */
  reprice(one: string, other: string, micros: number | null): Peering {
    const price = micros === null ? null : { ...PRICE, leftMicros: micros, rightMicros: micros };
    return peeringFor(this.rig.cast, this.specs, one, other, { price, version: 2 });
  }

  /** Delivers a repriced peering, revoked if `isOver`, to the bridges of the `informed` clusters. */
  agree(
    one: string,
    other: string,
    microsPerThousand: number,
    isOver = false,
    informed = [one, other],
  ): void {
    const { rig } = this;
    const { cast } = rig;
    const peering = this.reprice(one, other, microsPerThousand);
    const hash = peeringHash(cast, peering);
    const { genesis } = rig.node(`${one}-1`).config;
    const signatures = signByOperators(cast, genesis, revocationHash(cast, hash));
    const revocation = isOver ? { peering: hash, signatures } : null;
    for (const cluster of informed)
      for (const i of [1, 2])
        rig.deliver(
          envelopeOf(PEERING, rig.peer(`${one}-1`), rig.peer(`${cluster}-${i}`), { peering, revocation }),
        );
    rig.pump();
  }

  /** Returns the debt of `other` to the node's cluster, summed over the node's statements. */
  owedTo(node: string, other: string): number {
    const held = this.held(node, other);
    if (held === undefined) return 0;
    const isLeft = held.account.left === this.rig.node(node).bridge!.agreements.own;
    const sum = held.statements.reduce((total, one) => total + one.leftMicros - one.rightMicros, 0);
    return isLeft ? sum : -sum;
  }

  /** Records at a bridge, as an operator of `by`, a payment for `requests` requests. Returns the error, '' or null for no reply. */
  remit(
    by: string,
    node: string,
    requests: number,
    reference = 'bank',
    changes: Partial<Payment> = {},
  ): string | null {
    const { rig } = this;
    const operator = rig.peer(`operator 1 of ${by}`);
    const { account } = this.held(
      `${by}-1`,
      this.clusters.find((cluster) => cluster !== by)!,
    )!;
    const terms = termsOfPayment(account, {
      isToLeft: account.left === rig.node(`${by}-1`).bridge!.agreements.own,
      isReversal: false,
      repeat: 0,
      micros: requests * REQUEST_MICROS,
      wallUs: rig.nowUs + rig.wallOffsetUs,
      enteredWallUs: rig.nowUs + rig.wallOffsetUs,
      reference,
      ...changes,
    });
    const signature = rig.cast.sign(operator, nameOf(rig.cast, 'remittance', terms));
    const remittance: Remittance = { ...terms, operator, signature };
    rig.deliver(envelopeOf(REMITTANCE, operator, rig.peer(node), remittance, { n: ++this.n }));
    rig.pump();
    const answer = rig.mail.findLast(({ kind, n }) => kind === REMITTANCE_RESULT && n === this.n);
    return answer === undefined ? null : inEnglish((answer.body as RemittanceResult).fault);
  }
}

const PRICE = { currency: 'EUR', leftMicros: PRICE_MICROS, rightMicros: PRICE_MICROS };

function modelOf(clusters: readonly string[], cluster: string): string {
  return ['a', 'b', 'c'][clusters.indexOf(cluster)]!;
}
