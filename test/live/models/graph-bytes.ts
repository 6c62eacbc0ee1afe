import { concat, encodeBytes, encodeInt, encodeString } from '../../../live/models/onnx-writer.ts';

/** A tensor whose data is in another file. */
export function externalTensor(location: string, range: Record<string, string> = {}): Uint8Array {
  const entries = Object.entries({ location, ...range }).map(([key, value]) =>
    encodeBytes(13, concat([encodeString(1, key), encodeString(2, value)])),
  );
  return concat([...entries, encodeInt(14, 1)]);
}

/** Wraps `content` in messages with the given field numbers, outermost first. */
export function nest(fields: readonly number[], content: Uint8Array): Uint8Array {
  return fields.reduceRight((inner, field) => encodeBytes(field, inner), content);
}

/** The outline of a graph: enough for the scanner, but not for the runtime. */
export function graphBytes(inputs: string[], outputs: string[], locations: string[] = []): Uint8Array {
  return encodeBytes(
    7,
    concat([
      ...locations.map((location) => encodeBytes(5, externalTensor(location))),
      ...inputs.map((name) => encodeBytes(11, encodeString(1, name))),
      ...outputs.map((name) => encodeBytes(12, encodeString(1, name))),
    ]),
  );
}

/** Returns the error with which a promise rejects. */
export async function failureOf(promise: Promise<unknown>): Promise<Error> {
  const none = Symbol('none');
  const error = await promise.then(
    () => none,
    (reason: unknown) => reason,
  );
  if (error === none) throw new Error('expected a rejection');
  return error as Error;
}
