/**
 * Elects the canary that tries a new model version first (R7.2-1): the lowest-ranked node that runs the model and can
 * host the version. Nodes are polled, because the list of nodes that store a model does not show which nodes run it.
 */
import { reply, send } from '../base/send.ts';
import type { Envelope } from '../kernel/envelope.ts';
import { liveMembersOf } from '../membership/members.ts';
import { CANARY, CANARY_WAITING, FIND_CANARY } from '../schema/kinds.ts';
import type { Canary, FindCanary } from '../schema/model-bodies.ts';
import { isAllowedHere } from './local-copies.ts';
import { wouldFit } from './loading.ts';
import { entryOf, MAX_POLLED, type ActiveVersion, type ModelHost } from './model-state.ts';
import { lacksDiskSpace } from './next-pull.ts';
import type { Node, Step } from './node.ts';
import { sendVerdict } from './registry.ts';

/** The time to wait for poll replies. */

const POLL_US = 2_000_000;
/** The interval at which a waiting node repeats the poll, in case the canary has failed or dropped the model. */
const POLL_AGAIN_US = 30_000_000;

/** Returns true if this node should try the version now: it is the first candidate, or the earlier ones timed out. */
export function isCanaryTurn(step: Step, model: string, current: ActiveVersion, target: string): boolean {
  const { node, now } = step;
  const isNew = current.pollFor !== target;
  if (!isNew && now.monoUs < current.pollUntilUs) return false;
  if (!isNew && (!current.isOvertaken || now.monoUs >= current.waitUntilUs)) return true;
  if (isNew || now.monoUs >= current.pollUntilUs + POLL_AGAIN_US) {
    const others = liveMembersOf(node, 'compute').filter((peer) => peer !== node.self);
    // A lone compute node is the canary.
    if (others.length === 0) return true;
    current.pollFor = target;
    current.pollUntilUs = now.monoUs + POLL_US;
    current.isOvertaken = false;
    if (isNew) current.waitUntilUs = current.pollUntilUs + node.config.parameters.canaryWaitUs;
    if (isNew) current.ahead = [];
    const body: FindCanary = { model, id: target };
    for (const to of others.slice(0, MAX_POLLED)) send(step, FIND_CANARY, to, body);
  }
  return false;
}

export function onFindCanary(step: Step, host: ModelHost, envelope: Envelope<typeof FIND_CANARY>): void {
  const { model, id } = envelope.body;
  const verdict = host.registry.verdicts.get(id);
  if (verdict !== undefined) sendVerdict(step, [envelope.from], verdict);
  const body: Canary = { model, id, isWilling: isWilling(step.node, host, model, id) };
  reply(step, envelope, CANARY, body);
  const current = host.currents.get(model);
  if (current?.id === id && current.isTrial && current.needsEvidence)
    reply(step, envelope, CANARY_WAITING, { model, id });
}

/** Returns true if this node is a canary candidate. If it does not know the version yet, it says yes and is polled again. */
function isWilling(node: Node, host: ModelHost, model: string, id: string): boolean {
  const current = host.currents.get(model);
  if (current === undefined || current.id === '') return false;
  // This node has finished the trial, so the caller only needs to wait for the verdict.
  if (host.signing?.terms.id === id) return true;
  // The caller must not wait for another node's verdict, which it rejects if that node has left the cluster.
  const verdict = host.registry.verdicts.get(id);
  if (verdict !== undefined) return verdict.judge === node.self;
  if (current.id === id) return current.isTrial;
  const entry = entryOf(host, id);
  if (entry === null) return true;
  return (
    isAllowedHere(node, entry) && wouldFit(node, entry.requiredMemoryBytes) && !lacksDiskSpace(node, host, id)
  );
}

export function onCanary(node: Node, host: ModelHost, { from, body }: Envelope<typeof CANARY>): void {
  const { model, id, isWilling } = body;
  const current = host.currents.get(model);
  // Do not wait for another canary if an update command has arrived since the poll began.
  if (!isWilling || current === undefined || current.pollFor !== id || current.waitUntilUs === 0) return;
  if (node.pure.rank(from) >= node.pure.rank(node.self)) return;
  current.isOvertaken = true;
  if (current.ahead.includes(from) || current.ahead.length >= MAX_POLLED) return;
  // Add one wait period per earlier candidate, or all nodes would try at once when the first candidate times out.
  if (current.ahead.length > 0) current.waitUntilUs += node.config.parameters.canaryWaitUs;
  current.ahead.push(from);
}

/** Restarts the wait for a canary that is still collecting evidence, so that no further canary starts (R7.2-4). */
export function onCanaryWaiting(
  { node, now }: Step,
  host: ModelHost,
  { from, body }: Envelope<typeof CANARY_WAITING>,
): void {
  const { model, id } = body;
  const current = host.currents.get(model);
  if (current?.pollFor !== id || current.waitUntilUs === 0 || !current.ahead.includes(from)) return;
  const waitUs = POLL_US + POLL_AGAIN_US + current.ahead.length * node.config.parameters.canaryWaitUs;
  current.waitUntilUs = now.monoUs + waitUs;
}
