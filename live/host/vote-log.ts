/** Logs each proposal when the node first sees it, and again when it has been counted or dropped. */
import type { Logger } from 'pino';
import { OUTCOMES, CLUSTER } from '../../core/governance/documents/documents.ts';
import { nameOf } from '../../core/governance/documents/hashes.ts';
import { isCounted } from '../../core/governance/log/chain.ts';
import { isStarted } from '../../core/membership/members.ts';
import type { LiveNode } from '../node/live-node.ts';
import { type OpenVote, openVotesIn } from '../ops/governance-report.ts';
import type { Archive } from '../../core/governance/log/archive.ts';

export class VoteLog {
  private readonly live: LiveNode;
  private readonly log: Logger;
  private readonly archiveOf: (live: LiveNode) => Archive | null;
  private open: readonly OpenVote[] = [];
  /** The number of decisions at the last check. Null until the stored ones are loaded, which are not logged again. */
  private height: number | null = null;

  constructor(live: LiveNode, log: Logger, archiveOf: VoteLog['archiveOf']) {
    this.archiveOf = archiveOf;
    this.live = live;
    this.log = log;
  }

  /** Titles are written by operators, so they are logged as fields and never as part of the message. */
  check(): void {
    const { live, log, open: before } = this;
    if (!isStarted(live.driver.node)) return;
    const archive = this.archiveOf(live);
    const scope = archive?.charter.scope;
    const decisions = archive?.decisions ?? [];
    for (const { entry } of decisions.slice(this.height ?? decisions.length)) {
      if (entry.proposal === null || entry.count === null) continue;
      const { yes, no, outcome } = entry.count;
      const proposal = nameOf(live.ids, 'proposal', entry.proposal).slice(0, 8);
      log.info(
        { proposal, scope, title: entry.proposal.title, yes, no },
        `vote counted: ${OUTCOMES[outcome]}`,
      );
    }
    this.height = decisions.length;
    this.open = openVotesIn(live, archive);
    for (const { id, title, author, changes, closesMs } of without(this.open, before))
      log.warn(
        { proposal: id.slice(0, 8), scope, title, author, changes },
        `a vote is open until ${new Date(closesMs).toISOString()}; see \`watershed decisions${scope === CLUSTER ? '' : ' --scope council'}\``,
      );
    for (const { id, title } of without(before, this.open))
      if (archive !== null && !isCounted(archive.chain, id))
        log.info({ proposal: id.slice(0, 8), title }, 'proposal dropped without a count');
  }
}

function without(votes: readonly OpenVote[], others: readonly OpenVote[]): OpenVote[] {
  return votes.filter(({ id }) => others.every((other) => other.id !== id));
}
