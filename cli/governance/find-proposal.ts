/** Finds a proposal by its title, its id prefix or its decision number. */
import { nameOf } from '../../core/governance/documents/hashes.ts';
import type { DecidedStep, DecisionLog } from '../../live/client/decision-log.ts';
import { isSameText } from '../../live/client/name-matching.ts';
import { escapeControls } from '../terminal/lines.ts';
import { UsageError } from '../terminal/usage.ts';

type Named = DecisionLog['proposals'][number];

/** An empty word or a short number never matches as an id prefix, because a mistaken vote cannot be changed. */
const NO_PREFIX = /^\d{0,3}$/;

/** Returns the open proposal that `word` names. Throws UsageError unless exactly one matches. */
export function findProposal(log: DecisionLog, word: string): Named {
  const meant = findMatches(log, word);
  if (meant.open.length === 1) return meant.open[0]!;
  const list = (some: readonly Named[]): string =>
    some.map(([name, { title }]) => `${log.shortNameOf(name)} (${escapeControls(title)})`).join(', ');
  if (meant.open.length > 1)
    throw new UsageError(`${word} matches several proposals; choose one by id: ${list(meant.open)}`);
  if (meant.decided.length > 0)
    throw new UsageError(
      `${word} has already been decided; see watershed decisions${log.isCouncil ? ' --scope council' : ''}`,
    );
  const isMember = log.archive?.chain.rules.effects.get('join council')?.change.value === 1;
  const hint = isMember ? "; for the council's proposals, add --scope council" : '';
  throw new UsageError(
    log.proposals.length === 0
      ? `there are no open proposals${hint}`
      : `${word || 'an empty word'} matches no open proposal: ${list(log.proposals)}${hint}`,
  );
}

/** Returns the decision that `word` names, or undefined for an open proposal or no match. Throws if ambiguous. */
export function findDecision(log: DecisionLog, word: string): DecidedStep | undefined {
  const numbered = log.steps.find(({ height }) => String(height) === word);
  if (numbered !== undefined) return numbered;
  const { open, decided } = findMatches(log, word);
  if (open.length > 0) return undefined;
  if (decided.length < 2) return decided[0];
  const numbers = decided.map(({ height }) => height).join(', ');
  throw new UsageError(`${word} matches several decisions; choose one by number: ${numbers}`);
}

/** Titles take precedence over id prefixes, because a title such as "add" or "2027" is also valid hexadecimal. */
function findMatches(log: DecisionLog, word: string): { open: Named[]; decided: DecidedStep[] } {
  const select = (isMeant: (one: Named) => boolean) => ({
    open: log.proposals.filter(isMeant),
    decided: log.steps.filter(({ decision }) => {
      const { proposal } = decision.entry;
      return proposal !== null && isMeant([nameOf(log.ids, 'proposal', proposal), proposal]);
    }),
  });
  const titled = select(([, { title }]) => isSameText(title, word));
  if (titled.open.length + titled.decided.length > 0 || NO_PREFIX.test(word)) return titled;
  return select(([name]) => name.startsWith(word.toLowerCase()));
}
