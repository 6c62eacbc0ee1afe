import { nearestSpelling } from '../../core/kernel/did-you-mean.ts';
import { parseDuration } from '../../formats/units.ts';
import { ViewError } from '../../viz/data/view.ts';
import { explainAggregateProposal } from '../../viz/study/aggregate-proposal.ts';
import { explain, SUBJECTS, type Reasons, type Subject } from '../../viz/why/why.ts';
import { isAggregateRun, refusesAggregateRun } from '../aggregate/refusal.ts';
import { printError, printLine } from '../terminal/lines.ts';
import { USAGE } from '../terminal/usage.ts';
import { printJson } from '../terminal/json.ts';

/** Maximum number of names to suggest when no name resembles the user's input. */
const MOST_LISTED = 12;

/** `watershed why`: explains the state of a pod, model, node, request, agent or proposal in a run. Returns the exit code. */
export async function whyRun(
  run: string,
  subject: string,
  name: string,
  options: { readonly at?: string; readonly setting?: string; readonly json?: boolean },
): Promise<number> {
  if (subject !== 'proposal' && refusesAggregateRun('why', run)) return USAGE;
  const isAggregate = isAggregateRun(run);
  if (isAggregate && options.at !== undefined)
    return refuse(`--at ${options.at}: an aggregate run records only the final count of a proposal`);
  if (!(SUBJECTS as readonly string[]).includes(subject)) {
    const near = nearestSpelling(subject, SUBJECTS);
    return refuse(
      `${subject}: expected pod, model, node, request, agent or proposal${near === null ? '' : `; did you mean ${near}?`}`,
    );
  }
  const atUs = options.at === undefined ? null : parseDuration(options.at);
  if (options.at !== undefined && atUs === null)
    return refuse(`--at ${options.at}: expected a time with a unit, e.g. 90s or 5min`);
  const { setting } = options;
  if (setting !== undefined && subject !== 'node')
    return refuse(`--setting ${setting}: only nodes have settings, e.g. \`why RUN node france/gateway-1\``);
  let reasons: Reasons;
  try {
    reasons = isAggregate
      ? await explainAggregateProposal(run, name)
      : await explain({
          run,
          subject: subject as Subject,
          name,
          atUs,
          ...(setting === undefined ? {} : { setting }),
        });
  } catch (error) {
    if (!(error instanceof ViewError)) throw error;
    return refuse(error.message);
  }
  if ('names' in reasons) return refuse(`${run} has no ${subject} ${name}${suggest(name, reasons.names)}`);
  const [title, ...lines] = reasons.lines;
  const { asked = [] } = reasons;
  if (options.json) {
    printJson({ subject, name, title, lines, requests: asked });
    return 0;
  }
  printLine(`${title}\n`);
  for (const line of lines) printLine(line);
  if (asked.length > 0) printLine('Recent requests (for details, use `why RUN request NAME`):');
  for (const { id, text } of asked) printLine(`  ${id}  ${text}`);
  return 0;
}

function suggest(name: string, names: readonly string[]): string {
  if (names.length === 0) return ', and no others of that kind';
  const near = nearestSpelling(name, names);
  if (near !== null) return `; did you mean ${near}?`;
  const rest = names.length - MOST_LISTED;
  return `; it has ${names.slice(0, MOST_LISTED).join(', ')}${rest > 0 ? ` and ${rest} more` : ''}`;
}

function refuse(message: string): number {
  printError(message);
  return USAGE;
}
