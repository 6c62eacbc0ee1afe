/** Makes the records of pods share their equal parts after decoding. A host keeps all of them in memory, and none is mutated. */
import { isEmptyLog } from '../../core/consent/consent-log.ts';
import { NO_CONSENT_LOG } from '../../core/pods/metadata/metadata.ts';
import { recordOf, type DiskRecord } from '../../core/schema/disk-records.ts';
import { metadataKey, type PodMetadata } from '../../core/schema/pod-records.ts';
import type { PodPolicy, PolicyTerms } from '../../core/schema/pod-terms.ts';

const NONE: never[] = [];
/** The files of a folder have the same rules, so a few distinct ones cover nearly all pods. */
const MAX_RULES = 1_024;

export class RecordCompactor {
  private readonly rules = new Map<string, Pick<PolicyTerms, 'homeRegion' | 'policy'>>();
  private readonly find: (key: string) => DiskRecord | undefined;

  /** @param find returns a record that was decoded earlier */
  constructor(find: (key: string) => DiskRecord | undefined) {
    this.find = find;
  }

  /** Returns an equal record. Objects are rebuilt as literals, which are smaller than those that the decoder grows. */
  compact(record: DiskRecord): DiskRecord {
    if (record.podMetadata !== null)
      return recordOf({ podMetadata: this.compactMetadata(record.podMetadata) });
    if (record.pod === null) return record;
    const { pod, copy, policy = null } = record.pod;
    const known = this.find(metadataKey(pod))?.podMetadata;
    const isSamePolicy = policy !== null && known?.policy?.signature === policy.signature;
    return recordOf({
      pod: {
        pod: known?.pod ?? pod,
        copy: {
          versions: copy.versions,
          recent: copy.recent,
          receipts: shareEmpty(copy.receipts),
          taken: shareEmpty(copy.taken),
          spent: shareEmpty(copy.spent),
        },
        policy: isSamePolicy ? known.policy : policy,
      },
    });
  }

  private compactMetadata({ pod, policy, deletion, consentLog }: PodMetadata): PodMetadata {
    return {
      pod,
      policy: policy && this.compactPolicy(policy),
      deletion,
      consentLog: isEmptyLog(consentLog) ? NO_CONSENT_LOG : consentLog,
    };
  }

  private compactPolicy({ terms, signature }: PodPolicy): PodPolicy {
    const key = JSON.stringify([terms.homeRegion, terms.policy]);
    if (!this.rules.has(key) && this.rules.size < MAX_RULES) this.rules.set(key, terms);
    const { homeRegion, policy } = this.rules.get(key) ?? terms;
    const { owner, number, version, sinceWallUs } = terms;
    return { terms: { owner, number, version, homeRegion, policy, sinceWallUs }, signature };
  }
}

function shareEmpty<T>(items: T[]): T[] {
  return items.length === 0 ? NONE : items;
}
