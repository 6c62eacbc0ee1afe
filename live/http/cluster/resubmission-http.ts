/** The routes through which operators resubmit what a cluster has lost (R6.1-14). Entries and statements use `/v1/envelopes`. */
import type { Express, Request, RequestHandler, Response } from 'express';
import { isOperator } from '../../../core/economy/ledger/accounts.ts';
import { documentId } from '../../../core/economy/ledger/documents.ts';
import { MAX_PER_MESSAGE } from '../../../core/governance/gossip.ts';
import { GOVERNANCE_SUBMIT, GOVERNANCE_SUBMITTED } from '../../../core/governance/governance.ts';
import { ALREADY_RECORDED } from '../../../core/governance/log/archive.ts';
import { readDocument as readLogDocument } from '../../../core/governance/log/exported-log.ts';
import { list } from '../../../core/kernel/shape.ts';
import { READY, type Node } from '../../../core/node/node-state.ts';
import { hasEntry } from '../../../core/rollback/entries.ts';
import { isOfLog } from '../../../core/rollback/gate.ts';
import { MAX_CHECKED } from '../../../core/rollback/messages.ts';
import { logLengthOf } from '../../../core/rollback/reports.ts';
import { rollbackStatusOf } from '../../../core/rollback/state.ts';
import { explain } from '../../../core/wording/reason.ts';
import { fieldsOf, fromJson, JsonError } from '../../base/json-shape.ts';
import type { LiveConsole } from '../../node/console.ts';
import type { LiveNode } from '../../node/live-node.ts';
import { readJson } from '../base/json-body.ts';
import { sendRequestError, type Authenticator } from '../access/authenticator.ts';
import { sendError } from '../base/http-replies.ts';
import type { ResubmissionCheck, RollbackCard } from '../../base/resubmission-json.ts';

const MAX_BYTES = 4 << 20;
const STARTING = 'the node is starting; retry later';

export function describeRollback(node: Node): RollbackCard | null {
  const status = node.phase === READY ? rollbackStatusOf(node) : null;
  return status && { wallUs: status.wallUs, state: status.state, logLength: logLengthOf(node) };
}

interface Call {
  readonly person: number;
  readonly fields: Record<string, unknown>;
}

export function routeResubmissions(
  app: Express,
  live: LiveNode,
  authenticator: Authenticator,
  console: LiveConsole,
): void {
  const { node } = live.driver;
  const serve = async (request: Request, response: Response, answer: (call: Call) => unknown) => {
    const call = authenticator.admitPerson(request, response);
    if (call === null) return;
    if (node.phase !== READY) return sendError(response, 503, 'NOT_READY', STARTING);
    // An operator whose admission was lost has no role until it has brought the decisions.
    const isStranger =
      request.path.toLowerCase().startsWith('/v1/decisions') && rollbackStatusOf(node) !== null;
    if (!isOperator(node, call.person) && !isStranger)
      return sendError(response, 403, 'NOT_ADMITTED', 'this route is only for operators in office');
    const fields = fieldsOf(await readJson(request, MAX_BYTES), 'the body');
    response.json(await answer({ person: call.person, fields }));
  };
  const handle =
    (answer: (call: Call) => unknown): RequestHandler =>
    (request, response) =>
      serve(request, response, answer).catch((error: unknown) =>
        sendRequestError(live, response, null, error),
      );
  app.post(
    '/v1/decisions',
    handle(({ fields }) => submitDecisions(live, console, fields['documents'])),
  );
  app.post(
    '/v1/resubmission',
    handle((call) => check(live, call)),
  );
}

async function submitDecisions({ ids }: LiveNode, console: LiveConsole, json: unknown): Promise<object> {
  if (!Array.isArray(json) || json.length === 0 || json.length > MAX_PER_MESSAGE)
    throw new JsonError(`documents: a list of 1 to ${MAX_PER_MESSAGE} documents is expected`);
  const documents = json.map((one, i) => readLogDocument(one, ids.forStrangers, `documents[${i}]`));
  if (!documents.every(isOfLog))
    throw new JsonError('documents: only a charter, decisions and resolutions are accepted');
  const reply = await console.order(GOVERNANCE_SUBMIT, { documents });
  if (reply?.kind !== GOVERNANCE_SUBMITTED) return { faults: documents.map(() => STARTING) };
  return { faults: reply.body.faults.map((fault) => (fault === ALREADY_RECORDED ? '' : explain(fault))) };
}

function check({ driver: { node }, ids }: LiveNode, { person, fields }: Call): ResubmissionCheck {
  const entries = fromJson(list(documentId, MAX_CHECKED), fields['entries'], ids, 'entries');
  const missing = rollbackStatusOf(node)?.missing ?? [];
  return {
    lacking: entries.filter((name) => !hasEntry(node, person, name)),
    boot: node.bootCount,
    rollback: describeRollback(node),
    isAwaited: missing.includes(person),
    missing: missing.map((operator) => ids.idOf(operator)),
  };
}
