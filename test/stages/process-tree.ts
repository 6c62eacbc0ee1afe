import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';

interface Process {
  readonly pid: number;
  readonly parent: number;
}

/** Returns the processes that are running. Minimal Linux systems have no `ps`, and other systems have no `/proc`. */
export function listProcesses(): Process[] {
  if (process.platform === 'linux')
    return readdirSync('/proc')
      .filter((name) => /^\d+$/.test(name))
      .flatMap(readLinuxProcess);
  const table = execFileSync('ps', ['-A', '-o', 'pid=', '-o', 'ppid='], { encoding: 'utf8' });
  return [...table.matchAll(/(\d+) +(\d+)/g)].map(([, pid, parent]) => ({
    pid: Number(pid),
    parent: Number(parent),
  }));
}

function readLinuxProcess(pid: string): Process[] {
  try {
    const status = readFileSync(`/proc/${pid}/status`, 'utf8');
    if (/^State:\s+Z/m.test(status)) return [];
    return [{ pid: Number(pid), parent: Number(/^PPid:\s+(\d+)/m.exec(status)![1]) }];
  } catch {
    // The process has just exited.
    return [];
  }
}

/** Kills a process and its descendants, including those that have their own process group. */
export function killProcessTree(root: number): void {
  const processes = listProcesses();
  const kill = (pid: number): void => {
    try {
      process.kill(pid, 'SIGKILL');
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
    }
    for (const child of processes) if (child.parent === pid) kill(child.pid);
  };
  kill(root);
}
