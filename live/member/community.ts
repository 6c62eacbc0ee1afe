/** The Community tab: the tariff, and the cluster's decisions, which the browser verifies. */
import { CHANGES } from '../../core/governance/documents/changes.ts';
import { OUTCOMES, type Proposal } from '../../core/governance/documents/documents.ts';
import { describeChange } from '../client/change-text.ts';
import { DecisionLog } from '../client/decision-log.ts';
import { describeTariff } from '../client/tariff-text.ts';
import type { VoucherTerms } from '../client/vouchers.ts';
import { card, element, list, loaded, note, paragraph, problem, screen, stack } from './elements.ts';
import type { Session } from './session.ts';
import { counted, describeRegion, formatDate } from './wording.ts';

const RESULTS = {
  passed: 'Passed',
  rejected: 'Rejected',
  'no quorum': 'Too few votes',
  extended: 'Vote extended',
};

export function showCommunity({ client, ids }: Session): HTMLElement {
  const load = async (): Promise<HTMLElement> => {
    const log = new DecisionLog(await client.read('/v1/decisions'), ids, 'decisions');
    const { cluster, region, operators } = log.authority;
    const about = `You are a member of ${cluster} in ${describeRegion(region)}, which is run by ${counted(operators.length, 'operator')}.`;
    return stack(paragraph(about), ...listPrices(log.adoptedTariffs, log.wallUs), listDecisions(log));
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

function listDecisions(log: DecisionLog): HTMLElement {
  const open = log.proposals.map(([, proposal]) =>
    showProposal(log, proposal, `Proposed on ${formatDate(proposal.wallUs)}, not decided yet`),
  );
  const decided = log.steps.toReversed().flatMap(({ decision }) => {
    const { proposal, count, wallUs } = decision.entry;
    if (proposal === null || count === null) return [];
    const result = `${RESULTS[OUTCOMES[count.outcome]]} on ${formatDate(wallUs)}: ${count.yes} for, ${count.no} against`;
    return [showProposal(log, proposal, result)];
  });
  const isValid = log.faults.length + log.rivals.length === 0;
  return card(
    'Decisions',
    !isValid && problem('Some decisions are invalid or contradict each other. Tell your operator.'),
    ...open,
    ...decided,
    isValid &&
      note(
        decided.length === 0
          ? 'The operators have not decided anything by vote yet.'
          : 'Your browser has checked the signatures and counted the votes.',
      ),
  );
}

function showProposal(log: DecisionLog, { title, changes }: Proposal, status: string): HTMLElement {
  const lines = changes.flatMap((change) => {
    const proposed = CHANGES[change.what] === 'tariff' ? log.tariffs.get(change.name) : undefined;
    return proposed === undefined ? [describeChange(change, log)] : describeTariff(proposed.tariff);
  });
  return element('div', {}, element('h3', {}, title), note(status), list(lines));
}
