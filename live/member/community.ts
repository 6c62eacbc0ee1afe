/** The Community tab: the tariff, and the decisions of the cluster and its council, which the browser verifies. */
import { CHANGES } from '../../core/governance/documents/changes.ts';
import { OUTCOMES, PASSED, type Proposal } from '../../core/governance/documents/documents.ts';
import { trackOf } from '../../core/governance/log/chain.ts';
import { rulesAt } from '../../core/governance/rules/rules.ts';
import { describeChange } from '../client/change-text.ts';
import { asCouncilLog, DecisionLog } from '../client/decision-log.ts';
import { requiresApproval } from '../client/model-approvals.ts';
import { describeTariff } from '../client/tariff-text.ts';
import type { VoucherTerms } from '../client/vouchers.ts';
import { card, element, list, loaded, note, paragraph, problem, screen, stack } from './elements.ts';
import type { Session } from './session.ts';
import { describeRegion, formatDate } from './wording.ts';
import { counted } from '../../formats/quantity-text.ts';

const INVALID = 'Some decisions are invalid or contradict each other. Tell your operator.';
const RESULTS = {
  passed: 'Passed',
  rejected: 'Rejected',
  'no quorum': 'Too few votes',
  extended: 'Vote extended',
};

export function showCommunity({ client, ids }: Session): HTMLElement {
  const load = async (): Promise<HTMLElement> => {
    const answer = await client.read('/v1/decisions');
    const log = new DecisionLog(answer, ids, 'decisions');
    const { cluster, region, operators } = log.authority;
    const about = `You are a member of ${cluster} in ${describeRegion(region)}, which is run by ${counted(operators.length, 'operator')}.`;
    return stack(
      paragraph(about),
      ...listPrices(log.adoptedTariffs, log.wallUs),
      card('Decisions', ...listDecisions(log)),
      ...(answer['council']
        ? [showCouncil(new DecisionLog(asCouncilLog(answer, answer['council']), ids, 'council'), log)]
        : []),
    );
  };
  return screen('Community', loaded(load));
}

export function listPrices(tariffs: VoucherTerms['tariffs'], wallUs: number): HTMLElement[] {
  if (tariffs.length === 0) return [card('Prices', paragraph('No prices are set, so the service is free.'))];
  const current = tariffs.findLastIndex(({ fromWallUs }) => fromWallUs <= wallUs);
  return tariffs
    .slice(Math.max(0, current))
    .map(({ tariff, fromWallUs }) =>
      card(
        fromWallUs <= wallUs ? 'Prices' : `Prices from ${formatDate(fromWallUs)}`,
        list(describeTariff(tariff)),
        note('A token is a short word or part of one. Each answer counts the whole conversation so far.'),
      ),
    );
}

function showCouncil(council: DecisionLog, own: DecisionLog): HTMLElement {
  const title = 'Council decisions';
  const chain = council.archive?.chain;
  if (chain === undefined && council.faults.length === 0)
    return card(title, note(`${own.name} has joined a council, whose decisions have not arrived yet.`));
  // Anyone can sign a council's charter, so it must be the one that the cluster's own decision names.
  const joined =
    own.archive &&
    rulesAt(own.archive.chain, own.archive.chain.effects, own.wallUs).effects.get('join council')?.change;
  if (chain === undefined || joined?.name !== `${council.name}@${chain.id}`)
    return card(title, problem(INVALID));
  const members = chain.rules.seats.map(({ place }) => place).join(', ');
  const about = `The decisions of the ${council.name} (${members}) apply here, unless ${own.name} decides otherwise.`;
  return card(title, paragraph(about), ...listDecisions(council));
}

function listDecisions(log: DecisionLog): (HTMLElement | false)[] {
  const open = log.proposals.map(([, proposal]) =>
    showProposal(log, proposal, `Proposed on ${formatDate(proposal.wallUs)}, not decided yet`),
  );
  const decided = log.steps.toReversed().flatMap(({ decision, before }) => {
    const { proposal, count, wallUs } = decision.entry;
    if (proposal === null || count === null) return [];
    // Declarations, such as objections, are recorded without a vote.
    if (trackOf(before, proposal)?.ballotUs === 0)
      return count.outcome === PASSED
        ? [showProposal(log, proposal, `Recorded on ${formatDate(wallUs)}`)]
        : [];
    const result = `${RESULTS[OUTCOMES[count.outcome]]} on ${formatDate(wallUs)}: ${count.yes} for, ${count.no} against`;
    return [showProposal(log, proposal, result)];
  });
  const isValid = log.faults.length + log.rivals.length === 0;
  return [
    !isValid && problem(INVALID),
    ...open,
    ...decided,
    isValid &&
      note(
        decided.length === 0
          ? `The ${log.isCouncil ? 'council has' : 'operators have'} not decided anything by vote yet.`
          : 'Your browser has checked the signatures and counted the votes.',
      ),
  ];
}

function showProposal(log: DecisionLog, { title, author, changes }: Proposal, status: string): HTMLElement {
  const lines = changes.flatMap((change) => {
    if (requiresApproval(change)) return ['only models that are approved by vote may run'];
    const proposed = CHANGES[change.what] === 'tariff' ? log.tariffs.get(change.name) : undefined;
    return proposed === undefined ? [describeChange(change, log)] : describeTariff(proposed.tariff);
  });
  // A validator's reports have generated titles.
  const heading = log.operators.includes(author) ? title : 'Report from a cluster';
  return element(
    'div',
    {},
    element('h3', {}, heading),
    note(log.isCouncil ? `Council · ${status}` : status),
    list(lines),
  );
}
