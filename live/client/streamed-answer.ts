/** Reads the response of `POST /v1/ask` with `stream: true`: JSON lines with pieces of text, and then the outcome. */
import { fieldsOf, parseJson } from '../base/json-shape.ts';
import { refusalOf, type Call, type GatewayCalls } from './gateway-calls.ts';

const NEWLINE = 10;

/** Calls `onText` for each piece, and resolves to the final answer. Rejects with GatewayRefused if the stream breaks. */
export async function askStreamed(
  calls: GatewayCalls,
  call: Call,
  onText: (text: string) => void,
): Promise<Record<string, unknown>> {
  let partial = Buffer.alloc(0);
  const onData = (data: Uint8Array): void => {
    partial = Buffer.concat([partial, data]);
    for (let end = partial.indexOf(NEWLINE); end >= 0; end = partial.indexOf(NEWLINE)) {
      const { piece } = fieldsOf(parseJson(partial.subarray(0, end), 'the answer'), 'answer');
      if (typeof piece === 'string') onText(piece);
      partial = partial.subarray(end + 1);
    }
  };
  const body = await calls.ask({ ...call, onData });
  const lastLine = body.subarray(body.lastIndexOf(NEWLINE, -2) + 1);
  const outcome = fieldsOf(parseJson(lastLine, 'the answer'), 'answer');
  if ('answer' in outcome) return outcome;
  throw refusalOf({ name: 'the gateway' }, lastLine);
}
