/** `watershed node join`. */
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { LiveIds } from '../../live/base/identity.ts';
import { applyToCluster } from '../../live/cluster/enrolment.ts';
import { parseInvitation } from '../../live/cluster/invitations.ts';
import { EMPTY_BOARD, fingerprintOf } from '../../core/board/shapes.ts';
import { readState, writeState } from '../../live/cluster/state-file.ts';
import { AdminError, callAdmin, NodeNotRunning } from '../../live/folder/admin-socket.ts';
import { escapeControls, printError, printLine } from '../terminal/lines.ts';

const POLL_MS = 250;
/** How long to wait for a node to boot. If it takes longer, e.g. to download a model, the command continues. */
const BOOT_MS = 15_000;

interface Membership {
  readonly isMember: boolean;
  readonly joinFault: string | null;
}

/** Reads an invitation from standard input if the argument is `-`, which keeps its secret out of the process list. */
export function readLine(line: string): Promise<string> | string {
  return line === '-' ? text(process.stdin) : line;
}

export async function join(
  folder: string,
  line: string,
  options: { readonly wait?: boolean },
): Promise<number> {
  const invitation = parseInvitation(await readLine(line), 'join');
  const { cluster, id, isReturning, isAdmitted } = await applyToCluster(folder, invitation);
  if (isReturning) await rejoin(folder, { peer: invitation.sponsor, address: invitation.address });
  const isRunning = await waitForBoot(folder);
  printLine(`Applied to the cluster ${escapeControls(cluster)} (${fingerprintOf(invitation.genesis)}).`);
  printLine(`This node's fingerprint is ${fingerprintOf(id)}.`);
  printLine(
    isAdmitted
      ? 'The operators have admitted this node before. It joins now, unless its admission has expired and they must renew it first.'
      : 'Give the fingerprint to the operators, who compare it when they run `watershed cluster sign`. They have 30 days to sign, and the node then joins automatically.',
  );
  if (!isRunning) printLine(`Start the node with: watershed node start ${folder}`);
  if (options.wait !== true) return 0;
  printError('Waiting for the admission. Ctrl-C stops waiting, but does not withdraw the application.');
  for (let error: string | null = null; ; await sleep(4 * POLL_MS)) {
    const membership = await membershipOf(folder).catch(ignoreAdminError);
    if (membership?.isMember === true) break;
    const latest = membership?.joinFault ?? null;
    if (latest !== null && latest !== error) printError(`The node is admitted but cannot join: ${latest}`);
    error = latest;
  }
  printLine(`The node is a member of ${escapeControls(cluster)}.`);
  return 0;
}

async function rejoin(folder: string, sponsor: object): Promise<void> {
  try {
    await callAdmin(folder, 'POST', '/v1/cluster/rejoin', sponsor);
  } catch (error) {
    if (!(error instanceof NodeNotRunning)) throw error;
    const ids = new LiveIds([]);
    writeState(
      folder,
      { board: EMPTY_BOARD, invitations: [], ...readState(folder, ids), hasLeft: false },
      ids,
    );
  }
}

/** Waits until a running node has read its new documents. Returns false if no node is running in the folder. */
export async function waitForBoot(folder: string): Promise<boolean> {
  for (const endMs = performance.now() + BOOT_MS; performance.now() < endMs; await sleep(POLL_MS)) {
    try {
      await membershipOf(folder);
      break;
    } catch (error) {
      if (error instanceof NodeNotRunning) return false;
      ignoreAdminError(error);
    }
  }
  return true;
}

function membershipOf(folder: string): Promise<Membership> {
  return callAdmin(folder, 'GET', '/v1/cluster/membership');
}

function ignoreAdminError(error: unknown): null {
  if (error instanceof AdminError) return null;
  throw error;
}
