import { reply, send } from '../base/send.ts';
import type { Envelope, Outbox } from '../kernel/envelope.ts';
import type { Now } from '../kernel/time.ts';
import { liveMembersOf } from '../membership/members.ts';
import { CANARY, FIND_CANARY } from '../schema/kinds.ts';
import type { Canary, FindCanary } from '../schema/model-bodies.ts';
import { isAllowedHere } from './local-copies.ts';
import { wouldFit } from './loading.ts';
import { entryOf, MOST_POLLED, type Current, type ModelHost } from './model-state.ts';
import { isCrowdedOut } from './next-pull.ts';
import type { Node } from './node.ts';

/**
 * Who tries a new version first (R7.2-1): of those that run the model and can take the version, the one of the lowest rank. To have a
 * copy says nothing of that: a publisher's node or a bridge may have one and not run it, and who runs it may not be allowed to hand it out.
 */

const POLL_US = 2_000_000;
/**
 * While a node waits for another one to try first, it asks this often whether that one is still there and still runs
 * the model.
 */
const POLL_AGAIN_US = 30_000_000;

/** If those who go before it say nothing for too long, the next one tries. */
export function isOwnTurn(
  node: Node,
  now: Now,
  out: Outbox,
  model: string,
  current: Current,
  target: string,
): boolean {
  const isNew = current.pollFor !== target;
  if (!isNew && now.monoUs < current.pollUntilUs) return false;
  if (!isNew && (!current.isOvertaken || now.monoUs >= current.waitUntilUs)) return true;
  if (isNew || now.monoUs >= current.pollUntilUs + POLL_AGAIN_US) {
    const others = liveMembersOf(node, 'compute').filter((peer) => peer !== node.self);
    // Who is alone goes first, until others are there to be asked.
    if (others.length === 0) return true;
    current.pollFor = target;
    current.pollUntilUs = now.monoUs + POLL_US;
    current.isOvertaken = false;
    if (isNew) current.waitUntilUs = current.pollUntilUs + node.config.parameters.canaryWaitUs;
    if (isNew) current.ahead = [];
    const body: FindCanary = { model, id: target };
    for (const to of others.slice(0, MOST_POLLED)) send(node, out, FIND_CANARY, to, body);
  }
  return false;
}

export function onFindCanary(node: Node, host: ModelHost, out: Outbox, envelope: Envelope): void {
  const { model, id } = envelope.body as FindCanary;
  const body: Canary = { model, id, isWilling: isWilling(node, host, model, id) };
  reply(node, out, envelope, CANARY, body);
}

/** Whether to wait for this node. Who has yet to hear of the version says so, too: it is asked again. */
function isWilling(node: Node, host: ModelHost, model: string, id: string): boolean {
  const current = host.currents.get(model);
  if (current === undefined || current.id === '') return false;
  // The version has been tried, and the verdict will reach whoever asks.
  if (host.registry.verdicts.has(id) || host.signing?.terms.id === id) return true;
  if (current.id === id) return current.isTrial;
  const entry = entryOf(host, id);
  if (entry === null) return true;
  return (
    isAllowedHere(node, entry) && wouldFit(node, entry.requiredMemoryBytes) && !isCrowdedOut(node, host, id)
  );
}

export function onCanary(node: Node, host: ModelHost, { from, body }: Envelope): void {
  const { model, id, isWilling } = body as Canary;
  const current = host.currents.get(model);
  // Who has been told to update since it asked waits for nobody.
  if (!isWilling || current === undefined || current.pollFor !== id || current.waitUntilUs === 0) return;
  if (node.pure.rank(from) >= node.pure.rank(node.self)) return;
  current.isOvertaken = true;
  if (current.ahead.includes(from) || current.ahead.length >= MOST_POLLED) return;
  // Each of them is given its time, or all would try at once when the first is passed over.
  if (current.ahead.length > 0) current.waitUntilUs += node.config.parameters.canaryWaitUs;
  current.ahead.push(from);
}
