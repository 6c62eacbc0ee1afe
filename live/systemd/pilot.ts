/** The process that runs a node, whether from a terminal or as a service. */
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { callAdmin, NodeNotRunning } from '../folder/admin-socket.ts';
import type { Readiness } from '../node/readiness.ts';

export const POLL_MS = 100;

/** The part of a node's status report that an installation needs. */
export interface PilotReport {
  readonly pid: number;
  readonly cluster: string | null;
  readonly readiness: Readiness | null;
  readonly models: readonly { name: string; state: string; problem: string | null }[];
}

/** Returns null if the node is not running. */
export async function askNode(folder: string): Promise<PilotReport | null> {
  try {
    return await callAdmin<PilotReport>(folder, 'GET', '/status');
  } catch (error) {
    if (error instanceof NodeNotRunning) return null;
    throw error;
  }
}

/** Returns the variables with which a process was started. `sudo` passes none of them to this command. */
export function readEnvironment(pid: number): NodeJS.ProcessEnv {
  const pairs = readFileSync(`/proc/${pid}/environ`, 'utf8').split('\0');
  return Object.fromEntries(pairs.filter((pair) => pair !== '').map((pair) => pair.split(/=(.*)/s, 2)));
}

/** Lets the node finish its open requests, and waits until its process has ended. */
export async function stopNode(folder: string): Promise<void> {
  const report = await askNode(folder);
  if (report === null) return;
  process.kill(report.pid, 'SIGTERM');
  while (isRunning(report.pid)) await sleep(POLL_MS);
}

/** A process that has ended stays listed, in the state Z, until its parent reads its exit code. */
function isRunning(pid: number): boolean {
  try {
    return !/^State:\s+Z/m.test(readFileSync(`/proc/${pid}/status`, 'utf8'));
  } catch {
    return false;
  }
}
