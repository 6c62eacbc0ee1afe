/** Reads the response of `POST /v1/ask` with `stream: true`: JSON lines with pieces of text, and then the outcome. */
import { STREAM_STALL_US } from '../../core/schema/request-spec.ts';
import { fieldsOf, parseJson } from '../base/json-shape.ts';
import type { Call, GatewayCalls } from './gateway-calls.ts';

const NEWLINE = 10;
/** The space that a gateway sends while it waits. */
const KEEP_ALIVE = 32;

/** Calls `onText` for each piece, and resolves to the final answer. Rejects with GatewayRefused if the stream breaks. */
export async function askStreamed(
  calls: GatewayCalls,
  call: Call,
  onText: (text: string) => void,
): Promise<Record<string, unknown>> {
  let partial = Buffer.alloc(0);
  let hasAnswerBegun = false;
  const onData = (data: Uint8Array): boolean => {
    partial = Buffer.concat([partial, data]);
    for (let end = partial.indexOf(NEWLINE); end >= 0; end = partial.indexOf(NEWLINE)) {
      const { piece, code } = parseLine(partial.subarray(0, end));
      hasAnswerBegun ||= code === undefined;
      if (typeof piece === 'string') onText(piece);
      partial = partial.subarray(end + 1);
    }
    // Keep-alives and a refusal leave the call free to try another gateway.
    return hasAnswerBegun || partial.some((byte) => byte !== KEEP_ALIVE);
  };
  const findRefusal = (body: Uint8Array): Uint8Array | null =>
    'answer' in parseLine(lastLineOf(body)) ? null : lastLineOf(body);
  return parseLine(
    lastLineOf(await calls.ask({ ...call, onData, findRefusal, pauseMs: STREAM_STALL_US / 1_000 })),
  );
}

function lastLineOf(body: Uint8Array): Uint8Array {
  return body.subarray(body.lastIndexOf(NEWLINE, -2) + 1);
}

function parseLine(line: Uint8Array): Record<string, unknown> {
  return fieldsOf(parseJson(line, 'the answer'), 'answer');
}
