/** Two peered clusters: `town` has a tariff and members, and buys their answers from `lab`. */
import { readIdentity } from '../../../live/base/identity.ts';
import {
  approve,
  DEFAULT_PERIODS,
  eventually,
  must,
  peer,
  type Cluster,
  type Host,
  type Hosts,
} from '../hosts.ts';
import type { Json } from '../support/pilot.ts';
import { MODEL, type Member } from './members.ts';

/** The length of a billing month, and of a billing day. */
export const MONTH_MS = 20_000;

/** Prices are in micros per 1,000 tokens. A member reaches the second block in most months. */
export const TARIFF = {
  fixedMicros: 3_000_000,
  freeAnswers: 2,
  prepaidTokens: 20_000,
  firstBlockTokens: 50_000,
  firstPrice: 2_003,
  secondPrice: 4_007,
};

/** The peering's successive prices. Each is over ten times another, so an amount identifies both a chat and a price. */
export const PRICES = [11_003, 120_007, 1_009];

/** A cluster whose first host is its only gateway. */
export interface Side extends Cluster {
  readonly bridges: readonly Host[];
}

export interface Trade {
  readonly town: Side;
  readonly lab: Side;
  readonly members: readonly Member[];
}

function euros(micros: number): string {
  return `${(micros / 1_000_000).toFixed(6)}EUR`;
}

/** `bridges` is their number in each cluster. */
export async function startTrade(hosts: Hosts, upstreamUrl: string, bridges: number): Promise<Trade> {
  const door = await hosts.init('door', 'gateway,index');
  const gpu = await hosts.init('gpu', 'gateway,index,compute', '--model', `${MODEL}=${upstreamUrl}`);
  const town = await formSide(hosts, 'town', door, bridges);
  const lab = await formSide(hosts, 'lab', gpu, bridges);
  await peer(atBridge(town), atBridge(lab), '--import', MODEL, '--price', euros(PRICES[0]));
  await operate(
    town,
    'ledger',
    'tariff',
    '--fixed',
    euros(TARIFF.fixedMicros),
    '--lifeline',
    `${TARIFF.freeAnswers}`,
    '--block',
    `${TARIFF.firstBlockTokens}=${euros(TARIFF.firstPrice)}`,
    '--block',
    euros(TARIFF.secondPrice),
  );
  door.trust();
  const members: Member[] = [];
  for (const name of ['uma', 'vic', 'wen', 'xia']) members.push(await addMember(town, hosts.key(name)));
  return { town, lab, members };
}

async function formSide(hosts: Hosts, name: string, gateway: Host, count: number): Promise<Side> {
  const bridges: Host[] = [];
  for (let i = 1; i <= count; i++) bridges.push(await hosts.init(`${name}-bridge-${i}`, 'bridge'));
  const set = [
    ...DEFAULT_PERIODS,
    `billingMonth=${MONTH_MS}ms`,
    `billingDay=${MONTH_MS}ms`,
    `lifelineRequests=${TARIFF.freeAnswers}`,
  ];
  return { ...(await hosts.form(name, [gateway, ...bridges], { set })), bridges };
}

/** Peerings are signed in the folder of a cluster's first host, which must be a bridge. */
function atBridge(side: Side): Cluster {
  return { ...side, hosts: [...side.bridges] };
}

async function addMember(town: Side, folder: string): Promise<Member> {
  await operate(town, 'ledger', 'subscribe', readIdentity(folder).id, '--prepaid', `${TARIFF.prepaidTokens}`);
  const created = await run(town, 'key', 'create', 'laptop', '--rate', '6000', '--owner', folder);
  return { folder, apiKey: created.trim() };
}

/** Repeats a command at the cluster's gateway until it succeeds, and returns its standard output. */
export async function run({ hosts: [gateway] }: Side, ...words: string[]): Promise<string> {
  return (await eventually(words.join(' '), () => must(...words, ...gateway.gateway))).out;
}

export function operate(side: Side, ...words: string[]): Promise<string> {
  return run(side, ...words, '--key', side.keys[0]);
}

/** Resolves once every bridge lists the new price as in force. */
export async function changePrice({ town, lab }: Trade, price: number): Promise<void> {
  const { out } = await must(
    'cluster',
    'peer',
    lab.name,
    '--import',
    MODEL,
    '--price',
    euros(price),
    '--folder',
    town.bridges[0].folder,
    '--key',
    town.keys[0],
  );
  await approve(atBridge(lab), /^Signed (\S+)\./m.exec(out)![1]);
  for (const { name, folder } of [...town.bridges, ...lab.bridges])
    await eventually(`the new price at ${name}`, async () => {
      const listed: Json = JSON.parse((await must('cluster', 'peer', '--json', '--folder', folder)).out);
      const { leftMicros, rightMicros } = listed['peerings'][0].terms.price;
      return leftMicros === price && rightMicros === price;
    });
}
