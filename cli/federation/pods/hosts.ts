/** `watershed pod hosts`, `release` and `confirm-clock`: pod hosts after a long absence or a clock jump (R6.2-2). */
import { join } from 'node:path';
import { POD_OVERRIDDEN, POD_OVERRIDE } from '../../../core/schema/kinds.ts';
import type { PodOverride } from '../../../core/schema/pod-records.ts';
import { readIdentity, type Identity } from '../../../live/base/identity.ts';
import { Caller, CallFailed, readCard, readFrom } from '../../../live/client/caller.ts';
import { resolveUrl } from '../../../live/client/members.ts';
import { OwnNode } from '../../../live/client/own-node.ts';
import type { PodAbsence } from '../../../live/node/pod-counts.ts';
import { findRunningFederation, readNodes } from '../../../live/pilot/federation-file.ts';
import { printError, printLine, alignLeft, widthOf } from '../../terminal/lines.ts';
import { findAnsweringGateway } from '../../connection/answering-gateway.ts';
import { gatewaysAt } from '../../connection/owner.ts';
import { ADDRESS_PATTERN, matchesNodeName, isNodeFolder } from '../../connection/targets.ts';
import { EXIT_TEMPORARY_FAILURE, UsageError } from '../../terminal/usage.ts';
import { because, explain } from '../../../core/wording/reason.ts';
import { printJson, type JsonOption } from '../../terminal/json.ts';
import { confirmDestruction, type YesOption } from '../../terminal/confirm.ts';
import { counted } from '../../../formats/quantity-text.ts';

export interface HostOptions extends JsonOption, YesOption {
  readonly federation?: string;
  readonly key?: string;
}

interface Host {
  readonly name: string;
  readonly url: string;
}

const RUNS = 'runs';
const HOUR_MS = 3_600_000;

/** Prints each pod host's state and the remedy. Returns 75 if any host is unreachable or waiting. */
export async function showHosts({ federation, key, json }: HostOptions): Promise<number> {
  const reader = key === undefined ? null : readIdentity(key);
  const hosts = await findHosts(federation, reader);
  const states = await Promise.all(hosts.map((host) => readState(host, reader)));
  if (json)
    printJson({
      hosts: hosts.map(({ name }, i) => ({ name, isReachable: states[i] !== null, ...states[i] })),
    });
  else printHosts(hosts, states);
  const isWaiting = states.some((state) => state === null || state.isQuarantined || state.unconfirmedMs > 0);
  return isWaiting ? EXIT_TEMPORARY_FAILURE : 0;
}

function printHosts(hosts: readonly Host[], states: readonly (PodAbsence | null)[]): void {
  if (hosts.length === 0) printLine('There are no pod hosts.');
  const width = widthOf(hosts.map(({ name }) => name)) + 2;
  hosts.forEach(({ name }, i) => {
    const [first, ...details] = describe(states[i]!);
    console.log(`${alignLeft(name, width)}${first}`);
    for (const detail of details) printLine(`  ${detail}`);
  });
  const quarantined = hosts.filter((_, i) => states[i]?.isQuarantined === true);
  const jumped = hosts.filter((_, i) => (states[i]?.unconfirmedMs ?? 0) > 0);
  if (quarantined.length > 0)
    advise(
      'A host in quarantine keeps its replicas but does not serve them. Start the hosts that it is waiting for. ' +
        `If they are gone permanently, an operator can release it, but ${explain(because('pods-may-reappear'))}:`,
      'release',
      quarantined,
    );
  if (jumped.length > 0)
    advise(
      "After a clock jump or downtime, a host waits for another machine's clock to confirm the time, so expired pods are " +
        'erased late. If the times above are correct, an operator can confirm them:',
      'confirm-clock',
      jumped,
    );
}

function advise(text: string, verb: string, hosts: readonly Host[]): void {
  console.log('');
  printLine(text);
  const names = hosts.map(({ name }) => name);
  // Under `watershed live`, the operators are every host's admins.
  if (!hosts.some(({ url }) => url.startsWith('https:')))
    return console.log(`  watershed pod ${verb} ${names.join(' ')}`);
  console.log(`  watershed pod ${verb} DIR`);
  printLine(
    `Run it on the machine of ${names.join(', ')}, with the node's folder as DIR. A host's name works in place of DIR only with a key that its node.yaml lists under \`admins\`.`,
  );
}

/** Returns a summary, followed by details. */
function describe(state: PodAbsence | null): string[] {
  if (state === null) return ['does not answer'];
  const { isQuarantined, waitingFor, unconfirmedMs, wallMs } = state;
  const lines = [isQuarantined ? 'in quarantine' : 'serving'];
  if (waitingFor.length > 0) lines.push(`waiting for ${waitingFor.join(', ')}`);
  if (unconfirmedMs > 0) {
    const hours = Math.round(unconfirmedMs / HOUR_MS);
    const gap = hours < 48 ? counted(hours, 'hour') : counted(Math.round(hours / 24), 'day');
    lines.push(`clock unconfirmed: it shows ${formatClock(wallMs)} after a gap of ${gap}`);
  }
  return lines;
}

function formatClock(wallMs: number): string {
  return `${new Date(wallMs).toISOString().slice(0, 16).replace('T', ' ')} UTC`;
}

/** A host without a URL was named by its folder, and so has this machine's clock. */
async function describeClock(name: string, url: string | null, reader: Identity | null): Promise<string> {
  const wallMs = url === null ? Date.now() : (await readState({ name, url }, reader))?.wallMs;
  return `  ${name} ${wallMs ? `shows ${formatClock(wallMs)}` : 'does not report its time'}`;
}

/** Returns null if the host does not answer. */
async function readState({ url }: Host, reader: Identity | null): Promise<PodAbsence | null> {
  try {
    const { self } = (await readFrom(url, '/v1/pod-hosts', reader)) as { self?: PodAbsence };
    return self ?? null;
  } catch (error) {
    if (error instanceof CallFailed) return null;
    throw error;
  }
}

/** Sends an order to hosts that are given by name, or by their folders on this machine. Each host logs it. */
export async function overrideHosts(
  verb: 'release' | 'confirm-clock',
  names: readonly string[],
  { federation, key, yes }: HostOptions,
): Promise<number> {
  const areFolders = names.every(isNodeFolder);
  const reader = areFolders || key === undefined ? null : readIdentity(key);
  const known = areFolders ? [] : await findHosts(federation, reader);
  const hosts = names.map((name) => {
    if (isNodeFolder(name)) return { name, url: null };
    const host = known.find((one) =>
      isAddress(federation) ? matchesNodeName(one, name) : one.name.normalize() === name.normalize(),
    );
    if (host !== undefined) return host;
    throw new UsageError(
      `${name} is not a pod host; the hosts are ${known.map((one) => one.name).join(', ')}`,
    );
  });
  const order: PodOverride = { release: verb === 'release', confirmClock: verb === 'confirm-clock' };
  const listed = hosts.map(({ name }) => name).join(', ');
  const description = order.release
    ? `You are about to end the quarantine of ${listed}, so ${explain(because('pods-may-reappear'))}.`
    : `You are about to confirm the clock of ${listed}. Other hosts that show the same time follow a confirmed one. If the time is ahead, pods expire and notices end too early on all of them.`;
  const clocks = order.confirmClock ? hosts.map(({ name, url }) => describeClock(name, url, reader)) : [];
  await confirmDestruction({ description: [description, ...(await Promise.all(clocks))], yes });
  for (const { name, url } of hosts) {
    const done =
      url === null
        ? await new OwnNode(name).ask(POD_OVERRIDE, order, POD_OVERRIDDEN)
        : await orderAt(url, readIdentity(key ?? (await findOperatorKey(federation, url))), order);
    if (done.release) {
      printLine(`${name}: quarantine released`);
      printError(`Warning: ${explain(because('pods-may-reappear'))}.`);
    } else if (done.confirmClock) printLine(`${name}: clock confirmed; expired pods will be erased`);
    else
      printLine(
        `${name}: nothing changed; ${order.release ? 'it is not in quarantine' : 'its clock needs no confirmation'}`,
      );
  }
  return 0;
}

async function orderAt(url: string, key: Identity, order: PodOverride): Promise<PodOverride> {
  const caller = await Caller.open(url, key);
  try {
    return await caller.order(POD_OVERRIDE, order, POD_OVERRIDDEN);
  } finally {
    caller.close();
  }
}

async function findOperatorKey(at: string | undefined, url: string): Promise<string> {
  if (isAddress(at))
    throw new UsageError("--key is required with a URL: name the folder of an operator's or admin's key");
  return join(folderAt(at), 'operators', (await readCard(url)).cluster, '1');
}

/** All pod hosts of a local federation, or those of the cluster of the node at a URL. */
async function findHosts(at: string | undefined, reader: Identity | null): Promise<Host[]> {
  const gateway = isAddress(at) ? await findAnsweringGateway(gatewaysAt(at).join()) : '';
  const hosts = isAddress(at)
    ? ((await readFrom(gateway, '/v1/pod-hosts', reader))['hosts'] as Host[] | undefined)
    : readNodes(folderAt(at))!.filter(({ types }) => types.includes('pod-host'));
  if (!Array.isArray(hosts)) throw new UsageError(`${at} is not a Watershed node`);
  return hosts
    .map((host) => ({ ...host, url: resolveUrl(gateway, host.url) }))
    .toSorted((left, right) => (left.name < right.name ? -1 : 1));
}

function isAddress(at: string | undefined): boolean {
  return at !== undefined && ADDRESS_PATTERN.test(at);
}

function folderAt(at: string | undefined): string {
  const folder = at ?? findRunningFederation(RUNS);
  if (folder !== null && readNodes(folder) !== null) return folder;
  throw new UsageError(
    `no live federation runs in ${at ?? `${RUNS}/`}; start one with watershed live, or name a gateway with --gateway`,
  );
}
