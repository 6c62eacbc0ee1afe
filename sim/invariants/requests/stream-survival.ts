import { PIECE } from '../../../core/schema/kinds.ts';
import type { UserRequest } from '../../people/users/user-request.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { ALWAYS, NEWS_US } from '../fault-model/limits.ts';
import { disturbanceOf } from '../fault-model/pauses.ts';
import { CONSENT_REQUIRED } from '../support/constants.ts';
import { Guarantee, labelOf, OK, type Sent } from '../support/invariant.ts';
import { podHostsOf } from '../support/stored-data.ts';

/** A stream may end with an error once it has nearly reached its limit of ten minutes. */
const LONGEST_STREAM_US = 540_000_000;

/** Checks that a user who has received a first piece also gets the answer, despite pauses and clean stops (R5.3-5). */
export class StreamSurvivalCheck extends Guarantee {
  readonly name = 'streams-survive';
  readonly holds = ALWAYS;
  readonly promise =
    'a stream that has begun ends with its answer, even if nodes or links on its path pause for up to 30 s, or its nodes stop cleanly';
  readonly watches = { sent: [PIECE], ticks: true } as const;
  override readonly subject = 'streams';
  /** The nodes that have sent the first piece of each open stream. */
  private readonly paths = new Map<UserRequest, Machine[]>();

  override onSent(world: World, envelope: Sent<StreamSurvivalCheck>): void {
    if (envelope.body.index > 0) return;
    const request = world.users.requestOf(envelope);
    const sender = world.machines.at(envelope.from);
    if (request === null || sender === undefined) return;
    this.paths.set(request, [...(this.paths.get(request) ?? []), sender]);
  }

  override onTick(world: World): void {
    for (const [request, senders] of this.paths) {
      if (request.code < 0) continue;
      this.paths.delete(request);
      this.judge(world, request, senders);
    }
  }

  private judge(world: World, request: UserRequest, senders: readonly Machine[]): void {
    const { code, want, cluster, askedUs, firstTokenUs, endedUs, refused } = request;
    if (firstTokenUs === null || endedUs - firstTokenUs > LONGEST_STREAM_US) return;
    // A stream that reads pods also depends on their hosts' leases, and ends if its consent or a pod does.
    const readsPods = want.pods.length > 0;
    if (readsPods && (code === CONSENT_REQUIRED || JSON.stringify(refused).includes('pod-deleted'))) return;
    const path = readsPods ? [...senders, ...podHostsOf(world, cluster)] : senders;
    if (disturbanceOf(world, path, readsPods ? askedUs - NEWS_US : askedUs, endedUs) !== 'tolerated') return;
    this.checked++;
    if (code === OK) return;
    const cause = refused === null ? 'its user timed out' : refused.detail;
    this.violate(world, `${labelOf(request)}: a pause or a clean stop breaks its stream (${cause})`, request);
  }
}
