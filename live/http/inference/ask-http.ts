/** `POST /v1/ask`: runs inference as the request's signer, its API key's owner, or the gateway's default user. */
import type { Express, Response } from 'express';
import { useShape, type UsageRecord } from '../../../core/economy/ledger/documents.ts';
import type { Refused } from '../../../core/schema/kinds.ts';
import {
  DEADLINE_EXCEEDED,
  NO_ELIGIBLE_NODE,
  OK,
  STAGES,
  UNKNOWN_OUTCOME,
} from '../../../core/schema/outcomes.ts';
import { COMMUNITY } from '../../../core/trust/attestation.ts';
import { toJson } from '../../base/json-shape.ts';
import { isSigned } from '../../base/signed-request.ts';
import { answerToJson } from '../../devices/payloads.ts';
import type { LiveNode } from '../../node/live-node.ts';
import { disconnectSignal, keepAlive, maxDeadlineMsOf, readOutput, STREAM_HEADERS } from './answers.ts';
import type { KeyRequests } from '../access/api-key-access.ts';
import { callerOf } from '../access/guard.ts';
import type { Client, RequestOutcome, GatewayUser, InferenceRequest } from './gateway-user.ts';
import {
  describeReason,
  describeRefusal,
  nameOf,
  readKey,
  requestIdOf,
  sendError,
  sendKeyReused,
  sendRefused,
} from '../base/http-replies.ts';
import type { Metrics } from '../metrics.ts';
import { arrivalMsOf } from '../base/open-requests.ts';
import { jsonReader, readJson } from '../base/json-body.ts';
import { sendRequestError, type Authenticator } from '../access/authenticator.ts';
import { readQuestion } from '../base/ask-request.ts';
import { defaultRegionsOf } from '../access/user-listener.ts';
import { because } from '../../../core/wording/reason.ts';

const BODY_LIMIT = 512 * 1024;
const NDJSON = 'application/x-ndjson';

/** The outcome that replaces an answer that arrived after the deadline. */
const LATE: Pick<RequestOutcome, 'code' | 'answer' | 'refused'> = {
  code: DEADLINE_EXCEEDED,
  answer: null,
  refused: {
    code: DEADLINE_EXCEEDED,
    retryAfterUs: 0,
    detail: 'the deadline passed before the answer could be given',
    rejected: [],
  } satisfies Refused,
};

export function routeAsk(
  app: Express,
  live: LiveNode,
  gateway: {
    user: GatewayUser;
    keys: KeyRequests;
    metrics: Metrics;
    authenticator: Authenticator;
  },
): void {
  const { user, keys, metrics, authenticator } = gateway;

  async function answer(
    response: Response,
    body: unknown,
    key: string | null,
    ask: (question: InferenceRequest, client: Client) => Promise<RequestOutcome>,
  ): Promise<void> {
    const apiKey = callerOf(response.req)?.key;
    const grant = apiKey?.grant;
    const defaults = {
      regions: grant?.regions ?? defaultRegionsOf(live, response.req),
      // A prompt is personal unless its sender says otherwise.
      minTrust: grant?.minTrust ?? COMMUNITY,
    };
    const question = readQuestion(body, defaults, maxDeadlineMsOf(live));
    if (typeof question === 'string') return sendError(response, 400, 'BAD_REQUEST', question);
    const signal = disconnectSignal(response);
    const release = apiKey && (await keys.admit(apiKey, question, key, signal));
    // JSON parsers skip a space, whereas an empty piece would tell the client that it may no longer retry.
    if (question.isStreamed) keepAlive(response, () => write(response, ' '));
    try {
      const beganMs = arrivalMsOf(response);
      let streamed = '';
      const ending = await ask(question, {
        waitedMs: performance.now() - beganMs,
        // A client with an idempotency key may reconnect for the answer, so a disconnect cancels only streams.
        ...(key === null || question.isStreamed ? { signal } : {}),
        onPiece: (text) => {
          streamed += text;
          writeLine(response, { piece: text });
        },
      });
      metrics.observe((ending.endedWallUs - ending.askedWallUs) / 1_000_000);
      // An answer with a receipt is billed, so it is delivered even if it is late.
      const isLate =
        ending.receipt === null &&
        ending.firstTokenUs === undefined &&
        performance.now() - beganMs > question.deadlineMs;
      sendOutcome(live, response, isLate && ending.code === OK ? { ...ending, ...LATE } : ending, streamed);
    } catch (error) {
      sendKeyReused(response, error);
    } finally {
      release?.();
    }
  }

  app.post('/v1/ask', async (request, response, next) => {
    if (!isSigned(request.get('Authorization'))) return next();
    const visit = authenticator.admitPerson(request, response);
    if (visit === null) return;
    const { person, key } = visit;
    try {
      const body = await readJson(request, BODY_LIMIT);
      await answer(response, body, key, (question, client) => user.askFor(person, question, key, client));
    } catch (error) {
      sendRequestError(live, response, null, error);
    }
  });
  app.post('/v1/ask', jsonReader(BODY_LIMIT), async (request, response) => {
    const key = readKey(request, response);
    if (key === undefined) return;
    const apiKey = callerOf(request)?.key;
    await answer(response, request.body, key, (question, client) =>
      apiKey === undefined ? user.ask(question, key, client) : keys.ask(apiKey, question, key, client),
    );
  });
  app.all('/v1/ask', (_request, response) => {
    sendError(response.setHeader('Allow', 'POST'), 405, 'METHOD_NOT_ALLOWED', 'use POST');
  });
}

/** Sends the outcome as a JSON body or, after a stream has begun, as its last line. */
export function sendOutcome(
  live: LiveNode,
  response: Response,
  ending: RequestOutcome,
  streamed: string,
): void {
  const requestId = requestIdOf(live, ending);
  const totalMs = (ending.endedWallUs - ending.askedWallUs) / 1_000;
  const { answer, receipt } = ending;
  const output = readOutput(live, ending, streamed);
  if (answer === null || output === null) {
    const code = ending.code === OK ? UNKNOWN_OUTCOME : ending.code;
    const isBare = code === NO_ELIGIBLE_NODE && ending.refused?.detail === '';
    const detail = because('no-node-in-regions', ending.question.regions.join(', '));
    const more = { requestId, ...(isBare ? describeReason(detail) : {}) };
    if (!response.headersSent) return sendRefused(live, response, code, ending.refused, more);
    writeLine(response, { ...describeRefusal(live, code, ending.refused), ...more });
    return void response.end();
  }
  const body = {
    answer: answerToJson({ model: ending.question.model, output }),
    model: ending.question.model,
    provider: answer.provider,
    servedBy: nameOf(live, answer.servedBy),
    cluster: answer.cluster,
    region: answer.region,
    stage: STAGES[answer.stage],
    tokens: { context: answer.contextTokens, generated: answer.generatedTokens },
    timings: { totalMs, queuedMs: answer.queuedUs / 1_000, computedMs: answer.computedUs / 1_000 },
    requestId,
    ...(receipt === null ? {} : { receipt: receiptToJson(live, receipt) }),
  };
  // The answer may overtake some or all of its pieces.
  const rest = output.kind === 'text' ? output.text.slice(streamed.length) : '';
  if (rest !== '' && ending.question.isStreamed) writeLine(response, { piece: rest });
  if (!response.headersSent) return void response.json(body);
  writeLine(response, body);
  response.end();
}

function writeLine(response: Response, value: object): void {
  write(response, `${JSON.stringify(value)}\n`);
}

function write(response: Response, text: string): void {
  if (!response.headersSent) response.writeHead(200, { 'Content-Type': NDJSON, ...STREAM_HEADERS });
  response.write(text);
}

/** Converts a receipt to the JSON form that files also use. */
function receiptToJson(live: LiveNode, use: UsageRecord): unknown {
  return toJson(useShape, use, (peer) => live.ids.idOf(peer));
}
