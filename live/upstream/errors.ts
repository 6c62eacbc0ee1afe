/** Maps upstream errors to fixed messages. The server's own text is never copied: it may quote a prompt or API key. */
import { InvalidRequest, UPSTREAM_FIELDS } from '../inference/task.ts';
import { isObject, type Capability } from './config.ts';

/** A failure of the server or of the connection. The request may be retried on another node. */
export class UpstreamError extends Error {
  override readonly name = 'UpstreamError';
  /** The HTTP status, if the server sent an error response. */
  readonly status: number | undefined;

  constructor(message: string, status?: number) {
    super(message);
    this.status = status;
  }
}

/** The server works, but is overloaded or has reached a rate limit. */
export class UpstreamBusy extends UpstreamError {}

/** The server runs, but does not know `upstreamModel`. */
export class MissingModel extends UpstreamError {
  constructor() {
    super("the upstream server does not have the model; the node's operator must correct upstreamModel", 404);
  }
}

/** The model's chat template raised an error. It may accept the same text with other roles. */
export class TemplateRejection extends InvalidRequest {}

/** The request does not fit. Some servers count the token limit too, and may accept the same prompt without it. */
export class LengthRejection extends InvalidRequest {
  /** The model's context and the prompt's length, if they are known. */
  readonly contextTokens: number | undefined;
  readonly promptTokens: number | undefined;

  constructor(contextTokens: number | undefined, promptTokens?: number) {
    const input = promptTokens === undefined ? 'input' : `input of ${promptTokens} tokens`;
    const size = contextTokens === undefined ? '' : ` of ${contextTokens} tokens`;
    super(
      'context_length_exceeded',
      `the ${input} exceeds the upstream model's context length${size}; shorten it`,
    );
    this.contextTokens = contextTokens;
    this.promptTokens = promptTokens;
  }
}

/** The model does not take the requested reasoning effort. It may accept the same request without one. */
export class EffortRejection extends InvalidRequest {}

/** The server works, but has stopped an answer because of what the model wrote. */
export class FaultyOutput extends Error {
  override readonly name = 'FaultyOutput';
}

/** llama.cpp has stopped all of its running jobs, because together they filled its context. */
export class ContextFull extends UpstreamBusy {}

const PARAMETERS = [
  ...UPSTREAM_FIELDS,
  'messages',
  'temperature',
  'top_p',
  'seed',
  'stop',
  'max_tokens',
  'dimensions',
  'logprobs',
];
/** Without a token limit, some versions of vLLM compute one from the context, and then complain that it is negative. */
const CONTEXT_EXCEEDED =
  /context[ _](length|size|window)|maximum model length|max_tokens must be at least 1/i;
/** vLLM and OpenAI refuse a token limit that the model could never reach. */
const LIMIT_EXCEEDED = /^max_(completion_)?tokens(=\d+ cannot be greater than| is too large)/;
/** The context in the errors of vLLM and OpenAI, and of llama.cpp. */
const CONTEXT_SIZE =
  /(?:maximum (?:context|model) length (?:is|of) |max_model_len=(?:max_total_tokens=)?|available context size \()(\d{1,8})\b/;
/** The prompt's length in the errors of llama.cpp, and of vLLM and OpenAI. */
const PROMPT_SIZE = /(?:request \(|(?:contains|has|resulted in) )(\d{1,9}) (?:input )?tokens/;
/** llama.cpp reports an overlong embedding input with status 500. */
const BATCH_EXCEEDED = /^input \(\d+ tokens\) is too large to process|^input is too large to process/;
/** llama.cpp and Ollama use status 500 for malformed tools, schemas and options, and for messages that the model cannot read. */
const UNPARSABLE =
  /^Failed to parse (tools|tool call arguments|messages)|^invalid (JSON schema in )?format|^option "\w+" must be/;
/** vLLM returns only the template's own words, while llama.cpp adds a prefix. */
const TEMPLATE_REJECTED =
  /Jinja Exception: |roles must alternate|no user query found|system (role|messages?) (must|(is |are )?not supported)|(unexpected|expected last) role/i;
/** Some servers report the operator's mistakes with status 400. */
const MISCONFIGURED =
  /^model .{0,200}not found|^invalid model|^(invalid|incorrect) api key|^api key not valid/i;
/** vLLM rejects valid tools with status 400 unless it was started with these options. */
const TOOLS_DISABLED =
  /^("auto" tool choice|tool_choice=.{0,200}) requires --(enable-auto-tool-choice|tool-call-parser)/;

/** Ollama's and llama.cpp's words for a model without tools, and those of llama.cpp and vLLM for one without images. */
const NO_TOOLS = /does not support tools|^tools param requires --jinja/;
const NO_IMAGES = /^image input is not supported|is not a multimodal model|^At most 0 image/;
const EFFORT_REJECTED =
  /does not support thinking|^(invalid )?think value|reasoning[_ ]effort.{0,100}(not supported|unsupported)|(unsupported|unexpected).{0,100}reasoning[_ ]effort/i;
/** The errors of llama.cpp's parser of answers, and of the parsers that Ollama has for each family of models. */
const OUTPUT_UNPARSABLE =
  /does not match the expected .{0,40} format|Failed to parse input at pos|Invalid diff: |tool[ _](call|argument|invocation|parameter|name)|function (name|call)|XML|^(failed to parse|invalid (argument|object entry)|required argument|tool .{1,100} (not found|is not declared))/;
const OUT_OF_MEMORY = /requires more system memory|out of memory|insufficient memory/i;

/** Converts an error response, or an error event in a stream. `body` is the parsed JSON, if there was any. */
export function errorOf(status: number, body: unknown): Error {
  const outer = isObject(body) ? body : {};
  const error = isObject(outer['error']) ? outer['error'] : outer;
  const [message = ''] = [error['message'], outer['error']].filter((one) => typeof one === 'string');
  const labels = [error['type'], error['code'], message].filter((one) => typeof one === 'string').join(' ');
  // The status of a stream is already 200 when an error occurs. llama.cpp and vLLM then put the real one in `code`.
  const code = status === 200 && Number.isInteger(error['code']) ? (error['code'] as number) : status;
  const isClientError = (code === 400 || code === 422) && !MISCONFIGURED.test(message);

  // OpenAI also uses 429 for an account without credit, and Ollama reports a full queue with 503.
  if ((code === 429 && !labels.includes('insufficient_quota')) || message.startsWith('server busy'))
    return new UpstreamBusy('the upstream server is overloaded; retry later', 429);
  if (TOOLS_DISABLED.test(message))
    return new InvalidRequest(
      'unsupported_parameter',
      "the upstream server has tool calls turned off; the node's operator must start it with --enable-auto-tool-choice and --tool-call-parser",
    );
  if (NO_TOOLS.test(message)) return missingCapability('tools');
  if (NO_IMAGES.test(message)) return missingCapability('images');
  if (EFFORT_REJECTED.test(message))
    return new EffortRejection(
      'unsupported_parameter',
      'this model does not support this setting for reasoning; omit it',
    );
  if (message.includes('Context size has been exceeded'))
    return new ContextFull("the upstream server's running requests have filled its context; retry later");
  if (message.includes('token repeat limit reached')) return repeatedToken();
  if (isClientError && (CONTEXT_EXCEEDED.test(labels) || LIMIT_EXCEEDED.test(message)))
    return new LengthRejection(
      Number(CONTEXT_SIZE.exec(message)?.[1]) || undefined,
      Number(PROMPT_SIZE.exec(message)?.[1]) || undefined,
    );
  if (code === 413 || BATCH_EXCEEDED.test(message))
    return new InvalidRequest(
      'context_length_exceeded',
      'the input is larger than the upstream server accepts; shorten it',
    );
  if ((isClientError || code === 500) && TEMPLATE_REJECTED.test(message))
    return new TemplateRejection(
      'invalid_value',
      "the model's chat template rejects these messages; start with a user message, alternate user and assistant, and check any tool calls",
    );
  if (isClientError || (code === 500 && UNPARSABLE.test(message))) {
    const parameter = PARAMETERS.find((name) => name === error['param']);
    return new InvalidRequest(
      /not support|unsupported/i.test(labels) ? 'unsupported_parameter' : 'invalid_value',
      `the upstream server rejected ${parameter ?? 'the request'} (HTTP ${code}); check the request's parameters`,
    );
  }
  if ((code === 200 || code === 500) && OUTPUT_UNPARSABLE.test(message)) return unparsableOutput();
  if (OUT_OF_MEMORY.test(message))
    return new UpstreamError(
      "the upstream server has too little memory for the model; the node's operator must lower its context or use a smaller model",
      code,
    );
  if (status === 200)
    return new UpstreamError('the upstream server reported an error in its response; see its log');
  return new UpstreamError(`the upstream server returned HTTP ${status}; ${remedyOf(status)}`, status);
}

function remedyOf(status: number): string {
  if (status >= 300 && status < 400)
    return 'redirects are not followed, so its operator must correct the url';
  if (status === 401 || status === 403) return "the node's operator must check the API key";
  if (status === 400 || status === 404)
    return "the node's operator must check url, upstreamModel and the API key";
  if (status === 429) return "the node's operator must check the account's credit";
  if (status === 503) return 'it is overloaded or still loading, so retry later';
  if (status === 501) return "it does not offer this endpoint, so the node's operator must check its options";
  return 'see its log';
}

/** Describes a failure for the node's operator. Unlike the error that clients get, it names the model at the server. */
export function describeFailure(error: Error, upstreamModel: string): string {
  const name = JSON.stringify(upstreamModel);
  if (error instanceof MissingModel)
    return `the server runs, but has no model named ${name}; correct upstreamModel in node.yaml, or add the model to the server`;
  const mayBeMisnamed = error instanceof UpstreamError && (error.status === 400 || error.status === 404);
  return mayBeMisnamed ? `${error.message} (upstreamModel is ${name})` : error.message;
}

export function missingCapability(capability: Capability): InvalidRequest {
  return new InvalidRequest(
    'unsupported_parameter',
    `this model does not support ${capability}; remove them from the request, or use another model`,
  );
}

export function unparsableOutput(): FaultyOutput {
  return new FaultyOutput(
    'the model wrote a tool call or an answer that cannot be parsed; ask again, or use another model',
  );
}

export function repeatedToken(): FaultyOutput {
  return new FaultyOutput(
    'the model kept repeating itself, so the server stopped it; ask again, or use another model',
  );
}

export function hiddenOllama(): UpstreamError {
  return new UpstreamError(
    "Ollama's /v1 routes silently drop text; set server: ollama, with a url at which its /api routes are reachable",
  );
}

export function malformed(what: string): UpstreamError {
  return new UpstreamError(`the upstream server's response is malformed: ${what}`);
}

/** Parses JSON from the server. The parser's own error would quote the text. */
export function parseObject(text: string): Record<string, unknown> | undefined {
  try {
    const value: unknown = JSON.parse(text);
    return isObject(value) ? value : undefined;
  } catch {
    return undefined;
  }
}

export function overBudget(promptTokens: number, budgetTokens: number): InvalidRequest {
  return new InvalidRequest(
    'over_budget',
    `the prompt has ${promptTokens} tokens and the remaining budget is ${budgetTokens}; raise the budget`,
  );
}

export function missingUsage(): UpstreamError {
  return new UpstreamError('the upstream server reported no token usage, so the request cannot be metered');
}
