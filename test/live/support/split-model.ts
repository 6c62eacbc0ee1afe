import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { FEATURE_COUNT, INPUT_NAME } from '../../../live/devices/embedding-model.ts';
import { concat, encodeBytes, encodeInt, encodeString } from '../../../live/models/onnx-writer.ts';

const LENGTH = 64;
const ROW_BYTES = FEATURE_COUNT * LENGTH * 4;

export interface SplitModelOptions {
  /** The location of the weights, as declared in the graph. */
  readonly location?: string;
  /** Number of bytes of the weights to write to the data file. */
  readonly bytes?: number;
}

/**
 * Writes a model with external data, as exporters do for large models. The weights of a layer and of a
 * constant in a branch are stored consecutively in a separate file. Returns the bytes of the equivalent
 * single-file model.
 */
export function writeSplitModel(folder: string, name: string, split: SplitModelOptions = {}): Uint8Array {
  const { location = `${name}.data`, bytes = 2 * ROW_BYTES } = split;
  const weights = Float32Array.from({ length: 2 * FEATURE_COUNT * LENGTH }, (_, i) => Math.sin(i) / 8);
  const data = new Uint8Array(weights.buffer);
  writeFileSync(join(folder, `${name}.data`), data.subarray(0, bytes));
  const outside = (place: number): Uint8Array =>
    concat([
      ...Object.entries({ location, offset: `${place * ROW_BYTES}`, length: `${ROW_BYTES}` }).map(
        ([key, value]) => encodeBytes(13, concat([encodeString(1, key), encodeString(2, value)])),
      ),
      encodeInt(14, 1),
    ]);
  const inside = (place: number): Uint8Array =>
    encodeBytes(9, data.subarray(place * ROW_BYTES, (place + 1) * ROW_BYTES));
  writeFileSync(join(folder, name), modelOf(outside));
  return modelOf(inside);
}

function modelOf(dataOf: (place: number) => Uint8Array): Uint8Array {
  const tensor = (name: string, place: number): Uint8Array =>
    concat([
      encodeInt(1, FEATURE_COUNT),
      encodeInt(1, LENGTH),
      encodeInt(2, 1),
      encodeString(8, name),
      dataOf(place),
    ]);
  const constant = node('Constant', [], 'other', [
    concat([encodeString(1, 'value'), encodeBytes(5, tensor('', 1)), encodeInt(20, 4)]),
  ]);
  const branch = graph('branch', [constant], [], [encodeBytes(12, value('other', [FEATURE_COUNT, LENGTH]))]);
  const choose = node('If', ['yes'], 'chosen', [
    concat([encodeString(1, 'then_branch'), encodeBytes(6, branch), encodeInt(20, 5)]),
    concat([encodeString(1, 'else_branch'), encodeBytes(6, branch), encodeInt(20, 5)]),
  ]);
  const yes = concat([encodeInt(2, 9), encodeString(8, 'yes'), encodeBytes(9, Uint8Array.of(1))]);
  const whole = graph(
    'main',
    [
      node('MatMul', [INPUT_NAME, 'weights'], 'one'),
      choose,
      node('MatMul', [INPUT_NAME, 'chosen'], 'two'),
      node('Add', ['one', 'two'], 'sum'),
    ],
    [tensor('weights', 0), yes],
    [encodeBytes(11, value(INPUT_NAME, ['N', FEATURE_COUNT])), encodeBytes(12, value('sum', ['N', LENGTH]))],
  );
  const operators = concat([encodeString(1, ''), encodeInt(2, 17)]);
  return concat([encodeInt(1, 8), encodeBytes(7, whole), encodeBytes(8, operators)]);
}

function graph(name: string, nodes: Uint8Array[], tensors: Uint8Array[], ends: Uint8Array[]): Uint8Array {
  return concat([
    ...nodes.map((one) => encodeBytes(1, one)),
    encodeString(2, name),
    ...tensors.map((one) => encodeBytes(5, one)),
    ...ends,
  ]);
}

function node(operator: string, inputs: string[], output: string, attributes: Uint8Array[] = []): Uint8Array {
  return concat([
    ...inputs.map((input) => encodeString(1, input)),
    encodeString(2, output),
    encodeString(4, operator),
    ...attributes.map((attribute) => encodeBytes(5, attribute)),
  ]);
}

function value(name: string, shape: (number | string)[]): Uint8Array {
  const dimensions = shape.map((size) =>
    encodeBytes(1, typeof size === 'string' ? encodeString(2, size) : encodeInt(1, size)),
  );
  const type = concat([encodeInt(1, 1), encodeBytes(2, concat(dimensions))]);
  return concat([encodeString(1, name), encodeBytes(2, encodeBytes(1, type))]);
}
