import type { LedgerSubmit } from '../../../../core/economy/ledger.ts';
import type { LedgerDocument, Spending } from '../../../../core/economy/ledger/documents.ts';
import type { Envelope } from '../../../../core/kernel/envelope.ts';
import { kindOf } from '../../../../core/schema/kinds.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { hasLostPart } from '../../fault-model/history.ts';
import { ALWAYS } from '../../fault-model/limits.ts';
import { isClosedByRollback, wasOpenedByOrder } from '../../fault-model/restrictions.ts';
import { ADOPTED_TARIFF } from '../../governance/decision-logs.ts';
import { InternalCheck, type Handled, type Sent } from '../../support/invariant.ts';
import { KnownAccounts, type EffectiveTariff } from '../support/accounts.ts';
import { findBrokenRule } from '../support/tariff-rules.ts';
import { indexOfLedger, signatureOf, indexOfWrittenLedger } from '../support/ledger-index.ts';
import { SECOND_US, LATE_US, ownPeerOf } from '../../support/node-conditions.ts';
import { HOUR_US } from '../../support/constants.ts';
import { codeOf, explain } from '../../../../core/wording/reason.ts';
import type { Peer } from '../../../../core/kernel/peers.ts';

/** Operators submit documents to a node, which replies with an error for each invalid one. */
const LEDGER_SUBMIT = kindOf('REQUEST', 11);
const LEDGER_SUBMITTED = kindOf('RESPONSE', 28);

/** Matches rejections caused by capacity or disk failure, not by the document. */
const BUSY: readonly ReturnType<typeof codeOf>[] = ['ledger-full', 'disk-busy', 'disk-write-failed'];
/** The spending purposes that may be paid abroad. The next constant is the purpose of a rebate to a subscriber. */
const MAY_LEAVE: readonly number[] = [0, 1];
const REBATE = 4;

/** The kinds of entry that need the admission threshold of signatures, as do their reversals. */
const NEED_THRESHOLD = ['tariff', 'spending', 'refund', 'notice', 'order'];

/** The expected result for a document: '' if valid, the reason if invalid, or null if either result is acceptable. */
type Expected = string | null;

/** Checks that nodes accept valid ledger documents and reject invalid ones (R2-3, R2-4, R2-8, R2-10). */
export class LedgerDocumentValidationCheck extends InternalCheck {
  readonly name = 'ledger-validation';
  readonly holds = ALWAYS;
  readonly promise =
    'a node accepts exactly the valid ledger documents from operators, and acknowledges each only once it is on disk';
  readonly watches = { handled: [LEDGER_SUBMIT], sent: [LEDGER_SUBMITTED] } as const;
  private readonly accounts = new KnownAccounts();
  /** The submitted documents and their expected results, by request. */
  private readonly submitted = new Map<
    string,
    { documents: LedgerSubmit['documents']; expected: Expected[] }
  >();

  override onHandled(world: World, envelope: Handled<LedgerDocumentValidationCheck>): void {
    const machine = world.machines[envelope.to];
    if (machine === undefined || machine.adversary !== null) return;
    const { documents } = envelope.body;
    const locked = lockedTariffsOf(world, machine);
    const tariffs = this.accounts.tariffsOf(world, machine).filter(({ tariff }) => !locked.includes(tariff));
    // A closed node refuses a whole batch if one of its documents must wait.
    const isMixed = isClosedByRollback(world, machine) && documents.some(({ kind }) => kind !== 'lock');
    // The same holds for an unlock or an erasure that a missing operator may have cancelled.
    const mayNeedSigning =
      wasOpenedByOrder(machine) &&
      documents.some(({ kind }) => ['reversal', 'notice', 'order'].includes(kind));
    const expected = documents.map((document) => {
      // Resubmitting a stored document succeeds.
      if (findHeld(machine, document) !== undefined) return isMixed || mayNeedSigning ? null : '';
      if (isMixed) return document.kind === 'lock' ? null : 'the cluster is closed';
      if (mayNeedSigning && document.kind === 'reversal') return null;
      const error = check(world, machine, document, tariffs);
      if (error === '' && mayNeedSigning) return null;
      if (error === '' && document.kind === 'tariff')
        tariffs.push({ tariff: document, fromWallUs: document.fromWallUs });
      return error;
    });
    this.submitted.set(keyOf(envelope), { documents, expected });
  }

  override onSent(world: World, envelope: Sent<LedgerDocumentValidationCheck>): void {
    const key = keyOf(envelope);
    const reported = this.submitted.get(key);
    if (reported === undefined) return;
    this.submitted.delete(key);
    const machine = world.machines[envelope.from];
    const { name } = machine.spec;
    const { faults: errors } = envelope.body;
    reported.documents.forEach((document, i) => {
      const sent = errors[i];
      const expected = reported.expected[i];
      const what = document.kind;
      this.checked++;
      if (sent === '') {
        if (expected !== '' && expected !== null)
          this.violate(world, `${name} accepts a ${what} although ${expected}`);
        const held = findHeld(machine, document);
        const isThere = held !== undefined && machine.disk.records.has(`ledger/${held}`);
        if (!isThere && !hasLostPart(machine))
          this.violate(world, `${name} acknowledges a ${what} that is not on its disk`);
      } else if (expected === '' && !BUSY.includes(codeOf(sent)))
        this.violate(world, `${name} rejects a valid ${what}: ${explain(sent)}`);
    });
  }
}

/** Returns the adopted tariffs whose timelock has not ended. They bind no other tariff yet. */
function lockedTariffsOf(world: World, machine: Machine): EffectiveTariff['tariff'][] {
  const { wallUs } = world.stepper.clockOf(machine);
  return world.writtenDecisions
    .heardBy(machine, wallUs)
    .own.filter(({ what, fromWallUs }) => what === ADOPTED_TARIFF && fromWallUs > wallUs - LATE_US)
    .flatMap(({ name }) => indexOfWrittenLedger(machine)?.tariffs.get(name) ?? []);
}

function keyOf({ origin, n }: Envelope): string {
  return `${origin} ${n}`;
}

function findHeld(machine: Machine, document: LedgerDocument): string | undefined {
  return indexOfLedger(machine)?.names.get(signatureOf(document));
}

function check(
  world: World,
  machine: Machine,
  document: LedgerDocument,
  tariffs: readonly EffectiveTariff[],
): Expected {
  const { kind, signatures, genesis } = document;
  const founding = world.operators.genesisOf(machine);
  const treasurer = world.treasurers.list.find(({ cluster }) => cluster === machine.cluster);
  if (treasurer !== undefined && genesis !== treasurer.genesis) return 'it belongs to another cluster';
  if (kind === 'subscription' && document.subscriber < 0) return 'its subscriber is a device';
  if (kind === 'subscription' && document.untilWallUs <= document.fromWallUs)
    return 'it ends before it begins';
  // Under governance, the set of operators may have changed, and a tariff needs a vote.
  const isDecided = world.scenario.clusters[machine.cluster].governance !== undefined;
  const signers = new Set(
    signatures
      .map(({ operator }) => operator)
      .filter((operator) => isDecided || founding.operators.includes(operator)),
  );
  const threshold = Math.min(founding.threshold, machine.node.config.genesis.threshold);
  const isEntry =
    !NEED_THRESHOLD.includes(kind === 'reversal' ? document.entryKind : kind) ||
    (isDecided && kind === 'tariff');
  if (signers.size < (isEntry ? 1 : threshold)) return 'too few operators have signed it';
  // These documents are valid only while their block or closure stands.
  if (kind === 'notice' || kind === 'order') return null;
  // Of two drafts that spend the same credit, a node that has one refuses the other.
  if (kind === 'refund' && document.serial < countRefunds(world, machine, document.subscriber))
    return 'the account has had another refund since it was drafted';
  if (
    kind === 'reversal' &&
    document.entryKind === 'tariff' &&
    indexOfLedger(machine)?.tariffs.has(document.entry) !== true
  )
    return 'it names no known tariff';
  const error = kind === 'spending' ? checkSpending(document) : '';
  if (kind !== 'tariff') return error !== '' || !isDecided ? error : null;
  const rule = findBrokenRule(document, tariffs, machine.node.config.parameters);
  if (rule !== null) return rule;
  const { wallUs } = world.stepper.clockOf(machine);
  const lastWallUs = document.fromWallUs - document.noticeUs + (tariffs.length === 0 ? HOUR_US : 0);
  if (isDecided || Math.abs(wallUs - lastWallUs) < SECOND_US) return null;
  return wallUs > lastWallUs ? 'it was announced too late' : '';
}

function countRefunds(world: World, machine: Machine, subscriber: Peer): number {
  const account = ownPeerOf(world, machine, subscriber);
  return indexOfLedger(machine)?.refunds.filter(({ from }) => from === account).length ?? 0;
}

function checkSpending({ purpose, subscriber, isImport }: Spending): string {
  if ((purpose === REBATE) !== (subscriber !== null))
    return 'rebates, and only rebates, must name a subscriber';
  return isImport && !MAY_LEAVE.includes(purpose) ? 'spending for that purpose must stay in the region' : '';
}
