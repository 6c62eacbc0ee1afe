/** Describes one node's status and requests for the live recorder. The messages contain no prompts or answers. */
import { recordsOf } from '../../core/economy/ledger/accounts.ts';
import type { Envelope } from '../../core/kernel/envelope.ts';
import { READY } from '../../core/node/node-state.ts';
import { NOTE_OUTCOME, NOTES, type NOTED } from '../../core/schema/kinds.ts';
import { refusalOf } from '../../core/schema/notes.ts';
import { REJECTION_CODES, ERROR_CODES, REJECTION_REASONS, STAGES } from '../../core/schema/outcomes.ts';
import type { RequestOutcome } from '../http/inference/gateway-user.ts';
import { nameOf } from '../http/base/http-replies.ts';
import type { LiveNode } from '../node/live-node.ts';
import { viewOf } from '../node/node-view.ts';
import type { NodeReport, RequestEnded, RequestNoted, TraceStep } from './report-messages.ts';
import { standingOf, type StandingReport } from './standing-report.ts';
import { explain, reasonField } from '../../core/wording/reason.ts';

export class NodeReports {
  private readonly live: LiveNode;
  /** The sent and dropped counts at the last status report, by peer id. */
  private readonly lastSent = new Map<string, [number, number]>();
  private lastStanding = '';

  constructor(live: LiveNode) {
    this.live = live;
  }

  /** Returns null unless the note is a routing step of a request. */
  noted(envelope: Envelope<typeof NOTED>, wallUs: number): RequestNoted | null {
    const { live } = this;
    const noted = envelope.body;
    if (noted.note > NOTE_OUTCOME) return null;
    return {
      type: 'note',
      request: `${live.ids.idOf(envelope.origin)}/${envelope.originBoot}/${envelope.n}`,
      step: {
        wallUs,
        node: nameOf(live, live.driver.node.self),
        what: NOTES[noted.note] as TraceStep['what'],
        stage: STAGES[noted.stage]!,
        about: noted.chosen === envelope.from ? null : nameOf(live, noted.chosen),
        refusal: refusalOf(noted),
        struck: noted.rejected.map(({ peer, cluster, reason }) => ({
          node: nameOf(live, peer),
          cluster,
          reason: REJECTION_REASONS[reason]!,
          code: REJECTION_CODES[reason]!,
        })),
      },
    };
  }

  ended(ending: RequestOutcome): RequestEnded {
    const { live } = this;
    const { person, boot, n, question, askedWallUs, endedWallUs, answer, refused, priority } = ending;
    const reason = refused?.detail ?? '';
    const trace = {
      request: `${live.ids.idOf(person)}/${boot}/${n}`,
      askedWallUs,
      endedWallUs,
      ...(ending.firstTokenUs !== undefined && { firstTokenUs: ending.firstTokenUs }),
      ...(answer !== null && { waitedUs: answer.queuedUs }),
      model: question.model,
      outcome: ERROR_CODES[ending.code]!,
      servedBy: answer === null ? null : STAGES[answer.stage]!,
      server: answer === null ? null : nameOf(live, answer.servedBy),
      detail: explain(reason),
      ...reasonField(reason),
    };
    return { type: 'ended', story: trace, priority, computedUs: answer?.computedUs ?? null };
  }

  /** Returns the node's view of models and trust levels if it has changed since the last call, and otherwise null. */
  takeStanding(): StandingReport | null {
    const standing = standingOf(this.live);
    const text = JSON.stringify(standing);
    if (text === this.lastStanding) return null;
    this.lastStanding = text;
    return standing;
  }

  /** `open` counts this gateway's open requests. `decisions` is the decision log's height, or null without a charter. */
  status(open: number, decisions: number | null): NodeReport {
    const { live, lastSent } = this;
    const traffic: [string, number, number][] = [];
    for (const [id, { sent, dropped }] of live.transport.sentTo) {
      const [sentBefore, droppedBefore] = lastSent.get(id) ?? [0, 0];
      if (sent > sentBefore || dropped > droppedBefore)
        traffic.push([id, sent - sentBefore, dropped - droppedBefore]);
      lastSent.set(id, [sent, dropped]);
    }
    const { node } = live.driver;
    return {
      type: 'report',
      state: node.phase === READY ? 'up' : 'starting',
      load: node.compute?.jobs.length ?? 0,
      queued: node.compute === null ? 0 : node.compute.jobs.length - node.compute.running,
      open,
      isDiskFull: live.room.isFull,
      view: viewOf(node, live.names, live.driver.readClocks()),
      decisions,
      isPriced: recordsOf(node).tariffs.length > 0,
      traffic,
    };
  }
}
