/** `watershed trust show`, and the warnings for proposals that would demote nodes. */
import { CHANGES, type Change } from '../../core/governance/documents/changes.ts';
import { HOUR_US } from '../../core/kernel/time.ts';
import { EXPERIMENTAL, TRUST_LEVELS, VERIFIED } from '../../core/trust/attestation.ts';
import { CallFailed } from '../../live/client/caller.ts';
import { formatNumber } from '../../live/client/change-text.ts';
import type { DecisionLog } from '../../live/client/decision-log.ts';
import type { NodeTrust, TrustView } from '../../live/client/trust-view.ts';
import type { ClusterOptions } from '../connection/cluster-client.ts';
import { alignColumns, COLUMNS, escapeControls, printError, printLine } from '../terminal/lines.ts';
import { nameOfKey, openTrust, readTrust, type TrustContext } from './session.ts';

const MAX_LIST_COLUMNS = 22;
const WARN_US = 60 * 24 * HOUR_US;

export function formatDay(wallUs: number): string {
  return new Date(wallUs / 1_000).toISOString().slice(0, 10);
}

export async function showTrust(options: ClusterOptions & { json?: true }): Promise<number> {
  const context = await openTrust(options);
  const { log } = context;
  const view = await readTrust(context);
  const nodes = view.nodes.map((node) => describeNode(log, view, node));
  const sinceWallUs = view.auditing?.requiredSinceWallUs ?? null;
  if (options.json) {
    const [attestors, publishers, auditors] = [view.attestors, view.publishers, view.auditors].map((keys) =>
      keys.map((key) => log.ids.idOf(key)),
    );
    const roles = { attestors, publishers, auditors, requiresAudits: sinceWallUs !== null };
    console.log(JSON.stringify({ cluster: log.genesis.cluster, ...roles, nodes }, null, 1));
    return 0;
  }
  const rows = nodes.map(({ name, level, expires, attestedBy, audit }) => [
    escapeControls(name),
    level ?? 'unknown',
    expires?.slice(0, 10) ?? '-',
    escapeControls(abbreviate(attestedBy)) || '-',
    audit !== null ? 'audited' : level === 'verified' ? 'not audited' : '-',
  ]);
  for (const line of alignColumns([['NODE', 'LEVEL', 'EXPIRES', 'ATTESTED BY', 'AUDIT'], ...rows], COLUMNS))
    console.log(line);
  printLine();
  for (const { name, notes } of nodes)
    for (const note of notes) printLine(escapeControls(`${name}: ${note}`));
  const namesOf = (keys: readonly number[]): string =>
    escapeControls(keys.map((key) => nameOfKey(log, key)).join(', '));
  printLine(`Attestors: ${namesOf(view.attestors)}`);
  printLine(`Publishers: ${namesOf(view.publishers)}`);
  printLine(`Auditors: ${namesOf(view.auditors) || 'none'}`);
  if (sinceWallUs !== null) printLine(`Audits are required since ${formatDay(sinceWallUs)}.`);
  return 0;
}

/** Shortens a list that would leave no room for the nodes' names. */
function abbreviate(names: readonly string[]): string {
  const all = names.join(', ');
  return all.length > MAX_LIST_COLUMNS && names.length > 1 ? `${names[0]} and ${names.length - 1} more` : all;
}

function describeNode(log: DecisionLog, view: TrustView, node: NodeTrust) {
  const { id, name, listed, types } = node;
  const { level, ceiling, untilWallUs, issuers } = view.attestedOf(node);
  const renewable = view.renewableOf(node).level;
  const isAttested = level > EXPERIMENTAL;
  const audit = view.auditOf(node);
  const signers = [...node.attestations, ...node.rulings].map(({ issuer }) => issuer);
  const former = [...new Set(signers)].filter(
    (key) => !view.attestors.includes(key) && view.attestedOf(node, [...view.attestors, key]).level > level,
  );
  const vouchers = (listed?.vouchers ?? []).map(
    (one) => view.nodes.find((other) => other.id === one)?.name ?? one,
  );
  const notes = [
    ceiling === EXPERIMENTAL && 'revoked',
    ceiling > EXPERIMENTAL && ceiling < VERIFIED && `limited to ${TRUST_LEVELS[ceiling]} by trust attest`,
    listed === null && (types.length === 0 ? 'not a member' : 'no index node lists it now'),
    listed !== null &&
      listed.claimed < level &&
      `claims only ${TRUST_LEVELS[listed.claimed]}; its owner can raise the claimed level`,
    vouchers.length > 0 && `vouched for by ${vouchers.join(', ')}`,
    ...describeAudit(log, view, node),
    isAttested && untilWallUs < view.wallUs + WARN_US && 'its level expires soon; run watershed trust renew',
    renewable > level &&
      listed !== null &&
      `its promotion to ${TRUST_LEVELS[renewable]} has expired; run watershed trust renew`,
    ...former.map(
      (key) =>
        `${nameOfKey(log, key)} is no longer an attestor, so the trust level that it attested has lapsed; see --from in watershed trust renew --help`,
    ),
    view.hasOrphanedCeiling(node) &&
      'a former attestor demoted this node, and new nodes will not see the demotion; run watershed trust renew',
  ].filter((note) => note !== false);
  const known = ceiling === EXPERIMENTAL ? ceiling : listed === null ? null : Math.min(listed.level, ceiling);
  return {
    id,
    name,
    level: known === null ? null : TRUST_LEVELS[known],
    ceiling: TRUST_LEVELS[ceiling],
    expires: isAttested ? new Date(untilWallUs / 1_000).toISOString() : null,
    attestedBy: isAttested ? issuers.map((key) => nameOfKey(log, key)) : [],
    audit: audit && {
      auditor: log.ids.idOf(audit.auditor),
      report: audit.report,
      disclosure: audit.disclosure,
      uptime: audit.promisedPpm / 1_000_000,
      expires: new Date(audit.untilWallUs / 1_000).toISOString(),
    },
    notes,
  };
}

function describeAudit(log: DecisionLog, view: TrustView, node: NodeTrust): string[] {
  const audit = view.auditOf(node);
  if (audit !== null)
    return [
      `audited by ${nameOfKey(log, audit.auditor)} until ${formatDay(audit.untilWallUs)}, with a pledge of ${formatNumber(audit.promisedPpm, 'ppm')} uptime (report ${audit.report.slice(0, 12)}, disclosure ${audit.disclosure.slice(0, 12)})`,
    ];
  const { level, unauditedUntilWallUs } = view.attestedOf(node);
  if (level < VERIFIED || !view.needsAudit(node)) return [];
  return [
    unauditedUntilWallUs === null
      ? 'attested as verified, but needs an audit for that level'
      : `needs an audit to stay verified after its next renewal, or after ${formatDay(unauditedUntilWallUs)}`,
  ];
}

/** Warns if these changes would dismiss the only attestor of some nodes. It never blocks an urgent removal. */
export async function warnOfDemotions(context: TrustContext, changes: readonly Change[]): Promise<void> {
  const dismissed = changes
    .filter(
      ({ what, value }) =>
        CHANGES[what] === 'remove-operator' || (CHANGES[what] === 'attestor' && value === 0),
    )
    .map(({ subject }) => subject);
  if (dismissed.length === 0) return;
  let view: TrustView;
  try {
    view = await readTrust(context);
  } catch (error) {
    if (!(error instanceof CallFailed)) throw error;
    return printError(
      escapeControls(`warning: could not check whether this would demote nodes: ${error.message}`),
    );
  }
  const left = view.attestors.filter((key) => !dismissed.includes(key));
  const affected = view.nodes.filter(
    (node) =>
      view.attestedOf(node, left).level !== view.attestedOf(node).level ||
      view.hasOrphanedCeiling(node, left),
  );
  if (affected.length === 0) return;
  const names = escapeControls(affected.map(({ name }) => name).join(', '));
  printError(
    `warning: the trust levels of ${names} depend on a key that this proposal removes. To keep them, an operator who stays must run watershed trust renew before the vote ends.`,
  );
}
