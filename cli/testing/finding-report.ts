/** Prints one failure of a campaign: what failed, what led to it, and the commands that examine it. */
import { join } from 'node:path';
import { formatDuration } from '../../formats/units.ts';
import type { Checks } from '../../sim/checks/suspensions.ts';
import type { Explanation } from '../../sim/fuzz/explanation/explanation.ts';
import { DEVIATION_PREFIX, NONTERMINATION, type Finding } from '../../sim/fuzz/fuzz.ts';
import type { ResolvedScenario } from '../../sim/scenario/resolved.ts';
import { COLUMNS, printLine, printNote, quoteForShell, wrap } from '../terminal/lines.ts';
import { outsideDataFlag } from '../terminal/outside-data.ts';
import { isSystemError } from '../terminal/usage.ts';
import { checkFlags, saveFederation } from './reproduction.ts';

export interface FindingContext {
  readonly seeds: number;
  readonly checks: Checks;
  /** The scenario as its file describes it, or null if the federations were generated. */
  readonly scenario: ResolvedScenario | null;
}

const TIER_LABELS = { guarantee: ' (a guarantee)', internal: ' (an internal check)' };

export function printFinding(finding: Finding, context: FindingContext): void {
  const { failure, tier, seed, count, reasons, explanation } = finding;
  console.log();
  printLine(`  ${failure}${tier === undefined ? '' : TIER_LABELS[tier]}`);
  printLine(
    `    ${count} of ${context.seeds} seeds; first, seed ${seed}: ${reasons[0].replace(/\n\s*/g, ' ')}`,
  );
  if (explanation !== undefined) printExplanation(explanation);
  // Commands are not wrapped, so that they can be pasted.
  for (const command of listCommands(finding, context)) console.log(`    npx watershed ${command}`);
}

function printExplanation({ atUs, event, recoveryUs, nodes, faults, omittedFaults }: Explanation): void {
  const recovery = recoveryUs === null ? '' : ` Recovery began at ${formatTime(recoveryUs)}.`;
  printLine(`    Detected at ${formatTime(atUs)}${event === null ? '' : `, in event ${event}`}.${recovery}`);
  for (const { name, isNamed, activity } of nodes) {
    const title = `Last decisions and refusals of ${name}${isNamed ? '' : ' (possibly related)'}`;
    printLine(`\n    ${title}:${activity.length === 0 ? ' none' : ''}`);
    for (const one of activity)
      printRow(one.atUs, `${one.text}${one.count > 1 ? ` (${one.count} times)` : ''}`);
  }
  const share = omittedFaults === 0 ? '' : ` (${faults.length} of ${faults.length + omittedFaults})`;
  printLine(`\n    Faults and orders${share}:${faults.length === 0 ? ' none' : ''}`);
  for (const { atUs: fromUs, untilUs, text } of faults) {
    const end = untilUs === null ? 'still active' : `until ${formatTime(untilUs)}`;
    printRow(fromUs, untilUs === fromUs ? text : `${text} (${end})`);
  }
  console.log();
}

function printRow(atUs: number, text: string): void {
  const head = `${formatTime(atUs).padStart(14)}  `;
  for (const [i, line] of wrap(text, COLUMNS - head.length).entries())
    console.log(`${i === 0 ? head : ' '.repeat(head.length)}${line}`);
}

/** Rounds up, so that `why --at` with this time includes the event. */
function formatTime(us: number): string {
  return `${(Math.ceil(us / 1_000) / 1_000).toFixed(3)}s`;
}

function listCommands(finding: Finding, { checks, scenario }: FindingContext): string[] {
  const { failure, seed, explanation, isStopped } = finding;
  // Unlike `fuzz`, `run` keeps the fast mode of a recorded scenario unless --checks is given.
  const fullMode = scenario?.isFast === true && checks === 'all' ? ' --checks all' : '';
  const flags = `${fullMode}${checkFlags(checks)}${outsideDataFlag()}`;
  const shrink = `shrink ${scenario === null ? '' : `${quoteForShell(finding.file)} `}--seed ${seed}${flags}`;
  const file = scenario === null ? trySaveFederation(seed, flags) : finding.file;
  if (file === null) return [shrink];
  const run = `run ${quoteForShell(file)} --seed ${seed} --random-faults${flags}`;
  if (failure.startsWith(DEVIATION_PREFIX)) return [run];
  // `shrink` refuses a seed whose thread had to be stopped, and `run` has no event budget.
  if (isStopped === true) return [`${run} --until 10s`];
  if (failure === NONTERMINATION) return [shrink];
  if (explanation === undefined || explanation.isAborted) return [shrink, run];
  const { atUs, event, stopUs, subject } = explanation;
  const folder = quoteForShell(join('runs', `failed-${scenario?.name ?? 'federation'}-${seed}`));
  const until = stopUs === null ? '' : ` --until ${formatDuration(stopUs)}`;
  const commands = [shrink, `${run}${until}${event === null ? '' : ' --trace'} --out ${folder}`];
  if (subject !== null) {
    const at = subject.kind === 'request' ? '' : ` --at ${formatTime(Math.max(0, atUs))}`;
    commands.push(`why ${folder} ${subject.kind} ${quoteForShell(subject.name)}${at}`);
  }
  if (event !== null) commands.push(`trace ${folder} ${event}`);
  return commands;
}

/** Returns the saved file, or null. A folder that cannot be written must not cost the user the campaign's report. */
function trySaveFederation(seed: number, flags: string): string | null {
  try {
    return saveFederation(seed, 'runs', ` --random-faults${flags}`).file;
  } catch (error) {
    if (!isSystemError(error)) throw error;
    printNote(`the federation was not saved (${error.message}); run the next command in a writable folder`);
    return null;
  }
}
