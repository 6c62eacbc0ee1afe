/** The majorities of pod hosts and of key hosts together: their state, and the operator's order that resets them (R6.1-11). */
import { CHECK_US, type Message } from '../base/message.ts';
import { noteDecision, reply } from '../base/send.ts';
import { apiKeys } from '../economy/api-keys/api-keys.ts';
import { isKeyHost, memberHostsOf } from '../economy/api-keys/hosts.ts';
import { apiKeysIn } from '../economy/api-keys/key-status.ts';
import { findFoundingShortfall, viewKeyHosts } from '../economy/api-keys/majority.ts';
import { keysOf, type ApiKeys } from '../economy/api-keys/state.ts';
import { Step as FeatureStep } from '../feature/feature.ts';
import type { Envelope } from '../kernel/envelope.ts';
import { SECOND_US, type Now } from '../kernel/time.ts';
import {
  findShortfall,
  isLastOfMajority,
  isSetChanging,
  type HostView,
  type Shortfall,
} from '../majority/counting.ts';
import { resetSet } from '../majority/reconfiguration.ts';
import type { Majority } from '../majority/state.ts';
import { isStarted } from '../membership/members.ts';
import { possibleHosts, viewPodHosts } from '../pods/metadata/majority.ts';
import { rollback } from '../rollback/rollback.ts';
import { rollbackStatusOf } from '../rollback/state.ts';
import { declareRollback, nextDate } from '../rollback/transitions.ts';
import {
  majorityResetBody,
  resetMajorityBody,
  type MajorityReset,
  type ResetMajority,
} from '../schema/host-sets.ts';
import { MAJORITY_RESET, NOTE_POD_OVERRIDE, REFUSED, RESET_MAJORITY } from '../schema/kinds.ts';
import { CONTROL } from '../schema/message-classes.ts';
import { NOT_READY } from '../schema/outcomes.ts';
import { because } from '../wording/reason.ts';
import type { Node, Step } from './node-state.ts';

/** Before this uptime, a node may not have reached hosts that are running. */
const CONTACT_US = 10 * SECOND_US;

export const MAJORITY_MESSAGES: readonly Message<Step>[] = [
  {
    kind: RESET_MAJORITY,
    operation: 'reset-majority',
    direction: 'operator → own node',
    section: 'R6.1-11',
    body: resetMajorityBody,
    class: CONTROL,
    costUs: CHECK_US + 20,
    sentBy: 'operators',
    denial: because('reset-operator-only'),
    on: onResetOrder,
  },
  {
    kind: MAJORITY_RESET,
    operation: 'reset-majority',
    direction: 'node → operator',
    section: 'R6.1-11',
    body: majorityResetBody,
    class: CONTROL,
    costUs: CHECK_US + 5,
  },
];

interface MajorityState {
  readonly majority: Majority;
  readonly view: HostView;
  readonly shortfall: Shortfall | null;
}

/** A field is null if the node stores no such data. */
export interface Majorities {
  readonly podHosts: MajorityState | null;
  readonly keyHosts: MajorityState | null;
  /** Set if this key host stores no keys yet, and too few hosts are running to confirm the first one. */
  readonly firstKey: Shortfall | null;
}

/** Returns null if the node is no member, or has only just started. It does not change the node. */
export function majoritiesOf(node: Node, now: Now): Majorities | null {
  if (!isStarted(node) || now.monoUs < (node.membership?.startedUs ?? 0) + CONTACT_US) return null;
  const { pods } = node;
  const keys = hostedKeysOf(node);
  const stateOf = (majority: Majority, view: HostView): MajorityState => ({
    majority,
    view,
    shortfall: findShortfall(node, majority, view),
  });
  return {
    podHosts: pods && stateOf(pods.majority, viewPodHosts(node, pods, now)),
    keyHosts: keys && stateOf(keys.majority, viewKeyHosts(node, keys, now)),
    firstKey: keys === null ? findFoundingShortfall(node) : null,
  };
}

/** Returns true while the pod hosts or the key hosts are changing their set. It does not change the node. */
export function areHostsChanging(node: Node): boolean {
  const { pods } = node;
  if (pods !== null && isSetChanging(node, pods.majority, possibleHosts(node, pods))) return true;
  const keys = hostedKeysOf(node);
  // A key host adds new members to its own list only at its next round of replication.
  return keys !== null && isSetChanging(node, keys.majority, memberHostsOf(node));
}

/** Returns true if a key host is down, and stopping this one too would end their majority. */
export function isNeededForKeys(node: Node): boolean {
  const keys = hostedKeysOf(node);
  return keys !== null && isLastOfMajority(node, keys.majority);
}

function hostedKeysOf(node: Node): ApiKeys | null {
  return isKeyHost(node) ? apiKeysIn(node) : null;
}

function onResetOrder(step: Step, { isPreview }: ResetMajority, envelope: Envelope): void {
  const { node, now } = step;
  const majorities = majoritiesOf(node, now);
  if (majorities === null) {
    const detail = because('reset-too-early');
    reply(step, envelope, REFUSED, { code: NOT_READY, retryAfterUs: CONTACT_US, detail, rejected: [] });
    return;
  }
  const { podHosts, keyHosts, firstKey } = majorities;
  const keyShortfall = keyHosts?.shortfall ?? firstKey;
  // A restored node that gives up its peers may lack any revocation, even if it has its majorities.
  const least = isKeyHost(node) && rollbackStatusOf(node)?.state === 'waiting' ? 0 : null;
  const result: MajorityReset = {
    podHosts: missingOf(podHosts?.shortfall ?? null) ?? least,
    keyHosts: missingOf(keyShortfall) ?? least,
  };
  const losses = { grants: result.podHosts !== null, keys: result.keyHosts !== null };
  // This comes first, so that the new set is never stored or sent without the voiding.
  if (!isPreview && (losses.grants || losses.keys)) {
    const own = new FeatureStep(rollback, step);
    declareRollback(own, nextDate(own), losses);
  }
  if (!isPreview && podHosts?.shortfall) {
    resetSet(step, podHosts.majority, podHosts.view.reached);
    node.pods!.nextRenewUs = now.monoUs;
    noteDecision(step, NOTE_POD_OVERRIDE, '', envelope.from, because('pod-majority-reset'));
  }
  if (!isPreview && keyShortfall !== null) {
    const keys = keysOf(new FeatureStep(apiKeys, step));
    resetSet(step, keys.majority, viewKeyHosts(node, keys, now).reached);
    keys.nextRoundUs = now.monoUs;
    noteDecision(step, NOTE_POD_OVERRIDE, '', envelope.from, because('key-majority-reset'));
  }
  reply(step, envelope, MAJORITY_RESET, result);
}

function missingOf(shortfall: Shortfall | null): number | null {
  return shortfall && shortfall.silent.length + shortfall.lost.length;
}
