/** `watershed trust audit`, and the checks of proposals about audits. */
import { CHANGES, type Change } from '../../core/governance/documents/changes.ts';
import { COMMUNITY, EXPERIMENTAL, VERIFIED } from '../../core/trust/attestation.ts';
import { parseQuantity, SHARE } from '../../formats/units.ts';
import { hashBytes } from '../../live/base/identity.ts';
import { findNode } from '../../live/base/node-names.ts';
import { CallFailed } from '../../live/client/caller.ts';
import { describeDuration, formatNumber } from '../../live/client/change-text.ts';
import type { NodeTrust } from '../../live/client/trust-view.ts';
import type { ClusterOptions } from '../connection/cluster-client.ts';
import { readInput } from '../terminal/files.ts';
import { UsageError } from '../terminal/usage.ts';
import { rule, warn } from './rulings.ts';
import { openTrust, readTrust, type TrustContext } from './session.ts';

interface AuditOptions extends ClusterOptions {
  readonly report?: string;
  readonly disclosure?: string;
  readonly uptime?: string;
  /** The lifetime in microseconds. */
  readonly expires?: number;
  readonly withdraw?: true;
}

const NOT_ACCREDITED =
  'this key is not an accredited auditor; the operators accredit a third party with watershed propose TITLE --auditor KEY_ID=on';

export async function auditNode(word: string, options: AuditOptions): Promise<number> {
  const findings = options.withdraw ? null : readFindings(options);
  const context = await openTrust(options).catch((error: unknown) => {
    // A gateway tells an unknown key to open an account, which would not let it audit.
    throw error instanceof CallFailed && error.code === 'NOT_ADMITTED'
      ? new CallFailed(NOT_ACCREDITED)
      : error;
  });
  const { identity, log } = context;
  const view = await readTrust(context);
  const self = log.ids.peerOf(identity.id);
  if (view.auditing === undefined || !view.auditors.includes(self)) throw new CallFailed(NOT_ACCREDITED);
  const node = findNode(view.nodes, word);
  if (typeof node === 'string') throw new UsageError(node);
  const neutral = { node, level: EXPERIMENTAL, ceiling: VERIFIED, runBy: '' };
  if (findings === null) {
    const audit = node.rulings.find((one) => one.issuer === self && one.audit)?.audit;
    if (!audit) throw new CallFailed(`you have not audited ${node.name}, so there is nothing to withdraw`);
    await rule(context, view, [{ ...neutral, audit }], 0);
    return 0;
  }
  const { auditUs, auditPledgePpm } = view.auditing;
  const { expires = auditUs } = options;
  if (findings.promisedPpm < auditPledgePpm)
    throw new UsageError(`--uptime: the cluster requires at least ${formatNumber(auditPledgePpm, 'ppm')}`);
  if (expires > auditUs)
    throw new UsageError(`--expires: the cluster allows at most ${describeDuration(auditUs)}`);
  await rule(context, view, [{ ...neutral, audit: findings }], expires);
  const { level, ceiling } = view.attestedOf(node);
  if (ceiling < VERIFIED || Math.max(level, node.listed?.level ?? VERIFIED) < COMMUNITY)
    warn(
      `to make it verified, an operator must also run watershed trust attest ${node.name} --level verified`,
    );
  if ((node.listed?.claimed ?? VERIFIED) < VERIFIED)
    warn(`${node.name} becomes verified only once its owner raises the trust in its configuration`);
  return 0;
}

function readFindings({ report, disclosure, uptime }: AuditOptions) {
  if (report === undefined || disclosure === undefined || uptime === undefined)
    throw new UsageError('an audit needs --report FILE, --disclosure FILE and --uptime SHARE');
  const promisedPpm = parseQuantity(SHARE, uptime);
  if (promisedPpm === null || promisedPpm > 1_000_000)
    throw new UsageError(`--uptime ${uptime}: expected a percentage up to 100%, e.g. 99.9%`);
  return { report: hashFile(report), disclosure: hashFile(disclosure), promisedPpm };
}

function hashFile(file: string): string {
  const bytes = readInput(file);
  if (bytes.length === 0) throw new UsageError(`${file} is empty; give the document that you want to sign`);
  return hashBytes(bytes);
}

/** Warns of the levels that changes about audits would end. */
export async function checkAuditChanges(context: TrustContext, changes: readonly Change[]): Promise<void> {
  const own = changes.filter(({ what }) => CHANGES[what] === 'auditor' || CHANGES[what] === 'audits');
  if (own.length === 0) return;
  const view = await readTrust(context);
  const namesOf = (isAffected: (node: NodeTrust) => boolean): string =>
    view.nodes.flatMap((node) => (isAffected(node) ? node.name : [])).join(', ');
  const left = view.auditors.filter(
    (key) => !own.some(({ subject, value }) => subject === key && value === 0),
  );
  const losing = namesOf((node) => view.auditOf(node) !== null && view.auditOf(node, left) === null);
  if (losing !== '') warn(`if this passes, the audits of ${losing} stop counting at once`);
  if (!own.some(({ subject, value }) => subject === null && value === 1)) return;
  const exempt = namesOf(
    (node) => view.attestedOf(node).level === VERIFIED && view.auditOf(node, left) === null,
  );
  if (exempt !== '')
    warn(
      `not audited: ${exempt}. If this passes, such nodes stay verified only until their attestations expire or are renewed. Writing a pod needs a verified pod host.`,
    );
}
