import { replyTo, type ReplyAddress } from '../../base/reply-address.ts';
import { check } from '../../kernel/check.ts';
import { POD_KEPT } from '../../schema/kinds.ts';
import { allowsStorage } from '../../schema/location-policy.ts';
import { KEPT, NOT_KEPT, UNABLE, type PodKept } from '../../schema/pod-records.ts';
import { placementRuleOf } from '../base/state.ts';
import type { Step } from '../node.ts';

/** An offer or a replica that another host has sent. `revision` is the sender's. */
export interface Offered {
  readonly source: ReplyAddress;
  readonly pod: string;
  readonly revision: number;
}

export function answerOffer(
  step: Step,
  { source, pod, revision }: Offered,
  keeping: number,
  isVerified: true | null = null,
): void {
  const entry = step.node.pods!.entries.get(pod);
  check?.(
    'state-consistent',
    keeping !== KEPT || allowsStorage(placementRuleOf(entry!.metadata)!, step.node.config.manifest.region),
    'a replica in a forbidden region is acknowledged',
  );
  const metadata = keeping === NOT_KEPT || keeping === UNABLE ? (entry?.metadata ?? null) : null;
  const body: PodKept = { pod, revision, keeping, keys: [...(entry?.keys ?? [])], metadata, isVerified };
  replyTo(step, source, POD_KEPT, body);
}
