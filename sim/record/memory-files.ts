import { VERSION } from '../../core/node/version.ts';
import { wrapResolved } from '../scenario/resolved-file.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';
import type { Decisions } from './decisions.ts';
import type { Fact, Frame, PodTrace, RequestTrace } from './frame.ts';
import { headerOf, type Reel } from './recorder.ts';
import type { Summary } from './summary.ts';

/** Collects the files that the dashboard reads, as `RunFolder` writes them, without a file system. */
export class MemoryFiles implements Reel {
  /** The size of the recording so far. */
  characters = 0;
  private readonly lines: Record<string, string[]> = { 'requests.jsonl': [], 'facts.jsonl': [] };

  constructor(scenario: ResolvedScenario) {
    this.add('scenario.json', { hash: wrapResolved(scenario).hash, version: VERSION, scenario });
    this.add('frames.jsonl', headerOf(scenario));
  }

  frame(frame: Frame): void {
    this.add('frames.jsonl', frame);
  }

  story(trace: RequestTrace): void {
    this.add('requests.jsonl', trace);
  }

  fact(fact: Fact): void {
    this.add('facts.jsonl', fact);
  }

  podStory(trace: PodTrace): void {
    this.add('pod-requests.jsonl', trace);
  }

  decisions(decisions: Decisions): void {
    for (const [name, lines] of Object.entries(decisions) as [keyof Decisions, readonly object[]][]) {
      this.lines[`${name}.jsonl`] = [];
      for (const line of lines) this.add(`${name}.jsonl`, line);
    }
  }

  /** Returns the text of each file by its name. */
  close(summary: Summary): Record<string, string> {
    const { lines } = this;
    const written = { requests: lines['requests.jsonl'].length, facts: lines['facts.jsonl'].length };
    this.add('summary.json', { ...summary, written });
    return Object.fromEntries(Object.entries(lines).map(([name, texts]) => [name, texts.join('')]));
  }

  private add(file: string, value: unknown): void {
    const line = `${JSON.stringify(value)}\n`;
    this.characters += line.length;
    (this.lines[file] ??= []).push(line);
  }
}
