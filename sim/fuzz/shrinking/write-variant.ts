import { TRUST_LEVELS } from '../../../core/trust/attestation.ts';
import type { ClusterChange, GroupChange, MembershipChanges } from '../../generators/membership/variants.ts';
import type { ResolvedAudit } from '../../scenario/trust/resolved-audits.ts';
import type { ResolvedVouch } from '../../scenario/trust/resolved-vouches.ts';
import { writeDuration, writeShare } from '../../../formats/write-quantities.ts';
import type { RawScenario } from '../../scenario/raw-scenario.ts';

type Entry = Readonly<Record<string, unknown>>;

export function writeVariant(
  written: RawScenario,
  { groups = {}, clusters = {}, vouches, audits }: MembershipChanges,
): RawScenario {
  const withChanges = ([name, cluster]: [string, Entry]): [string, Entry] => {
    const nodes = Object.entries(cluster['nodes'] as Readonly<Record<string, number | Entry>>).map(
      ([group, own]) => {
        const change = groups[`${name}/${group}`];
        const fields = typeof own === 'number' ? { count: own } : own;
        return [group, change === undefined ? own : { ...fields, ...writeGroup(change) }];
      },
    );
    return [name, { ...cluster, ...writeCluster(clusters[name] ?? {}), nodes: Object.fromEntries(nodes) }];
  };
  return {
    clusters: Object.fromEntries(
      Object.entries(written['clusters'] as Readonly<Record<string, Entry>>).map(withChanges),
    ),
    ...(vouches === undefined ? {} : { vouches: vouches.map(writeVouch) }),
    ...(audits === undefined ? {} : { audits: audits.map(writeAudit) }),
  };
}

/** Formats the durations that are present, and omits the others. */
function writeTimes(times: Readonly<Record<string, number | null | undefined>>): Entry {
  return Object.fromEntries(
    Object.entries(times).flatMap(([name, us]) =>
      typeof us === 'number' ? [[name, writeDuration(us)]] : [],
    ),
  );
}

function writeGroup({ joinsUs, leavesUs, approvedAfterUs, claimedTrust, attestedTrust }: GroupChange): Entry {
  const times = writeTimes({ joins: joinsUs, leaves: leavesUs, approvedAfter: approvedAfterUs });
  if (claimedTrust === undefined || attestedTrust === undefined) return times;
  return { ...times, trust: { claims: TRUST_LEVELS[claimedTrust], attested: TRUST_LEVELS[attestedTrust] } };
}

function writeCluster({ operators, ...others }: ClusterChange): Entry {
  if (operators === undefined) return others;
  const { count, threshold, termUs, renewBeforeUs } = operators;
  return {
    ...others,
    operators: { count, threshold, ...writeTimes({ term: termUs, renewBefore: renewBeforeUs }) },
  };
}

function writeVouch({ by, subject, level, fromUs, untilUs, withdrawnUs, isSubmitted }: ResolvedVouch): Entry {
  const times = writeTimes({ from: fromUs, until: untilUs, withdrawn: withdrawnUs });
  return { by, for: subject, as: TRUST_LEVELS[level], ...times, ...(isSubmitted ? { submitted: true } : {}) };
}

function writeAudit({ by, subject, promisedPpm, disclosure, fromUs, untilUs }: ResolvedAudit): Entry {
  const times = writeTimes({ from: fromUs, until: untilUs });
  return { by, of: subject, promises: writeShare(promisedPpm), discloses: disclosure, ...times };
}
