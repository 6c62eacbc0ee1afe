/**
 * Makes timeouts follow a transfer's progress (R5.2-5). An envelope is delivered only with all its blobs, which can take
 * minutes on a slow link. Meanwhile the drivers at both ends report that its bytes are moving, and each report restarts
 * the timeout of whatever waits for that envelope. Deadlines never move.
 */
import { CHECK_US, type Message } from '../base/message.ts';
import { replyTo } from '../base/reply-address.ts';
import type { Envelope } from '../kernel/envelope.ts';
import type { Peer } from '../kernel/peers.ts';
import { record } from '../kernel/shape.ts';
import { WRITING } from '../pods/base/request-state.ts';
import { noteProgress } from '../pods/client/progress.ts';
import { addressOf } from '../pods/operations/operations.ts';
import { prolongWait } from '../requests/search-state.ts';
import { transferringBody } from '../schema/device-bodies.ts';
import * as kinds from '../schema/kinds.ts';
import { DEVICES, REQUESTS } from '../schema/message-classes.ts';
import type { Step } from './node-state.ts';

type Report = Envelope<typeof kinds.TRANSFERRING>;

export const TRANSFER_MESSAGES: readonly Message<Step>[] = [
  {
    kind: kinds.TRANSFERRING,
    operation: 'transferring',
    direction: 'NETWORK → node',
    section: 'R5.2-5',
    body: transferringBody,
    class: DEVICES,
    costUs: 10,
    sentBy: 'NETWORK',
    on: (step, _, report) => onTransferring(step, report),
  },
  {
    kind: kinds.POD_WORKING,
    operation: 'pod-working',
    direction: 'pod host → gateway',
    section: 'R5.2-5',
    body: record({}),
    class: REQUESTS,
    costUs: CHECK_US + 10,
    sentBy: 'members',
    on: (step, _, envelope) => noteProgress(step, envelope, envelope.from),
  },
];

function onTransferring(step: Step, report: Report): void {
  const { kind, peer, pod, isIncoming } = report.body;
  if (kind === kinds.POD_CHUNK && isIncoming) prolongPodPull(step, pod, peer);
  else if (kind === kinds.POD_CHUNK) keepWritersWaiting(step, pod);
  else if (kind === kinds.POD_WRITE || kind === kinds.POD_FOUND) noteProgress(step, report, peer);
  else if (kind === kinds.CHUNK) prolongModelPull(step, report);
  else prolongSearch(step, report);
}

function prolongPodPull({ node: { pods, config }, now }: Step, pod: string, supplier: Peer): void {
  const pull = pods?.pulls.get(pod);
  if (pods === null || pull?.supplier !== supplier) return;
  pull.silences = 0;
  pull.dueUs = Math.max(pull.dueUs, now.monoUs + config.parameters.podSilenceUs);
  pods.entries.get(pod)!.staged!.pulledUntilUs = now.monoUs + config.parameters.podUploadUs;
  // Senders should replace a host whose disk is slow or failing, but not one whose link is slow.
  if (pods.unstoredBytes === 0 && pods.pausedUntilUs <= pods.pulledUs) pods.pulledUs = now.monoUs;
}

/** A gateway would otherwise time out, and send the write's bytes to the next host. */
function keepWritersWaiting(step: Step, pod: string): void {
  for (const operation of step.node.pods?.works.entries() ?? [])
    if (operation.pod === pod && operation.what === WRITING)
      replyTo(step, addressOf(operation), kinds.POD_WORKING, {});
}

function prolongModelPull({ node, now }: Step, { origin, originBoot, n, body }: Report): void {
  if (origin !== node.self || originBoot !== node.bootCount) return;
  for (const wanted of node.models?.pull?.wanted ?? [])
    if (wanted.holder === body.peer && wanted.n === n && wanted.storing === 0)
      wanted.dueUs = now.monoUs + node.config.parameters.chunkUs;
}

function prolongSearch(step: Step, { origin, originBoot, n, attempt, body }: Report): void {
  const { gateway, bridge } = step.node;
  for (const searcher of [gateway?.searcher, bridge?.outward, bridge?.inward]) {
    const search = searcher?.searches.get(origin, originBoot, n);
    if (search?.asked === body.peer && search.attempt === attempt && !search.isFinding)
      prolongWait(step, searcher!, search);
  }
}
