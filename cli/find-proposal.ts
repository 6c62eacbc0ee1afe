/** Which proposal somebody means: by its title, the first letters of its name, or the number of its decision. */
import { nameOf } from '../core/governance/names.ts';
import type { DecidedStep, DecisionLog } from '../live/client/decision-log.ts';
import { quoted } from './lines.ts';
import { Misused } from './usage.ts';

type Named = DecisionLog['proposals'][number];

/** Names are shown with more letters than these have, and may begin with any digit. A vote cannot be taken back. */
const NO_NAME = /^\d{0,3}$/;

/** One that is open. Throws Misused. */
export function findProposal(log: DecisionLog, word: string): Named {
  const meant = meantBy(log, word);
  if (meant.open.length === 1) return meant.open[0]!;
  const list = (some: readonly Named[]): string =>
    some.map(([name, { title }]) => `${log.shortNameOf(name)} (${quoted(title)})`).join(', ');
  if (meant.open.length > 1)
    throw new Misused(`${word} could be any of these; name one by its letters: ${list(meant.open)}`);
  if (meant.decided.length > 0) throw new Misused(`${word} has been decided: watershed decisions`);
  throw new Misused(
    log.proposals.length === 0
      ? 'nothing is to be decided'
      : `${word || 'an empty word'} is none of what is to be decided: ${list(log.proposals)}`,
  );
}

/** Undefined: an open proposal is meant, or nothing. Throws Misused if it could be several. */
export function findDecision(log: DecisionLog, word: string): DecidedStep | undefined {
  const numbered = log.steps.find(({ height }) => String(height) === word);
  if (numbered !== undefined) return numbered;
  const { open, decided } = meantBy(log, word);
  if (open.length > 0) return undefined;
  if (decided.length < 2) return decided[0];
  const numbers = decided.map(({ height }) => height).join(', ');
  throw new Misused(`${word} could be any of these decisions; name one by its number: ${numbers}`);
}

/** Titles come before letters: a proposal may be called "add" or "2027". */
function meantBy(log: DecisionLog, word: string): { open: Named[]; decided: DecidedStep[] } {
  const select = (isMeant: (one: Named) => boolean) => ({
    open: log.proposals.filter(isMeant),
    decided: log.steps.filter(({ decision }) => {
      const { proposal } = decision.entry;
      return proposal !== null && isMeant([nameOf(log.ids, 'proposal', proposal), proposal]);
    }),
  });
  const titled = select(([, { title }]) => title === word);
  if (titled.open.length + titled.decided.length > 0 || NO_NAME.test(word)) return titled;
  return select(([name]) => name.startsWith(word.toLowerCase()));
}
