import { SECOND_US } from '../../../core/kernel/time.ts';
import type { SourcePath } from '../../../formats/source.ts';
import { VOTER_BEHAVIOURS } from '../../extensions/built-in-voters.ts';
import { resolveExtensionUse } from '../base/extension-use.ts';
import type { WrittenPeople } from './governance-schema.ts';
import { resolveOperators, type VotingBody } from './resolve-operators.ts';
import type { ResolvedPeople } from './resolved-governance.ts';

const SPAM_EVERY_US = 10 * SECOND_US;
const ALL_PPM = 1_000_000;

type Traits = Omit<WrittenPeople, 'operators'>;

/**
 * Resolves the entries of `people`, so that an operator's last entry describes it completely. An entry keeps the earlier
 * values of the keys that it omits, except that `are` starts a new behaviour and keeps only the weight and the stake.
 */
export function resolvePeople(
  entries: readonly { readonly people: WrittenPeople; readonly place: SourcePath }[],
  count: number,
  body: VotingBody,
): ResolvedPeople[] {
  const known = new Map<number, Traits>();
  const { notes } = body.problems;
  return entries.flatMap(({ people: { operators: named, ...given }, place }) => {
    const all = resolveOperators(named, place.at('operators'), count, body);
    const groups = new Map<string, { readonly traits: Traits; readonly operators: number[] }>();
    for (const operator of all) {
      const { weight, stake, ...habits } = known.get(operator) ?? {};
      const traits = { weight, stake, ...(given.are === undefined && habits), ...given };
      if (traits.are === 'colluding') traits.by ??= all[0];
      if (habits.votes !== undefined && traits.votes === undefined && traits.are !== 'absent') {
        const note = `${place.path.join('.')}: "are" resets the "votes" of an earlier entry; set "votes" here too`;
        if (!notes.includes(note)) notes.push(note);
      }
      known.set(operator, traits);
      const key = JSON.stringify(traits);
      if (!groups.has(key)) groups.set(key, { traits, operators: [] });
      groups.get(key)!.operators.push(operator);
    }
    return [...groups.values()].map(({ traits, operators }) =>
      resolveGroup(operators, traits, place, count, body),
    );
  });
}

function resolveGroup(
  operators: readonly number[],
  {
    are = 'honest',
    also,
    behaviour,
    votes: votesPpm = are === 'delegating' ? 0 : ALL_PPM,
    to,
    by,
    pays,
    every,
    comments,
    moves,
    weight,
    stake,
  }: Traits,
  place: SourcePath,
  count: number,
  body: VotingBody,
): ResolvedPeople {
  const { problems } = body;
  const unknown = [to ?? 1, by ?? 1].find((number) => number > count);
  if (unknown !== undefined)
    problems.add(place, `there is no operator ${unknown}`, `a number from 1 to ${count}`);
  const isOfAnother = are === 'bribed' || are === 'sybils' || (are === 'colluding' && by !== operators[0]);
  const whom = are === 'delegating' ? to : isOfAnother ? by : undefined;
  if (whom === undefined && (are === 'delegating' || isOfAnother))
    problems.add(place, `${are} operators need to name another operator`, isOfAnother ? 'by' : 'to');
  if (to !== undefined && are !== 'delegating')
    problems.add(place, `"to" has no effect on ${are} operators`, 'are: delegating, or no "to"');
  const use =
    behaviour === undefined
      ? null
      : resolveExtensionUse('voterBehaviours', behaviour, place.at('behaviour'), problems);
  if (use !== null && Object.hasOwn(VOTER_BEHAVIOURS, use.name))
    problems.add(place.at('behaviour'), `${use.name} is a built-in behaviour`, `"are: ${use.name}"`);
  return {
    operators,
    are,
    ...(also === undefined ? {} : { also }),
    ...(use === null ? {} : { behaviour: use }),
    votesPpm,
    ...(whom === undefined ? {} : { whom }),
    ...(are === 'bribed' ? { pays: pays ?? 1 } : {}),
    ...(are === 'spamming' ? { everyUs: every ?? SPAM_EVERY_US } : {}),
    ...(are === 'delegating' && every !== undefined ? { everyUs: every } : {}),
    ...(comments === undefined ? {} : { commentsPpm: comments }),
    ...(moves === undefined ? {} : { movesUs: moves }),
    ...(weight === undefined ? {} : { weight }),
    ...(stake === undefined ? {} : { stake }),
  };
}
