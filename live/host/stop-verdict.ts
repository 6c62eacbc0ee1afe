/** Decides whether a node can be stopped without making data unavailable. It performs no I/O. */
import { counted } from '../../formats/quantity-text.ts';
import type { NodeReport } from './node-report.ts';

interface StopReason {
  readonly message: string;
  /** Null if the reason needs no warning: waiting does not help, as on a sole host, or another warning covers it. */
  readonly remedy: string | null;
  /** Set if a pod host that is down explains the reason. */
  readonly needsHosts?: true;
}

export interface StopVerdict {
  readonly isSafe: boolean;
  readonly reasons: readonly StopReason[];
}

const WAIT = 'Wait before you stop this node or another one.';

/** Returns null if the node's core is not running, or if its release does not report enough. */
export function stopVerdictOf(report: NodeReport | null): StopVerdict | null {
  if (report?.pods === undefined) return null;
  const isOutside = report.standing === 'left' || report.standing === 'removed';
  const reasons = isOutside
    ? []
    : [...podReasons(report), ...majorityReasons(report), ...billingReasons(report)];
  if (!isOutside && report.diskFaults?.length)
    reasons.push({
      message: 'Its folder is damaged, so it may lose records or fail to start again.',
      remedy: null,
    });
  return { isSafe: reasons.length === 0, reasons };
}

function* podReasons({ pods }: NodeReport): Generator<StopReason> {
  if (!pods) return;
  const { behind, unconfirmed, sole, confined, awaited } = pods;
  if (pods.isQuarantined)
    yield {
      message: "The node's replicas are in quarantine.",
      remedy: 'Run `watershed pod hosts` for the cause.',
    };
  if (pods.isComparing) {
    yield { message: "The node is still comparing its pods with the other hosts'.", remedy: WAIT };
    // The other reasons would count live hosts as missing, only because they have not replied yet.
    return;
  }
  if (behind > 0)
    yield {
      message: `The node is still catching up on ${counted(behind, 'pod')}.`,
      remedy: `${WAIT} If the number does not fall, check the free disk space, and \`podStorage\` in node.yaml.`,
    };
  if (unconfirmed > 0)
    yield { message: `Other hosts are still catching up on ${counted(unconfirmed, 'pod')}.`, remedy: WAIT };
  if (sole > 0)
    yield {
      message: `No other live host has confirmed an intact, current replica of ${counted(sole, 'pod')}.`,
      remedy: `${WAIT} If the number does not fall, run \`watershed node status\` on the other pod hosts.`,
      needsHosts: true,
    };
  if (awaited.length > 0)
    yield {
      message: `Without this node, the pod hosts would have no majority, because it does not reach ${awaited.join(', ')}.`,
      remedy: 'Bring back the missing pod hosts first, or have the operators remove them.',
      needsHosts: true,
    };
  if (confined > 0)
    yield {
      message: `The node knows no other host that may hold ${counted(confined, 'pod')}, which cannot be read while it is stopped.`,
      remedy: null,
    };
}

function* majorityReasons({ areHostsChanging, isNeededForKeys }: NodeReport): Generator<StopReason> {
  if (areHostsChanging === true)
    yield {
      message: 'A host has joined, left or got a new disk, and the majority does not reflect that yet.',
      remedy: `${WAIT} If this lasts a minute, run \`watershed node status\` on the other hosts.`,
    };
  if (isNeededForKeys === true)
    yield {
      message: 'A key host is down, so API keys would be refused if this node stopped too.',
      remedy: null,
    };
}

function* billingReasons({ billing, members }: NodeReport): Generator<StopReason> {
  if (billing === undefined) return;
  if (billing.gap?.cause === 'catching-up')
    yield { message: 'The node is still catching up on billing records.', remedy: null };
  if (billing.isReplicated) return;
  const mayBeConfirmed = members.some(({ roles, state }) => roles.includes('gateway') && state === 'alive');
  yield {
    message:
      'Other gateways have not confirmed all usage records of this node, so bills may lack them while it is stopped.',
    remedy: mayBeConfirmed ? WAIT : null,
  };
}
