/** The routes of a gateway's Anthropic-compatible API. */
import type { Router } from 'express';
import type { LiveNode } from '../../node/live-node.ts';
import { apiRouter, type ApiOptions, type Endpoint } from '../api/api-router.ts';
import { ANTHROPIC } from '../base/apis.ts';
import { describeList, describeModel } from './anthropic-models.ts';
import { MessagesFormat, TokenCountFormat } from './messages-format.ts';
import { readMessagesRequest } from './messages-request.ts';

export function anthropicRouter(live: LiveNode, options: ApiOptions): Router {
  return apiRouter(live, options, {
    api: ANTHROPIC,
    endpoints: { '/v1/messages': createMessage, '/v1/messages/count_tokens': countTokens },
    describeModel,
    describeList,
  });
}

const createMessage: Endpoint = (calls, request, response) => {
  const asked = readMessagesRequest(request.body);
  return calls.generate(response, asked, new MessagesFormat(asked.model));
};

/**
 * Only the serving node has the tokenizer and the chat template, so a count is a request for a single token. The model
 * reads the whole prompt for it, so it is routed, limited and billed like any other request.
 */
const countTokens: Endpoint = (calls, request, response) => {
  const asked = { ...readMessagesRequest(request.body), maxTokens: 1, isStreamed: false };
  return calls.generate(response, asked, new TokenCountFormat(asked.model));
};
