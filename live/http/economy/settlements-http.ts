/** `GET /v1/settlements`: a bridge's record of debts between its cluster and others, for the cluster's operators only. */
import type { Express } from 'express';
import { isOperator } from '../../../core/economy/ledger/accounts.ts';
import type { Arrears, Statement } from '../../../core/economy/ledger/settlement-documents.ts';
import { accountsOf, unsettledOf, type AccountState } from '../../../core/economy/settlement/state.ts';
import { counterpartyName } from '../../../core/economy/settlement/parties.ts';
import { describeRecordGaps } from './settlement-gaps.ts';
import type { LiveNode } from '../../node/live-node.ts';
import { sendError } from '../base/http-replies.ts';
import type { Authenticator } from '../access/authenticator.ts';

/** The value of the service given to, and taken from, the other cluster. */
interface Served {
  readonly givenMicros: number;
  readonly takenMicros: number;
}

export interface StatementReport extends Served {
  readonly number: number;
  /** The end of the statement's period. */
  readonly wallUs: number;
  /** How much of the net debt has been paid so far. */
  readonly paidMicros: number;
  /** The number of corrections to `paidMicros`, if any. */
  readonly revision?: number;
  /** The last instalment, or null if nothing has been paid. */
  readonly lastPaid: { readonly wallUs: number; readonly reference: string } | null;
}

export interface SettlementReport {
  /** The other cluster's name. */
  readonly cluster: string;
  readonly left: string;
  readonly right: string;
  readonly currency: string;
  readonly statements: readonly StatementReport[];
  /** Usage from closed periods that only this side has recorded. */
  readonly disputed: Served;
  /** Usage since the last statement. */
  readonly running: Served;
  /** The other cluster's overdue amount, and the time from which it gets only lifeline service. Null if not overdue. */
  readonly arrears: Arrears | null;
  /** This cluster's arrears according to the other cluster. */
  readonly notice: Arrears | null;
}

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
    const settlements = describeSettlements(live);
    const incomplete = describeRecordGaps(live);
    response.json({ format: 1, node: live.config.name, wallMs: Date.now(), settlements, incomplete });
  });
}

/** The node must be a bridge. */
export function describeSettlements({ driver: { node } }: LiveNode): SettlementReport[] {
  const settlement = node.features.settlement;
  return (settlement === null ? [] : accountsOf(settlement)).map((held) =>
    describe(held, node.bridge!.agreements.own === held.account.left, counterpartyName(node, held.account)),
  );
}

function describe(held: AccountState, isLeft: boolean, cluster: string): SettlementReport {
  const { account, statements, remittances, arrears, notice } = held;
  const untilUs = statements.at(-1)?.wallUs ?? 0;
  // A bridge can record one request twice, so the buffered entries are merged by id.
  const buffered = held.unwritten.map((entry) => [entry.id, entry] as const);
  const entries = [...new Map([...buffered, ...unsettledOf(held).entries]).values()];
  const sum = (isOver: boolean, isOwn: boolean): number =>
    entries
      .filter((entry) => entry.wallUs <= untilUs === isOver && (entry.isLeft === isLeft) === isOwn)
      .reduce((total, { micros }) => total + micros, 0);
  const served = (isOver: boolean): Served => ({
    givenMicros: sum(isOver, true),
    takenMicros: sum(isOver, false),
  });
  const tell = ({ number, wallUs, leftMicros, rightMicros }: Statement): StatementReport => {
    const paid = remittances.get(number);
    return {
      number,
      wallUs,
      paidMicros: paid?.micros ?? 0,
      givenMicros: isLeft ? leftMicros : rightMicros,
      takenMicros: isLeft ? rightMicros : leftMicros,
      ...(paid?.revision ? { revision: paid.revision } : {}),
      lastPaid: paid === undefined ? null : { wallUs: paid.wallUs, reference: paid.reference },
    };
  };
  return {
    cluster,
    ...account,
    statements: statements.map(tell),
    disputed: served(true),
    running: served(false),
    arrears,
    notice,
  };
}
