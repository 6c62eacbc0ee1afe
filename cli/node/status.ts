import { KeyError } from '../../live/base/identity.ts';
import { labelOf } from '../../live/host/node-report.ts';
import { groupByCause } from '../../formats/problem-groups.ts';
import { daysLeft } from '../../live/host/expiry.ts';
import { SettingsError } from '../../live/folder/settings.ts';
import { statusOf, type NodeStatus } from '../../live/host/status.ts';
import { splitRemedy } from '../governance/warning-text.ts';
import { escapeControls, printError, printLine, wrap, alignLeft, widthOf } from '../terminal/lines.ts';
import { USAGE } from '../terminal/usage.ts';
import { printCapacity } from './capacity-status.ts';
import { printGovernance } from './governance-status.ts';
import { fingerprintOf } from '../../core/board/shapes.ts';
import { NEXT_STEP } from '../../live/ops/problem.ts';
import { describeRoute } from '../../live/ops/model-routes.ts';
import { describeAbilities } from '../../live/ops/upstream-status.ts';
import { describeLimit, describeSpace } from '../../live/ops/pod-limit-checks.ts';
import { counted, formatNumber, formatBytes } from '../../formats/quantity-text.ts';

/** The exit codes of monitoring plugins for "warning" and "critical", and the LSB code for a service that is not running. */
const WARNINGS = 1;
const ERRORS = 2;
const DOWN = 3;

const SAFE_TO_STOP =
  'No stored pod or billing record becomes unavailable. Services may still stop: API keys, sharing and votes need more than half of their hosts (both, if there are two), and refunds need every gateway.';
const SAFE_TO_STOP_ALONE =
  "Nothing that it has stored is lost. But it is the cluster's only node, so the ledger and all services are unavailable until it starts again.";

/** `watershed node status`. Returns the exit code. */
export async function status(folder: string, isJson: boolean): Promise<number> {
  let found: NodeStatus;
  try {
    found = await statusOf(folder);
  } catch (error) {
    if (!(error instanceof SettingsError || error instanceof KeyError)) throw error;
    printError(error.message);
    return USAGE;
  }
  if (isJson) console.log(JSON.stringify(found, null, 2));
  else print(found);
  if (found.state === 'down') return DOWN;
  if (found.problems.some(({ severity }) => severity === 'error')) return ERRORS;
  return found.problems.length > 0 ? WARNINGS : 0;
}

function describeBilling({ gap, isReplicated }: NonNullable<NodeStatus['billing']>): string {
  // A node without usage records also counts as replicated, even if there is no other gateway.
  const copies = isReplicated ? 'no usage record exists only here' : 'some usage records may exist only here';
  return `${gap === null ? 'caught up' : 'not caught up'}; ${copies}`;
}

function print(found: NodeStatus): void {
  const { name, id, state, cluster, address, release, pid, members, expiries, disk, problems } = found;
  console.log(`${labelOf({ name, id })} is ${state}.`);
  const process = pid === null ? null : `${pid}, release ${release}`;
  const free = `${formatBytes(disk.freeBytes)} free, ${formatBytes(disk.dataBytes)} of pods and models`;
  for (const [label, value] of Object.entries({
    Fingerprint: fingerprintOf(id),
    Id: id,
    Cluster: cluster,
    Address: address,
    Process: process,
    Disk: free,
    Billing: found.billing && describeBilling(found.billing),
  }))
    if (value !== null) console.log(`  ${label.padEnd(13)}${escapeControls(value)}`);
  if (members.length > 0) console.log('\nOther members:');
  const width = widthOf(members.map((member) => labelOf(member)));
  for (const member of members) {
    const cells = [
      alignLeft(labelOf(member), width),
      member.state.padEnd(7),
      (member.release ?? '-').padEnd(6),
      member.address,
    ];
    console.log(`  ${escapeControls(cells.join('  '))}`.trimEnd());
    console.log(`    ${fingerprintOf(member.id)}  ${member.roles.join(', ')}`.trimEnd());
  }
  if (found.models.length + found.upstreams.length > 0) console.log('\nModels:');
  for (const model of found.models)
    printLine(
      `  ${escapeControls(model.name)}: ${model.state}${model.commit === null ? '' : `, commit ${model.commit}`}`,
    );
  for (const upstream of found.upstreams) {
    printLine(`  ${escapeControls(upstream.model)}: ${upstream.state}, upstream (${upstream.server})`);
    for (const line of describeAbilities(upstream)) printLine(`    ${line}`);
  }
  if (found.routes.length > 0) console.log("\nMembers' requests:");
  for (const route of found.routes)
    printLine(`  ${escapeControls(`${route.model}: ${describeRoute(route)}`)}`);
  if (found.capacity !== null) printCapacity(found.capacity);
  if (found.pods !== null) printPods(found.pods);
  if (expiries.length > 0) console.log('\nExpiry dates:');
  for (const expiry of expiries) {
    const left = daysLeft(expiry) < 0 ? 'expired' : counted(daysLeft(expiry), 'day');
    printLine(
      `  ${new Date(expiry.untilMs).toISOString().slice(0, 10)}  ${escapeControls(expiry.what)} (${left})`,
    );
  }
  if (problems.length === 0) console.log('\nNo problems found.');
  for (const { severity, area, message, effects, remedy } of groupByCause(problems)) {
    console.log();
    // An error in node.yaml has an excerpt, whose columns must stay aligned.
    if (area === 'settings' && message.includes('\n')) console.log(`${severity}: ${message}`);
    else printLine(`${severity}: ${escapeControls(message)}`);
    for (const effect of effects)
      for (const [i, line] of wrap(escapeControls(effect), 76).entries())
        console.log(`  ${i === 0 ? '-' : ' '} ${line}`);
    printRemedy(remedy);
  }
  for (const { message, remedy } of found.notes) {
    printLine(`\nnote: ${escapeControls(message)}`);
    printRemedy(remedy);
  }
  if (found.governance !== null) printGovernance(found.governance);
  if (found.stop !== null) {
    console.log(`\nSafe to stop: ${found.stop.isSafe ? 'yes' : 'no'}.`);
    const meaning = members.every((member) => member.state === 'left') ? SAFE_TO_STOP_ALONE : SAFE_TO_STOP;
    if (found.stop.isSafe) for (const line of wrap(meaning, 78)) console.log(`  ${line}`);
    for (const { message } of found.stop.reasons) printLine(`  ${escapeControls(message)}`);
  } else if (pid !== null && cluster !== null) printLine('\nSafe to stop: unknown. The node is starting.');
}

function printRemedy(remedy: string): void {
  const [advice = '', ...command] = splitRemedy(escapeControls(remedy));
  const parts = advice.split(new RegExp(` (?=${NEXT_STEP})`));
  for (const line of parts.flatMap((part) => wrap(part, 78))) console.log(`  ${line}`);
  // A wrapped command could not be pasted into a shell.
  if (command.length > 0) console.log(`    ${command.join(' ')}`);
}

function printPods(pods: NonNullable<NodeStatus['pods']>): void {
  const { held, bytes, short, damaged, keyless, behind, scrubbed, damageFound } = pods;
  const [missing, faulty, locked, late] = [short, damaged, keyless, behind].map(formatNumber);
  const pass = scrubbed === 0 ? 'not begun' : `${Math.floor(100 * (scrubbed ?? 0))} % of the latest pass`;
  console.log(`\nPods:\n  ${counted(held, 'replica')} (${formatBytes(bytes)}), ${missing} under-replicated`);
  if (short > 0) console.log('    This is a problem only if another admitted host may hold them.');
  console.log(`  ${faulty} damaged, ${locked} without a key, ${late} to catch up on`);
  if (pods.usage !== undefined) console.log(`  Pod storage: ${describeSpace(pods.usage.space)} used`);
  for (const limit of pods.usage?.limits.toReversed() ?? [])
    console.log(`  In the cluster: ${describeLimit(limit)}`);
  console.log(`  Scrubbing: ${scrubbed === null ? 'off' : pass}`);
  if (damageFound > 0)
    console.log(`  Damaged chunks and keys found since the start: ${formatNumber(damageFound)}`);
}
