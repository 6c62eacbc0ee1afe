/**
 * Sends a node the documents that a key folder has and the node lacks, decisions first. If the cluster
 * waits for this operator, it then states that the operator has resubmitted.
 */
import type { LedgerDocument } from '../../../core/economy/ledger/documents.ts';
import { inResubmissionStages } from '../../../core/economy/ledger/kept-entries.ts';
import { nameOfDocument } from '../../../core/economy/ledger/names.ts';
import { codeOf, explain, type Reason } from '../../../core/wording/reason.ts';
import { counted } from '../../../formats/quantity-text.ts';
import type { LiveIds } from '../../base/identity.ts';
import type { KeptDifference } from '../../base/name-sums.ts';
import { nameOfTrustDocument, takesRights, type TrustDocument } from '../../../core/board/trust-documents.ts';
import { Caller, CallFailed, readFrom, rejection } from '../caller.ts';
import { DecisionLog } from '../decision-log.ts';
import {
  checkResubmission,
  resubmitDecisions,
  resubmitEntries,
  resubmitTrust,
  stateResubmitted,
} from '../resubmission.ts';
import { FolderSync, type OperatorFolder, type ReadRoute } from './folder-sync.ts';
import { documentsOfLog, findMissing } from './kept-log.ts';
import type { RollbackCard } from '../../base/resubmission-json.ts';

/** Refusals that may pass. They stop a resubmission, because a later stage must not overtake the refused entry. */
const TRANSIENT = ['disk-busy', 'disk-write-failed', 'ledger-full', 'waiting-for-disk', 'applied-not-stored'];
const MAX_WARNINGS = 10;
const ACKNOWLEDGE = "a node's owner can open the cluster with `watershed node acknowledge-restore DIR --yes`";

/** Brings the folder and the node at `url` up to date with each other. Returns true if the node got any decision. */
export async function syncWithNode(operator: OperatorFolder, url: string): Promise<boolean> {
  const caller = await Caller.open(url, operator.identity);
  const resubmission = new Resubmission(operator, caller);
  try {
    await resubmission.run();
  } catch (error) {
    if (!(error instanceof CallFailed)) throw error;
    if (resubmission.hasBegun && error.code !== 'NOT_ADMITTED')
      operator.warn(
        `your resubmission is incomplete, and continues with your next command: ${error.message}`,
      );
  }
  return resubmission.hasSentDecisions;
}

/** Returns true if a node may have refused a key because it has lost its admission. A closed cluster says NOT_READY. */
export function mayBeUnknownKey(error: unknown): boolean {
  return error instanceof CallFailed && (error.code === 'NOT_ADMITTED' || error.code === 'NOT_READY');
}

class Resubmission {
  /** True once the node is known to lack something. */
  hasBegun = false;
  hasSentDecisions = false;
  private readonly caller: Caller;
  private readonly sync: FolderSync;
  private readonly read: ReadRoute;

  constructor(operator: OperatorFolder, caller: Caller) {
    this.caller = caller;
    this.sync = new FolderSync(operator, caller.card.genesis, caller.ids);
    this.read = (path) => readFrom(caller.url, path, operator.identity, caller.card.id);
  }

  async run(): Promise<void> {
    const { sync } = this;
    const difference = await this.compare();
    const hasDecisions = sync.hasSameLog(difference) || (await this.exchangeLogs());
    const lacking = sync.keepEntries(difference);
    const { rollback } = difference;
    const accepted = await this.sendTrust(sync.trust.merge(difference.trust), rollback?.wallUs);
    if (accepted > 0 && difference.isAwaited)
      sync.operator.note(`resubmitted ${counted(accepted, 'change', 'changes')} of trust levels or peerings`);
    const hasWork = lacking.length > 0 || difference.isAwaited;
    const wasLast = hasWork && (await this.resubmit(lacking, hasDecisions));
    if (!wasLast && (rollback?.state ?? 'open') !== 'open')
      sync.operator.warn(
        'the cluster is closed, and its balances lack the resubmitted entries until it opens',
      );
  }

  /** Returns the number of documents that the node has accepted. */
  private async sendTrust(documents: readonly TrustDocument[], rollbackWallUs = 0): Promise<number> {
    const { caller, sync } = this;
    const refusals: Refusal[] = [];
    let accepted = 0;
    for (const document of documents) {
      this.hasBegun = true;
      const reason = await resubmitTrust(caller, document);
      if (reason === '') {
        accepted++;
        continue;
      }
      if (TRANSIENT.includes(codeOf(reason) ?? '')) throw rejection(caller.card.name, reason);
      const name = nameOfTrustDocument(sync.ids, document);
      const { ruling, batch } = document;
      // Without a rollback, this is a new node, which takes nothing from former operators.
      const isLost = (ruling?.wallUs ?? batch!.terms.fromWallUs) <= rollbackWallUs;
      if (codeOf(reason) === 'batch-expired') sync.trust.drop(new Set([name]));
      else if (isLost) refusals.push({ name, what: describeTrust(sync.ids, document), reason });
    }
    this.reportRefusals(refusals);
    return accepted;
  }

  /** Returns true if the cluster has waited only for this operator. */
  private async resubmit(lacking: readonly LedgerDocument[], hasDecisions: boolean): Promise<boolean> {
    const { caller, sync } = this;
    this.hasBegun = true;
    const names = lacking.map((entry) => nameOfDocument(sync.ids, entry));
    const check = await checkResubmission(caller, names);
    const wanted = new Set(check.lacking);
    const entries = lacking.filter((_, i) => wanted.has(names[i]!));
    let refusals = await this.sendEntries(entries);
    const mayState = check.isAwaited && hasDecisions && this.mayVouch(check.rollback!);
    if (mayState) {
      await stateResubmitted(caller, check);
      // While it waited for this operator, an open cluster refused earlier unlocks and erasures.
      refusals = await this.sendEntries([...refusals.keys()]);
    }
    this.reportRefusals([...refusals].map(([entry, reason]) => refusalOf(sync.ids, entry, reason)));
    const accepted = entries.length - refusals.size;
    if (accepted > 0 && check.rollback !== null)
      sync.operator.note(`resubmitted ${counted(accepted, 'ledger entry', 'ledger entries')}`);
    if (mayState)
      sync.operator.note(describeProgress(caller.card.cluster, refusals.size, check.missing.length - 1));
    return mayState && check.missing.length === 1;
  }

  /** A restored node does not know an operator that was admitted after its backup, until it has that decision. */
  private compare(): Promise<KeptDifference> {
    const { caller, sync } = this;
    return sync.compare(this.read).catch(async (error: unknown) => {
      if (!mayBeUnknownKey(error) || sync.keptLog.length === 0 || !(await this.read('/v1/node'))['rollback'])
        throw error;
      await resubmitDecisions(caller, sync.keptLog);
      this.hasSentDecisions = true;
      return sync.compare(this.read);
    });
  }

  /** Returns false if the node has refused a kept decision. */
  private async exchangeLogs(): Promise<boolean> {
    const { caller, sync } = this;
    const { folder, warn } = sync.operator;
    let log = await this.readLog();
    const missing = documentsOfLog(findMissing(folder, log));
    if (missing.length > 0) {
      this.hasBegun = true;
      const errors = await resubmitDecisions(caller, missing);
      this.hasSentDecisions = true;
      log = await this.readLog();
      const [refused] = findMissing(folder, log).chosen;
      // The decisions of a fork are not in force until it is settled, and the commands report it.
      if (refused !== undefined && log.rivals.length === 0) {
        const what = refused.decision === null ? 'the charter' : `decision ${refused.decision.entry.height}`;
        const reason = errors.find((error) => error !== '') ?? 'it has another';
        warn(`${caller.card.name} refuses ${what}, which your key folder has: ${reason}`);
        return false;
      }
    }
    sync.keepLog(log);
    return true;
  }

  private async readLog(): Promise<DecisionLog> {
    return new DecisionLog(await this.read('/v1/decisions'), this.sync.ids, this.caller.card.name);
  }

  /** Returns the entries that the node has refused, with its reasons. */
  private async sendEntries(entries: readonly LedgerDocument[]): Promise<Map<LedgerDocument, Reason>> {
    const { caller } = this;
    const refusals = new Map<LedgerDocument, Reason>();
    for (const stage of inResubmissionStages(entries)) {
      const errors = await resubmitEntries(caller, stage);
      const transient = errors.find((error) => TRANSIENT.includes(codeOf(error) ?? ''));
      if (transient !== undefined) throw rejection(caller.card.name, transient);
      for (const [i, entry] of stage.entries()) if (errors[i] !== '') refusals.set(entry, errors[i]!);
    }
    return refusals;
  }

  /** A refused document is sent again with each command, but reported once. */
  private reportRefusals(refusals: readonly Refusal[]): void {
    const { sync } = this;
    const reported = new Set(sync.state.refused);
    const news = refusals.filter(({ name }) => !reported.has(name)).slice(0, MAX_WARNINGS);
    for (const { what, reason } of news)
      sync.operator.warn(`the cluster has lost ${what}, and refuses it now: ${explain(reason)}`);
    if (news.length > 0) sync.updateState({ refused: [...reported, ...news.map(({ name }) => name)] });
  }

  private mayVouch({ wallUs, state }: RollbackCard): boolean {
    const { operator, state: kept } = this.sync;
    if (wallUs > (kept.completeAfterWallUs ?? Infinity)) return true;
    if (state !== 'open')
      operator.warn(
        `${operator.folder} may lack what you signed before the restore, so it does not count as resubmitted. Use the key folder in which you last worked. If there is none, ${ACKNOWLEDGE}`,
      );
    return false;
  }
}

interface Refusal {
  readonly name: string;
  readonly what: string;
  readonly reason: Reason;
}

function refusalOf(ids: LiveIds, entry: LedgerDocument, reason: Reason): Refusal {
  const name = nameOfDocument(ids, entry);
  const kind = entry.kind === 'reversal' ? `reversal of a ${entry.entryKind}` : entry.kind;
  return { name, what: `the ${kind} ${name.slice(0, 8)}`, reason };
}

function describeTrust(ids: LiveIds, document: TrustDocument): string {
  if (document.ruling !== null)
    return `a ruling on the node ${ids.idOf(document.ruling.subject).slice(0, 12)}`;
  return takesRights(document) ? 'the end of a peering' : 'a peering offer';
}

function describeProgress(cluster: string, refused: number, missing: number): string {
  const result =
    refused === 0
      ? 'now has everything in your key folder'
      : `has refused ${counted(refused, 'entry', 'entries')} of your key folder`;
  const rest = missing === 0 ? '' : `; it still waits for ${counted(missing, 'other operator')}`;
  return `${cluster} was restored, and ${result}${rest}`;
}
