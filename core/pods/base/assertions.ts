import { check } from '../../kernel/check.ts';
import type { Now } from '../../kernel/time.ts';
import { WALL_SKEW_BOUND_US } from '../../schema/request-spec.ts';
import { allowsStorage, expiryOf } from '../../schema/location-policy.ts';
import type { PodWrite } from '../../schema/pod-records.ts';
import { countOf, isSeen, type Dot, type Vector, type Version } from '../../schema/pod-version.ts';
import type { Node } from '../node.ts';
import { placementRuleOf, type PodEntry } from './state.ts';

/** Asserts that a host may accept a write or a replica of this pod (R6.1-3, R6.1-5). */
export function assertStorable({ config }: Node, { metadata }: PodEntry, now: Now): void {
  if (check === null) return;
  const rule = placementRuleOf(metadata);
  check(
    'state-consistent',
    rule !== null && allowsStorage(rule, config.manifest.region),
    'a pod is accepted in a forbidden region or after its deletion',
  );
  const expiryWallUs =
    metadata.policy && expiryOf(metadata.policy.terms.policy, metadata.policy.terms.sinceWallUs);
  check('state-consistent', now.wallUs < (expiryWallUs ?? Infinity), 'an expired pod is accepted');
}

/** Asserts that a host may add this version to its replica (R5.3-2, R6.1-4). */
export function assertNewWrite(
  { metadata, wanted }: PodEntry,
  { policy: { terms }, notAfterWallUs }: PodWrite,
  { writer, writerBoot, n, wallUs, context }: Version,
): void {
  if (check === null) return;
  const { versions = [], recent = [] } = wanted ?? {};
  const isDuplicate = [...versions, ...recent].some(
    (one) => one.writer === writer && one.writerBoot === writerBoot && one.n === n,
  );
  check('state-consistent', !isDuplicate, 'a write is applied twice');
  check('state-consistent', wallUs < notAfterWallUs + WALL_SKEW_BOUND_US, 'an expired write is applied');
  check(
    'state-consistent',
    terms.version === metadata.policy?.terms.version,
    'a write has an outdated policy',
  );
  const { encryptionRequired, retention } = terms.policy;
  const keepsPlaintext = versions.some(
    ({ content, dot }) => content.keyId === 0 && (retention.legalHold || !isSeen(context, dot)),
  );
  check('state-consistent', !encryptionRequired || !keepsPlaintext, 'an encrypting write leaves plaintext');
}

/** Asserts that a writer's new vector adds only its own write to its context. `dot` is null if that write is superseded. */
export function assertWriteVector(vector: Vector, context: Vector, dot: Dot | null): void {
  if (check === null) return;
  // A version vector has no gaps, so it includes the write only if that is the host's next number.
  const own = dot !== null && dot.n === countOf(context, dot) + 1 ? [dot] : [];
  const isExact = [...vector, ...context, ...own].every(
    (one) => countOf(vector, one) === Math.max(countOf(context, one), countOf(own, one)),
  );
  check('write-version-vectors', isExact, 'a returned version vector differs from what the writer has seen');
}
