/** Which proposal somebody means: by its title, the first letters of its name, or the number of its decision. */
import { nameOf } from '../../core/governance/documents/hashes.ts';
import type { DecidedStep, DecisionLog } from '../../live/client/decision-log.ts';
import { isSameText } from '../../live/client/name-matching.ts';
import { quoted } from '../terminal/lines.ts';
import { Misused } from '../terminal/usage.ts';

type Named = DecisionLog['proposals'][number];

/** An empty word or a short number is never taken for the start of a name: a vote cast by mistake is final. */
const NO_PREFIX = /^\d{0,3}$/;

/** The open proposal that the word names. Throws Misused if there is none, or several. */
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

/** The decision that the word names; undefined if it names none, or an open proposal. Throws Misused if several. */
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
  const titled = select(([, { title }]) => isSameText(title, word));
  if (titled.open.length + titled.decided.length > 0 || NO_PREFIX.test(word)) return titled;
  return select(([name]) => name.startsWith(word.toLowerCase()));
}
