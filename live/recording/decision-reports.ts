/** Reports a node's view of the decisions of its cluster and its council to the dashboard. */
import type { Archive } from '../../core/governance/log/archive.ts';
import { isOfCluster } from '../../core/governance/rules/scopes.ts';
import { ProposalHistories } from '../../sim/record/proposal-histories.ts';
import type { Decisions } from '../../sim/record/decisions.ts';
import { operatorLabel } from '../client/decision-log.ts';
import { nameOf } from '../http/base/http-replies.ts';
import type { LiveNode } from '../node/live-node.ts';
import { archiveOf, councilArchiveOf, decisionHeightOf } from '../ops/decision-height.ts';
import { joinDecisions } from './live-decisions.ts';

export class DecisionReports {
  private readonly live: LiveNode;
  private readonly startedWallUs: number;
  /** Keyed by the hash of the log's charter. */
  private readonly histories = new Map<string, ProposalHistories>();
  private revision = '';

  /** Reported times are relative to `startedWallUs`. */
  constructor(live: LiveNode, startedWallUs: number) {
    this.live = live;
    this.startedWallUs = startedWallUs;
  }

  /** The height of the node's decision log, or null if it has no charter. */
  get height(): number | null {
    return decisionHeightOf(this.live);
  }

  /** Returns all decisions if anything has changed since the last call, and otherwise null. */
  takeNews(): Decisions | null {
    const archives = [archiveOf(this.live), councilArchiveOf(this.live)].filter((one) => one !== null);
    const wallUs = Date.now() * 1_000;
    const all = archives.map((archive) => {
      const history = this.histories.get(archive.chain.id) ?? this.createHistory(archive);
      this.histories.set(archive.chain.id, history);
      history.look(Math.max(0, wallUs - this.startedWallUs), wallUs, [archive]);
      history.findPrices([this.live.driver.node]);
      return history;
    });
    const revision = all.map((one) => one.revision).join();
    if (revision === this.revision) return null;
    this.revision = revision;
    return joinDecisions(all.map(({ decisions }) => decisions));
  }

  /** A council's records have its name, such as `council pilot`, in place of a cluster's. */
  private createHistory({ charter }: Archive): ProposalHistories {
    const { live, startedWallUs } = this;
    const { genesis, manifest, parameters } = live.driver.node.given;
    const [cluster, findArchive] = isOfCluster(charter)
      ? [manifest.cluster, archiveOf]
      : [charter.scope, councilArchiveOf];
    return new ProposalHistories({
      cluster,
      pure: live.ids,
      parameters,
      operatorOf: (operator) =>
        operatorLabel({ ids: live.ids, genesis, archive: findArchive(live) }, operator),
      nodeOf: (node) => nameOf(live, node),
      timeOf: (wallUs) => Math.max(0, wallUs - startedWallUs),
    });
  }
}
