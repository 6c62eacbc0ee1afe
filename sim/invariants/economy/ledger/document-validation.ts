import type { Brought, Taken } from '../../../../core/economy/ledger/ledger.ts';
import type { LedgerDocument, Spending } from '../../../../core/economy/ledger/documents.ts';
import type { Envelope } from '../../../../core/kernel/envelope.ts';
import { kindOf } from '../../../../core/schema/kinds.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { Invariant, mayForget } from '../../invariant.ts';
import { KnownAccounts, type Begun } from '../usage/accounts.ts';
import { findBrokenRule } from '../usage/tariff-rules.ts';
import { indexOfLedger, signatureOf } from './ledger-index.ts';

/** Operators bring documents to a node, and hear what is wrong with each. */
const LEDGER_BROUGHT = kindOf('REQUEST', 11);
const LEDGER_TAKEN = kindOf('RESPONSE', 28);

const [SECOND_US, HOUR_US] = [1_000_000, 3_600_000_000];
/** What a node says that has no room, or a disk that fails: nothing of the document itself. */
const BUSY = /full|disk/;
/** Purposes by number: what may be bought abroad, and what goes to a subscriber. */
const MAY_LEAVE: readonly number[] = [0, 1];
const REBATE = 4;
/** The `sort` of a payment's reversal, which is the only reversal that simulated operators enter. */
const PAYMENT = 2;

/** What a node is to say of a document: '' if it is good, or why not; null: who knows. */
type Expected = string | null;

/** R2-3, R2-4, R2-8, R2-10: what operators bring, and what they hear. */
export class MoneyEntered extends Invariant {
  readonly name = 'money-entered';
  readonly promise =
    'a node takes from operators what the rules of money allow, and all of that, and says so when it is on its disk';
  readonly watches = { handled: [LEDGER_BROUGHT], sent: [LEDGER_TAKEN] } as const;
  private readonly accounts = new KnownAccounts();
  /** By question: what was brought, and what is to be said of it. */
  private readonly brought = new Map<string, { documents: Brought['documents']; expected: Expected[] }>();

  override onHandled(world: World, envelope: Envelope): void {
    const machine = world.machines[envelope.to];
    if (machine === undefined || machine.adversary !== null) return;
    const { documents } = envelope.body as Brought;
    const tariffs = [...this.accounts.tariffsOf(machine)];
    const expected = documents.map((document) => {
      if (Object.values(document).filter((one) => one !== null).length !== 1)
        return 'it does not state exactly one thing';
      // What it has already it takes again.
      if (findHeld(machine, document) !== undefined) return '';
      const fault = judge(world, machine, document, tariffs);
      const { tariff } = document;
      if (fault === '' && tariff !== null) tariffs.push({ tariff, fromWallUs: tariff.fromWallUs });
      return fault;
    });
    this.brought.set(keyOf(envelope), { documents, expected });
  }

  override onSent(world: World, envelope: Envelope): void {
    const key = keyOf(envelope);
    const told = this.brought.get(key);
    if (told === undefined) return;
    this.brought.delete(key);
    const machine = world.machines[envelope.from];
    const { name } = machine.spec;
    const { faults } = envelope.body as Taken;
    told.documents.forEach((document, i) => {
      const [said, expected] = [faults[i], told.expected[i]];
      const what = Object.entries(document).find(([, one]) => one !== null)?.[0] ?? 'blank document';
      this.checked++;
      if (said === '') {
        if (expected !== '' && expected !== null)
          this.violate(world, `${name} takes a ${what} from operators, although ${expected}`);
        const held = findHeld(machine, document);
        const isThere = held !== undefined && machine.platter.records.has(`ledger/${held}`);
        if (!isThere && !mayForget(world, name))
          this.violate(world, `${name} says that it has a ${what}, which is not on its disk`);
      } else if (expected === '' && !BUSY.test(said))
        this.violate(world, `${name} refuses a good ${what}: ${said}`);
    });
  }
}

function keyOf({ origin, n }: Envelope): string {
  return `${origin} ${n}`;
}

/** Under which name a node has a document. */
function findHeld(machine: Machine, document: LedgerDocument): string | undefined {
  return indexOfLedger(machine)?.names.get(signatureOf(document));
}

function judge(
  world: World,
  machine: Machine,
  { tariff, subscription, payment, spending, reversal }: LedgerDocument,
  tariffs: readonly Begun[],
): Expected {
  const { signatures, genesis } = (tariff ?? subscription ?? payment ?? spending ?? reversal)!;
  const founding = world.operators.genesisOf(machine);
  const treasurer = world.treasurers.list.find(({ cluster }) => cluster === machine.cluster);
  if (treasurer !== undefined && genesis !== treasurer.genesis) return 'it is of another cluster';
  if (subscription !== null && subscription.untilWallUs <= subscription.fromWallUs)
    return 'it ends before it begins';
  // Where operators decide together others may be operators by now, and a tariff takes a vote.
  const isDecided = world.scenario.clusters[machine.cluster].governance !== undefined;
  const signers = new Set(
    signatures
      .map(({ operator }) => operator)
      .filter((operator) => isDecided || founding.operators.includes(operator)),
  );
  const threshold = Math.min(founding.threshold, machine.node.config.genesis.threshold);
  const isEntry =
    payment !== null || reversal?.sort === PAYMENT || subscription !== null || (isDecided && tariff !== null);
  if (signers.size < (isEntry ? 1 : threshold)) return 'too few of them have signed it';
  const fault = spending === null ? '' : judgeSpending(spending);
  if (fault !== '' || tariff === null) return fault !== '' || !isDecided ? fault : null;
  const rule = findBrokenRule(tariff, tariffs, machine.node.config.parameters);
  if (rule !== null) return rule;
  const { wallUs } = world.stepper.clockOf(machine);
  const lastWallUs = tariff.fromWallUs - tariff.noticeUs + (tariffs.length === 0 ? HOUR_US : 0);
  if (isDecided || Math.abs(wallUs - lastWallUs) < SECOND_US) return null;
  return wallUs > lastWallUs ? 'it should have been announced before' : '';
}

function judgeSpending({ purpose, subscriber, isImport }: Spending): string {
  if ((purpose === REBATE) !== (subscriber !== null))
    return 'a rebate goes to a subscriber, and nothing else does';
  return isImport && !MAY_LEAVE.includes(purpose) ? 'money for that stays in the region' : '';
}
