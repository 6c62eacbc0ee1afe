/** The routes of a gateway's OpenAI-compatible API. */
import type { Router } from 'express';
import type { LiveNode } from '../../node/live-node.ts';
import { callerOf } from '../access/guard.ts';
import { apiRouter, type ApiOptions, type Endpoint } from '../api/api-router.ts';
import { OPENAI } from '../base/apis.ts';
import type { ListedModel } from '../inference/model-list.ts';
import { CompletionsFormat } from './completions-format.ts';
import { encodeEmbeddings } from './embeddings-format.ts';
import {
  readChatRequest,
  readCompletionRequest,
  readEmbeddingRequest,
  type CompletionRequest,
} from './openai-requests.ts';
import { RecentItems } from './recent-items.ts';
import { ResponsesFormat } from './responses-format.ts';
import { readResponsesRequest } from './responses-request.ts';

export function openAiRouter(live: LiveNode, options: ApiOptions): Router {
  return apiRouter(live, options, {
    api: OPENAI,
    endpoints: {
      '/v1/responses': responses(new RecentItems()),
      '/v1/chat/completions': completions(readChatRequest),
      '/v1/completions': completions(readCompletionRequest),
      '/v1/embeddings': embeddings,
    },
    describeModel,
    describeList: (models) => ({ object: 'list', data: models.map(describeModel) }),
  });
}

function responses(items: RecentItems): Endpoint {
  return (calls, request, response) => {
    const caller = callerOf(request);
    const recent = items.of(`${caller?.peer} ${caller?.key?.id}`);
    const asked = readResponsesRequest(request.body, recent);
    return calls.generate(response, asked, new ResponsesFormat(asked, recent));
  };
}

function completions(read: (body: unknown) => CompletionRequest): Endpoint {
  return (calls, request, response) => {
    const asked = read(request.body);
    return calls.generate(response, asked, new CompletionsFormat(asked));
  };
}

const embeddings: Endpoint = (calls, request, response) => {
  const asked = readEmbeddingRequest(request.body);
  return calls.embed(response, asked, (vectors, tokens) => encodeEmbeddings(asked, vectors, tokens));
};

function describeModel({ name, contextTokens, capabilities }: ListedModel): object {
  const owner = name.split('/')[0];
  return {
    id: name,
    object: 'model',
    created: 0,
    owned_by: owner,
    context_length: contextTokens,
    capabilities,
  };
}
