/** Reports a node's view of its cluster's decisions to the dashboard. */
import type { Archive } from '../../core/governance/log/archive.ts';
import { ProposalHistories } from '../../sim/record/proposal-histories.ts';
import type { Decisions } from '../../sim/record/decisions.ts';
import { operatorLabel } from '../client/decision-log.ts';
import { nameOf } from '../http/base/http-replies.ts';
import type { LiveNode } from '../node/live-node.ts';
import { archiveOf, decisionHeightOf } from '../ops/decision-height.ts';

export class DecisionReports {
  private readonly live: LiveNode;
  private readonly startedWallUs: number;
  private readonly stories: ProposalHistories;
  private revision = '';

  /** Reported times are relative to `startedWallUs`. */
  constructor(live: LiveNode, startedWallUs: number) {
    this.live = live;
    this.startedWallUs = startedWallUs;
    const { genesis, manifest, parameters } = live.driver.node.given;
    this.stories = new ProposalHistories({
      ...{ cluster: manifest.cluster, pure: live.ids, parameters },
      operatorOf: (operator) => operatorLabel({ ids: live.ids, genesis, archive: this.archive }, operator),
      nodeOf: (node) => nameOf(live, node),
      timeOf: (wallUs) => Math.max(0, wallUs - startedWallUs),
    });
  }

  private get archive(): Archive | null {
    return archiveOf(this.live);
  }

  /** The height of the node's decision log, or null if it has no charter. */
  get height(): number | null {
    return decisionHeightOf(this.live);
  }

  /** Returns all decisions if anything has changed since the last call, and otherwise null. */
  takeNews(): Decisions | null {
    const { archive, stories } = this;
    if (archive === null) return null;
    const wallUs = Date.now() * 1_000;
    stories.look(Math.max(0, wallUs - this.startedWallUs), wallUs, [archive]);
    stories.findPrices([this.live.driver.node]);
    if (stories.revision === this.revision) return null;
    this.revision = stories.revision;
    return stories.told;
  }
}
