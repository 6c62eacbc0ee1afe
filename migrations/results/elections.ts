/** Corrects the elections of releases up to 0.5.0, which recorded a ranking as yes, no or an abstention. */
import type {
  Decisions,
  EntryRecord,
  ProposalHistory,
  RulesSnapshot,
  TallyRecord,
} from '../../sim/record/decisions.ts';

/** The rankings are lost. The winners are known if their terms started during the run. */
export function upgradeElections({ proposals, rules }: Decisions): Decisions {
  return { proposals: proposals.map((one) => addWinners(addCandidates(one), rules)), rules };
}

function addCandidates(proposal: ProposalHistory): ProposalHistory {
  const candidates = proposal.changes.flatMap(({ what, operator }) => (what === 'stand' ? operator! : []));
  if (proposal.candidates !== undefined || candidates.length === 0) return proposal;
  // Every ballot in those elections ranked all candidates.
  const recount = <T extends TallyRecord>(tally: T): T => ({
    ...tally,
    yes: tally.yes + tally.no + tally.abstained,
    no: 0,
    abstained: 0,
    yesNeeded: 1,
  });
  return {
    ...proposal,
    candidates,
    said: proposal.said.map((one) => (one.choice === 'delegates' ? one : { ...one, choice: 'ranks' })),
    tallies: proposal.tallies.map(recount),
    entries: proposal.entries.map(recount),
  };
}

function addWinners(proposal: ProposalHistory, all: readonly RulesSnapshot[]): ProposalHistory {
  const { id, cluster, changes, entries } = proposal;
  const isRecall = cluster.startsWith('region ') && changes.some(({ what }) => what === 'recall');
  const lacksWinners = ({ outcome, stands, elected }: EntryRecord): boolean =>
    outcome === 'passed' && stands && elected === undefined;
  if ((proposal.candidates === undefined && !isRecall) || !entries.some(lacksWinners)) return proposal;
  const rules = all.filter((one) => one.cluster === cluster);
  const first = rules.findIndex(({ settings }) => settings.some((one) => one.proposal === id));
  if (first < 0) return proposal;
  const placeOf = ({ name }: { readonly name: string }): string => name.split('@')[0];
  const elected = rules[first].settings
    .filter((one) => one.what === 'seat' && one.proposal === id)
    .sort((left, right) => (left.name < right.name ? -1 : 1))
    .map(({ operator }) => operator!);
  const recalled = (rules[first - 1]?.settings ?? [])
    .filter((one) => one.what === 'seat' && changes.some((change) => placeOf(change) === placeOf(one)))
    .map(({ operator }) => operator!);
  const seats = recalled.length > 0 && isRecall ? { elected, recalled } : { elected };
  return { ...proposal, entries: entries.map((one) => (lacksWinners(one) ? { ...one, ...seats } : one)) };
}
