import { NEVER_US } from '../kernel/time.ts';
import type { Node, Step } from './node-state.ts';
import { nextPodClientUs, onPodClientAlarm } from '../pods/client/client.ts';
import { nextPodHostUs, onPodHostAlarm } from '../pods/host.ts';

export function wakePods(step: Step): void {
  const { node } = step;
  if (node.pods !== null) onPodHostAlarm(step, node.pods);
  if (node.podClient !== null) onPodClientAlarm(step, node.podClient);
}

export function nextPodsUs({ pods, podClient }: Node): number {
  const hostUs = pods === null ? NEVER_US : nextPodHostUs(pods);
  return podClient === null ? hostUs : Math.min(hostUs, nextPodClientUs(podClient));
}
