/**
 * A soak of billing between two clusters of real processes. Members chat throughout a schedule of faults, and record what
 * they are told. Their bills and both clusters' statements, as the commands print them, must then agree with that record.
 */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expect } from 'chai';
import { itLong } from '../../support/long.ts';
import { eventually, Hosts } from '../hosts.ts';
import { ScriptedServer } from '../upstream/scripted-server.ts';
import { findBillErrors, readBills } from './bills.ts';
import { MONTH_MS, startTrade } from './clusters.ts';
import { scheduleOf, type PastFault } from './faults.ts';
import { answerSlowly, ChatLoad, describeChat, type Chat } from './members.ts';
import { Account, findAccountErrors, findSettlementErrors } from './statements.ts';

const ANSWERS_BETWEEN_FAULTS = 50;
const SHOWN_ERRORS = 40;

describe('a soak with price changes, kills, a restore, pauses and full disks', function () {
  this.timeout(900_000);
  let hosts: Hosts;
  let upstream: ScriptedServer;
  let load: ChatLoad | undefined;

  before(function () {
    if (spawnSync('prlimit', ['--version']).status !== 0) this.skip();
  });

  beforeEach(async () => {
    hosts = new Hosts();
    upstream = await ScriptedServer.start(answerSlowly);
  });

  afterEach(async () => {
    await Promise.all([load?.stop(), hosts.close(), upstream.stop()]);
  });

  async function soak(bridges: number): Promise<void> {
    const trade = await startTrade(hosts, upstream.url, bridges);
    const { town, lab, members } = trade;
    const debtor = new Account(town, lab);
    const creditor = new Account(lab, town);
    const faults: PastFault[] = [];
    load = new ChatLoad(town.hosts[0].url, members);
    await load.untilAnswered(ANSWERS_BETWEEN_FAULTS);
    for (const fault of scheduleOf(trade, join(hosts.root, 'backups'))) {
      const fromMs = Date.now();
      await fault.inject();
      faults.push({ ...fault, fromMs, untilMs: Date.now() });
      await load.untilAnswered(ANSWERS_BETWEEN_FAULTS);
      await debtor.read();
      await creditor.read();
    }
    await load.stop();

    const endedMs = Date.now();
    const isClosed = async (): Promise<boolean> => {
      await debtor.read();
      await creditor.read();
      return debtor.isClosed(endedMs) && creditor.isClosed(endedMs);
    };
    await eventually('the last statement', isClosed, 4 * MONTH_MS);

    const { chats } = load;
    const errors = [
      ...findAccountErrors(debtor, creditor),
      ...findSettlementErrors(chats, faults, creditor),
      ...findBrokenStreams(chats, faults),
      // Clients do not retry this refusal, so no passing fault may cause it.
      ...chats.filter(({ error }) => error?.includes('model_not_found')).map(describeChat),
    ];
    for (const member of members) {
      const own = chats.filter((chat) => chat.member === member);
      errors.push(...findBillErrors(own, await readBills(town, member, own)));
    }
    const report = [...errors.slice(0, SHOWN_ERRORS), ...faults.map(describeFault)].join('\n');
    expect(errors.length, report).to.equal(0);
  }

  itLong('bills and settles every answer once, with one bridge in each cluster', () => soak(1));
  itLong('bills and settles every answer once, with two bridges in each cluster', () => soak(2));
});

/** A stream that has begun survives a pause, a price change and a clean stop (R5.3-5). */
function findBrokenStreams(chats: readonly Chat[], faults: readonly PastFault[]): string[] {
  const breaking = faults.filter(({ kills, fillsDisk }) => kills !== undefined || fillsDisk);
  return chats
    .filter(({ firstPieceMs, error }) => firstPieceMs !== null && error !== null)
    .filter(
      (chat) => !breaking.some(({ fromMs, untilMs }) => fromMs <= chat.endedMs && chat.startedMs <= untilMs),
    )
    .map((chat) => `${describeChat(chat)} broke`);
}

function describeFault({ name, fromMs, untilMs }: PastFault): string {
  return `fault at ${new Date(fromMs).toISOString()} for ${untilMs - fromMs} ms: ${name}`;
}
