/** Operators who know only the runbook "Lost node": they read the printed status, and run the command that it gives. */
import { setTimeout as sleep } from 'node:timers/promises';
import { cli, must, type Host } from '../hosts.ts';
import type { Pilot } from './pilot.ts';

const POLL_MS = 500;
/** The longest time for which status may report a problem without a new step. */
const STUCK_MS = 60_000;
/** How long they wait if a remedy applies only when its problem persists. */
const PERSISTS_MS = 15_000;

interface Advice {
  /** A printed problem or note, on one line. */
  readonly text: string;
  readonly command: string;
}

export class Operators {
  /** Everything that they have read and done, to explain a failure. */
  readonly transcript: string[] = [];
  private readonly pilot: Pilot;
  private readonly gone: readonly string[];
  private readonly done = new Set<string>();

  constructor(pilot: Pilot, gone: readonly string[]) {
    this.pilot = pilot;
    this.gone = gone;
  }

  /** Returns once no host reports a problem or a note. A step that fails, or has no effect, fails the test. */
  async recover(): Promise<void> {
    let seen = { command: '', sinceMs: 0 };
    for (let endMs = Date.now() + STUCK_MS; ; await sleep(POLL_MS)) {
      const printed = await this.readFirstUnclean();
      if (printed.length === 0) return;
      if (Date.now() > endMs) throw new Error(`status leads no further:\n${printed.join('\n\n')}`);
      const advice = printed.flatMap(parseAdvice).find((one) => this.applies(one));
      if (advice?.command !== seen.command) seen = { command: advice?.command ?? '', sinceMs: Date.now() };
      if (advice === undefined) continue;
      // People are slower than gossip, so act only on advice that lasts.
      if (Date.now() - seen.sinceMs < (advice.text.includes('this persists') ? PERSISTS_MS : POLL_MS))
        continue;
      this.transcript.push(advice.text, `$ watershed ${advice.command}`);
      await this.follow(advice);
      seen = { command: '', sinceMs: 0 };
      endMs = Date.now() + STUCK_MS;
    }
  }

  private async readFirstUnclean(): Promise<string[]> {
    for (const host of new Set([this.pilot.front, ...this.pilot.cluster.hosts])) {
      const printed = await readStatus(host);
      if (printed.length > 0) return printed;
    }
    return [];
  }

  /** They repeat no step, and never give up a host that they know to be running. */
  private applies({ text, command }: Advice): boolean {
    const unreached = /^\w+: (?:This node gets no records from ([^.]*)|([^.]*) down or unreachable)/.exec(
      text,
    );
    const names = [...(unreached?.[0].matchAll(/town\/([\w-]+)/g) ?? [])];
    return !this.done.has(command) && names.every(([, name]) => this.gone.includes(name));
  }

  private async follow({ text, command }: Advice): Promise<void> {
    const { pilot } = this;
    const words = command.match(/"[^"]*"|\S+/g)!.map((word) => word.replaceAll('"', ''));
    if (command.startsWith('cluster invite')) return pilot.addNode((await must(...words)).out);
    // A reset closes the cluster again, even if it has just opened after a restore.
    if (command !== 'ledger accounts') this.done.add(command);
    if (words[0] === 'node') return this.run(words);
    if (command === 'key revoke') return void (await pilot.asMember('uma', ...words, 'laptop'));
    for (const key of this.chooseKeys(text, words[0]))
      await this.run([...words, '--key', key, ...pilot.front.gateway]);
  }

  private chooseKeys(text: string, verb: string): string[] {
    const { keys } = this.pilot.cluster;
    if (text.includes('Every operator runs')) return keys;
    // Two operators decide in all these pilots, and a third vote may come after the count.
    if (verb === 'vote' || text.includes('Have the operators run')) return keys.slice(0, 2);
    return [keys[Number(/Ask operator (\d)/.exec(text)?.[1] ?? 1) - 1]];
  }

  private async run(words: readonly string[]): Promise<void> {
    let ran = await cli(...words);
    if (ran.code !== 0 && ran.output.includes('--yes')) ran = await cli(...words, '--yes');
    this.transcript.push(ran.output);
    // While a gateway is lost, this list warns that it may be incomplete, and exits with 75.
    const isPartialList = words[1] === 'accounts' && ran.code === 75;
    if (ran.code !== 0 && !isPartialList)
      throw new Error(`the step that status gave exited with ${ran.code}`);
  }
}

/** Returns the problems and notes that `node status` prints, except the note that a sole pod host always has. */
export async function readStatus({ folder }: Host): Promise<string[]> {
  const { out } = await cli('node', 'status', folder);
  return out
    .split('\n\n')
    .filter((paragraph) => /^(error|warning|note): (?!This host has the only replica)/.test(paragraph));
}

function parseAdvice(paragraph: string): Advice[] {
  const text = paragraph.replace(/\s+/g, ' ');
  const found =
    /^ {4}watershed (.*)$/m.exec(paragraph) ?? / with `watershed ((?:propose|vote|key) [^`]*)`/.exec(text);
  return found === null ? [] : [{ text, command: found[1] }];
}
