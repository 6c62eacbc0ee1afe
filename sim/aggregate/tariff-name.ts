import type { VoteRecord } from './records.ts';

/** The name that results give to the tariff with which a run starts. */
export const FIRST_TARIFF = 'first';

/** Returns a tariff's name for readers. */
export function labelOfTariff(name: string): string {
  return name === FIRST_TARIFF ? 'the current tariff' : name;
}

/** Starts the note of a vote whose tariff was adopted. A tariff that breaks the protocol's limits passes without it. */
export const TARIFF_STARTS = 'tariff starts in month';

export function isAdoption({ note }: { readonly note: string }): boolean {
  return note.includes(TARIFF_STARTS);
}

/** Returns the vote with the largest share of the electorate in favour, and the last one of a tie. */
export function findBestSupported<Vote extends Pick<VoteRecord, 'yes' | 'electorate'>>(
  votes: readonly Vote[],
): Vote | undefined {
  const supportOf = ({ yes, electorate }: Vote): number => yes / electorate || 0;
  return votes.toSorted((a, b) => supportOf(a) - supportOf(b)).at(-1);
}
