/**
 * Accounts for lost records with the help of other nodes (R6.1-12).
 *
 * A node whose log is damaged boots with its intact records and a new epoch, like a restored backup. Ordinary replication
 * then fetches the rest, and the new epoch keeps its pods and API keys from counting until it has. This file decides when
 * each part of the loss is made up. A node that has no peer to learn from does not boot at all.
 */
import type { Logger } from 'pino';
import { memberCardsOf } from '../../core/board/supply.ts';
import { HOST_TYPES } from '../../core/economy/api-keys/state.ts';
import { billingStatusOf } from '../../core/economy/usage/completeness.ts';
import { isStarted } from '../../core/membership/members.ts';
import { hasLease, lacksMetadata } from '../../core/pods/metadata/lease.ts';
import { isDeletedOrExpired } from '../../core/pods/metadata/metadata.ts';
import { LiveIds, readIdentity } from '../base/identity.ts';
import { liveBoard } from '../cluster/live-board.ts';
import { readState } from '../cluster/state-file.ts';
import { readAuthority } from '../cluster/stored-authority.ts';
import { adviseSalvage, type Loss, type LossPart } from '../devices/loss.ts';
import { readDocuments } from '../folder/documents.ts';
import type { LiveNode } from '../node/live-node.ts';
import { rosterOf, type RosterEntry } from '../node/roster.ts';
import { fetchReport, isUp } from '../ops/cluster-view.ts';
import { shellWord } from '../ops/problem.ts';
import { summariseRecords } from '../ops/service-report.ts';

const CHECK_MS = 1_000;
const MAX_ASKED = 8;

/** Throws unless the folder's cluster has another node that could have the lost records. */
export function checkRecoverable(folder: string, loss: Loss): void {
  if (!('ledger' in loss || 'policies' in loss)) return;
  const roles = readRoles(folder);
  if (roles !== null) checkSources(folder, loss, roles);
}

/** Throws if a copied folder would close its cluster, so that its owner can first confirm that it was only moved (R6.1-14). */
export function checkCopy(folder: string): void {
  const [own, ...others] = readRoles(folder) ?? [];
  if (own === undefined) return;
  const isOnly = (wanted: readonly string[]): boolean => {
    const hasRole = (roles: readonly string[]): boolean => roles.some((role) => wanted.includes(role));
    return hasRole(own) && !others.some(hasRole);
  };
  if (isOnly(['pod-host']) || isOnly(HOST_TYPES))
    throw new Error(
      'The folder is a copy, and no other node can confirm that it has all locks and revocations. ' +
        `If the node was stopped before the copy was made, and has not run since:\n  watershed node confirm-move ${shellWord(folder)} --yes\n` +
        `If the copy may be outdated, void earlier grants and API keys, and let the operators resubmit their entries:\n  watershed node salvage ${shellWord(folder)} --yes`,
    );
}

/** Returns the roles of this node, and then those of each other member. */
function readRoles(folder: string): (readonly string[])[] | null {
  const ids = new LiveIds([]);
  const documents = readDocuments(folder, ids);
  const state = readState(folder, ids);
  // Without a board, only the running node learns of the other members.
  if (documents === null || state === null) return null;
  const authority = readAuthority([folder], documents.genesis, ids);
  const cards = memberCardsOf(liveBoard(ids, () => authority).adopt(state.board));
  const self = ids.peerOf(readIdentity(folder).id);
  const own = cards.find(({ node }) => node === self);
  const others = cards.filter((card) => card !== own).map(({ roles }) => roles);
  return [own?.roles ?? [], ...others];
}

/** @param roles the roles of this node, and then those of each other member */
function checkSources(folder: string, loss: Loss, [own, ...others]: readonly (readonly string[])[]): void {
  const isOnlyHost = own!.includes('pod-host') && !others.some((roles) => roles.includes('pod-host'));
  const cause = (isOnlyHost && loss.policies) || (others.length === 0 && loss.ledger);
  if (cause)
    throw new Error(
      `The node has lost records (${cause}), and no other node has them. It does not run without them, because they may include revocations. ` +
        `If its disk is not mounted, mount it and start again. ${adviseSalvage(folder, '\n  ')}`,
    );
}

export class Recovery {
  private readonly live: LiveNode;
  private readonly log: Logger;
  private readonly onFailed: (error: Error) => void;
  private timer: NodeJS.Timeout | undefined;
  private isClosed = false;

  constructor(live: LiveNode, log: Logger, onFailed: (error: Error) => void) {
    this.live = live;
    this.log = log;
    this.onFailed = onFailed;
  }

  start(): void {
    for (const cause of new Set(Object.values(this.live.disk.loss)))
      this.log.warn(`the node has lost records (${cause}); see \`watershed node status\``);
    this.schedule();
  }

  close(): void {
    this.isClosed = true;
    clearTimeout(this.timer);
  }

  private schedule(): void {
    if (this.isClosed || Object.keys(this.live.disk.loss).length === 0) return;
    this.timer = setTimeout(
      () => void this.check().then(() => this.schedule(), this.onFailed),
      CHECK_MS,
    ).unref();
  }

  private async check(): Promise<void> {
    const { live } = this;
    const { loss } = live.disk;
    if (!isStarted(live.driver.node) || live.room.isFull) return;
    const roster = rosterOf(live);
    const others = roster.slice(1);
    // The lost records may have included the removal of the last other host.
    if (live.board !== null)
      checkSources(
        live.folder,
        loss,
        roster.map(({ types }) => types),
      );
    const parts: LossPart[] = [];
    if ('ledger' in loss && (await this.hasLedger(others))) parts.push('ledger');
    if ('policies' in loss && hasPolicies(live)) parts.push('policies');
    if ('replicas' in loss && !('policies' in loss) && hasReplicas(live)) parts.push('replicas');
    if ('usage' in loss && hasUsage(live, others)) parts.push('usage');
    if (parts.length === 0 || this.isClosed) return;
    await live.disk.accountFor(parts);
    this.log.info({ parts }, 'recovered lost records from other nodes');
  }

  /** Returns true if this node has the ledger and the decisions of a member that has lost none. */
  private async hasLedger(others: readonly RosterEntry[]): Promise<boolean> {
    const { live } = this;
    const asked = others.filter(isUp).slice(0, MAX_ASKED);
    const reports = await Promise.all(asked.map((member) => fetchReport(live, member)));
    const own = summariseRecords(live);
    const healthy = reports.flatMap((report) =>
      report?.records?.isRecovering === false ? report.records : [],
    );
    return (
      healthy.some(({ ledgerSum }) => ledgerSum === own.ledgerSum) &&
      healthy.every(({ decisions }) => decisions <= own.decisions)
    );
  }
}

/** A lease shows that this host knows all that a majority has stored, unless it granted the lease to itself. */
function hasPolicies({ driver }: LiveNode): boolean {
  const { node } = driver;
  const now = driver.readClocks();
  if (node.pods === null) return true;
  const hasLearnt = [...node.pods.peerHosts.values()].some(({ grantedUs }) => grantedUs >= 0);
  return hasLearnt && hasLease(node, node.pods, now) && !lacksMetadata(node, node.pods, now);
}

/** Returns true if each chunk without a record belongs to a pod that is deleted, or that another host has. */
function hasReplicas({ driver, disk }: LiveNode): boolean {
  const { pods } = driver.node;
  if (pods === null) return true;
  return disk.podsWithStrays.every((pod) => {
    const entry = pods.entries.get(pod);
    if (entry === undefined) return false;
    return (
      isDeletedOrExpired(entry, driver.readClocks()) ||
      [...entry.others.values()].some(({ print }) => print !== '')
    );
  });
}

function hasUsage({ driver, disk }: LiveNode, others: readonly RosterEntry[]): boolean {
  return (
    disk.scrub?.faults.has('usage') === false &&
    driver.node.gateway !== null &&
    others.some(({ types }) => types.includes('gateway')) &&
    billingStatusOf(driver.node, driver.readClocks())?.gap === null
  );
}
