/** `GET /v1/settlements`: a bridge's record of debts between its cluster and others, for the cluster's operators only. */
import type { Express } from 'express';
import { listLostPartners } from '../../../core/board/relations.ts';
import { isOperator } from '../../../core/economy/ledger/accounts.ts';
import { isComplete } from '../../../core/economy/settlement/completeness.ts';
import { counterpartyName } from '../../../core/economy/settlement/parties.ts';
import { accountsOf, type AccountState } from '../../../core/economy/settlement/state.ts';
import { describeAccount, describeEntries, type SettlementReport } from './settlement-report.ts';
import type { LiveNode } from '../../node/live-node.ts';
import { sendError } from '../base/http-replies.ts';
import type { Authenticator } from '../access/authenticator.ts';

export function routeSettlements(app: Express, live: LiveNode, authenticator: Authenticator): void {
  app.get('/v1/settlements', (request, response) => {
    const { node } = live.driver;
    if (node.bridge === null) return sendError(response, 404, 'NOT_FOUND', 'this node is not a bridge');
    const visit = authenticator.admitPerson(request, response);
    if (visit === null) return;
    if (!isOperator(node, visit.person)) {
      const detail = 'only operators of the cluster may read its settlements';
      return sendError(response, 403, 'NOT_ADMITTED', detail);
    }
    const { entries } = request.query;
    if (entries !== undefined && !/^\d{1,6}$/.test(String(entries))) {
      const detail = 'entries must be the number of a statement, or 0 for the unsettled entries';
      return sendError(response, 400, 'INVALID_REQUEST', detail);
    }
    const settlements = describeSettlements(live, entries === undefined ? undefined : Number(entries));
    const incomplete = describeCatchUp(live);
    response.json({ format: 1, node: live.config.name, wallMs: Date.now(), settlements, incomplete });
  });
}

function listAccounts({ driver }: LiveNode): AccountState[] {
  const { settlement } = driver.node.features;
  return settlement === null ? [] : accountsOf(settlement);
}

/** The node must be a bridge. `entriesOf` is the statement whose entries to list; see `describeEntries`. */
export function describeSettlements(live: LiveNode, entriesOf?: number): SettlementReport[] {
  const { node } = live.driver;
  const { wallUs } = live.driver.readClocks();
  return listAccounts(live).map((held) => {
    const report = describeAccount(node, held, wallUs);
    return entriesOf === undefined
      ? report
      : { ...report, entries: describeEntries(node, held, entriesOf, wallUs) };
  });
}

/** A pilot forgets a partner on purpose, when its scenario drops that cluster. */
function listLostTradingPartners({ board, config }: LiveNode): string[] {
  const lost = board === null || config.launch !== undefined ? [] : listLostPartners(board);
  return lost.filter(({ isPriced }) => isPriced).map(({ cluster }) => cluster);
}

function describeCatchUp(live: LiveNode): string | null {
  const { node } = live.driver;
  if (node.config.isClosed === true || live.hasHeldDocuments())
    return `${live.config.name} is recovering from a restore, and may lack peerings`;
  const names = listAccounts(live)
    .filter((held) => !isComplete(node, held))
    .map(({ account }) => counterpartyName(node, account))
    .concat(listLostTradingPartners(live));
  if (names.length === 0) return null;
  return `${live.config.name} has not yet compared its records with ${[...new Set(names)].join(', ')} since it started`;
}
