import { nameOfRequest } from '../../core/economy/ledger/names.ts';
import { accountBetween } from '../../core/economy/settlement/state.ts';
import type { Envelope } from '../../core/kernel/envelope.ts';
import { ANSWER, CROSS } from '../../core/schema/kinds.ts';
import type { CrossingPrice } from '../../core/schema/request-bodies.ts';
import { genesisHash } from '../../core/trust/genesis.ts';
import { pricedPeeringsOf } from '../invariants/support/priced-peerings.ts';
import {
  keyOfItem,
  requestOf,
  trades,
  tradesBetween,
  tradesOf,
  type Crossing,
  type Trade,
} from '../invariants/economy/settlement/crossings.ts';
import type { World } from '../world/world.ts';
import { StoredAccounts } from './stored-accounts.ts';

/** Settlement uses the first half of a usage record's id. */
const ID_LENGTH = 32;

/** The prices that a bridge has named to another for one request. */
interface Call {
  readonly id: string;
  readonly prices: (CrossingPrice | null)[];
}

/** Records the priced answers that cross borders. It sees every CROSS and ANSWER before any invariant does. */
export class CrossingLog {
  /** Keyed by the two bridges and the request. */
  private readonly calls = new Map<string, Call>();
  /** The priced answers that a bridge has received and not yet passed on, by bridge, request and serving cluster. */
  private readonly received = new Map<string, { readonly trade: Trade; readonly crossing: Crossing }>();

  onSent(world: World, envelope: Envelope): void {
    if (envelope.kind === CROSS && !trades.has(world)) trades.set(world, listTrades(world));
    if (tradesOf(world).length === 0) return;
    if (envelope.kind === CROSS) this.noteCall(world, envelope);
    else if (envelope.kind === ANSWER) {
      this.noteAnswer(world, envelope);
      this.noteDelivery(world, envelope);
    }
  }

  onHandled(world: World, envelope: Envelope): void {
    if (envelope.kind !== ANSWER || tradesOf(world).length === 0) return;
    const owed = this.noteAnswer(world, envelope);
    const { from, to, body } = envelope;
    const key = `${to} ${requestOf(envelope)} ${body.cluster}`;
    if (owed !== null) this.received.set(key, owed);
    // A restarted bridge has discarded the first answer, and its retry may be free.
    else if (this.calls.has(`${to} ${from} ${requestOf(envelope)}`)) this.received.delete(key);
  }

  private noteCall({ machines, identities }: World, envelope: Envelope<typeof CROSS>): void {
    const { from, to, origin, originBoot, n, body } = envelope;
    if (machines[from]?.cluster === machines[to]?.cluster) return;
    const key = `${from} ${to} ${requestOf(envelope)}`;
    const id = nameOfRequest(identities, { origin, originBoot, n, want: body.want }).slice(0, ID_LENGTH);
    this.calls.set(key, { id, prices: [...(this.calls.get(key)?.prices ?? []), body.price ?? null] });
  }

  /** Records the costs of an answer that crosses a border. Returns its crossing, unless the answer may be free. */
  private noteAnswer(
    world: World,
    envelope: Envelope<typeof ANSWER>,
  ): { trade: Trade; crossing: Crossing } | null {
    const { from, to, body } = envelope;
    const call = this.calls.get(`${to} ${from} ${requestOf(envelope)}`);
    if (call === undefined) return null;
    const { machines } = world;
    const server = machines[from].spec.cluster;
    const accounts = tradesBetween(world, server, machines[to].spec.cluster);
    const priced = call.prices.map((price) => {
      const trade = accounts.find(({ account }) => account.currency === price?.currency);
      const micros = Math.floor(((body.contextTokens + body.generatedTokens) * (price?.micros ?? 0)) / 1_000);
      if (trade === undefined || micros === 0) return null;
      const item = { id: call.id, isLeft: trade.between[0] === server };
      const crossing = trade.crossings.get(keyOfItem(item)) ?? { ...item, costs: [], delivery: null };
      trade.crossings.set(keyOfItem(item), crossing);
      if (!crossing.costs.includes(micros)) crossing.costs.push(micros);
      return { trade, crossing };
    });
    return priced.every((one) => one?.trade === priced[0]?.trade) ? priced[0] : null;
  }

  private noteDelivery({ machines, nowUs, events }: World, envelope: Envelope<typeof ANSWER>): void {
    const key = `${envelope.from} ${requestOf(envelope)} ${envelope.body.cluster}`;
    const { trade, crossing } = this.received.get(key) ?? {};
    this.received.delete(key);
    if (crossing?.delivery !== null) return;
    crossing.delivery = { by: machines[envelope.from], atUs: nowUs, event: events };
    trade!.delivered.push(crossing);
  }
}

function listTrades({ scenario, machines, identities, operators }: World): Trade[] {
  return pricedPeeringsOf(scenario).map(({ between: names, currency }) => {
    const [one, other] = names.map((name) =>
      genesisHash(identities, operators.genesisOf(machines.find(({ spec }) => spec.cluster === name)!)),
    );
    const account = accountBetween(one, other, currency);
    const between = account.left === one ? names : names.toReversed();
    return {
      account,
      between,
      bridges: machines.filter(({ spec }) => between.includes(spec.cluster) && spec.types.includes('bridge')),
      disks: new StoredAccounts(identities, account, between[0]),
      crossings: new Map(),
      delivered: [],
    };
  });
}
