/**
 * Rewrites a graph with fused attention in memory, for `LaneDecoder`. The model's files stay unchanged.
 *
 * - Each row of a batch gets a lane: its own cache inputs and its own copy of each attention node. Rows share the
 *   matrix products, but need no padding. An `If` node skips the unused lanes.
 * - The `present` outputs hold only the new tokens, because onnxruntime-node copies every output.
 * - The logits are computed only for the last token.
 *
 * Field numbers are those of onnx.proto.
 */
import { readFile } from 'node:fs/promises';
import type { GraphParts, ScannedNode } from '../models/onnx-scan.ts';
import { concat, encodeBytes, encodeInt, encodeNode, encodeString } from '../models/onnx-writer.ts';

/** The largest batch. Every run must feed all lanes, so each one adds to the cost of a single request. */
export const LANES = 8;
/** The prefix of the names that the rewrite adds. */
export const ADDED = 'watershed/';

const ELEMENT = { int32: 6, int64: 7, bool: 9 };
/** The inputs of a lane, apart from its cache. */
const LANE_INPUTS = { isUsed: 'bool', last: 'int32', total: 'int32', positions: 'int64' } as const;

export const nameInLane = (lane: number, name: string): string => `${ADDED}${lane}/${name}`;
/** The first lane reads the graph's own cache inputs. */
export const cacheInLane = (lane: number, name: string): string =>
  lane === 0 ? name : nameInLane(lane, name);

/** Returns null unless the KV cache is used only by GroupQueryAttention nodes without further inputs per row. */
export async function addLanes(path: string, { nodes, inputs }: GraphParts): Promise<Uint8Array | null> {
  const caches = inputs.filter(({ name }) => name.startsWith('past_key_values.'));
  const attentions = nodes.filter((node) =>
    node.inputs.some((name) => /^(past_key_values|present)\./.test(name)),
  );
  if (caches.length === 0 || caches.length !== 2 * attentions.length || !attentions.every(fitsLanes))
    return null;

  const file = await readFile(path);
  /** Removes a node, by turning its field number from 1 into the unused 3. Returns a function that encodes copies. */
  const take = (node: ScannedNode): CopyNode => {
    file[node.tagAt] |= 0x10;
    // A lane keeps all its tokens. `local_window_size` still limits the attention.
    const kept = node.settings.filter(({ name }) => name !== 'sliding_window_cache');
    const settings = kept.map(({ tagAt, end }) => file.subarray(tagAt, end));
    return (inputs, outputs) => encodeOperation(node.operator, inputs, outputs, settings);
  };
  const added = attentions.flatMap((node) => encodeLanes(node, take(node), 0, node.outputs));
  for (let lane = 0; lane < LANES; lane++) {
    added.push(encodeIndex(nameInLane(lane, 'row'), lane));
    for (const [name, type] of Object.entries(LANE_INPUTS))
      added.push(encodeVectorInput(nameInLane(lane, name), ELEMENT[type]));
    for (const { name, start, end } of lane === 0 ? [] : caches)
      added.push(
        encodeBytes(11, concat([file.subarray(start, end), encodeString(1, cacheInLane(lane, name))])),
      );
  }
  const head = findHead(nodes);
  if (head !== undefined) {
    const index = `${ADDED}lastIndex`;
    const state = `${ADDED}lastState`;
    added.push(encodeIndex(index, -1), encodeOnAxis('Gather', -2, [head.inputs[0], index], state));
    added.push(take(head)(head.inputs.with(0, state), head.outputs));
  }
  // Protobuf merges a second graph into the first, and onnxruntime sorts the nodes.
  return concat([file, encodeBytes(7, concat(added))]);
}

type CopyNode = (inputs: readonly string[], outputs: readonly string[]) => Uint8Array;

/** True for fused attention with positions or a bias per row, which a lane cannot supply. */
export function hasRowInputs({ operator, inputs }: ScannedNode): boolean {
  // The inputs are query, key, value, two caches, two lengths, two rotary tables, positions, bias, and then weights.
  return operator === 'GroupQueryAttention' && Boolean(inputs[9] || inputs[10]);
}

function fitsLanes(node: ScannedNode): boolean {
  const { operator, inputs, outputs } = node;
  const caches = inputs.slice(3, 5).map((name) => name.replace('past_key_values', 'present'));
  return (
    operator === 'GroupQueryAttention' && !hasRowInputs(node) && outputs.slice(1).join() === caches.join()
  );
}

/** Encodes an attention node for this lane and the later ones. `results` get their outputs, new keys and new values. */
function encodeLanes(
  node: ScannedNode,
  copy: CopyNode,
  lane: number,
  results: readonly string[],
): Uint8Array[] {
  const input = (name: string): string => nameInLane(lane, name);
  const three = (role: string): string[] => node.outputs.map((name) => input(`${name}/${role}`));
  const isLast = lane === LANES - 1;
  // Key and value are absent if the query holds all three.
  const rows = three('row').map((name, i) => node.inputs[i] && name);
  const caches = node.inputs.slice(3, 5).map((name) => cacheInLane(lane, name));
  const whole = three('whole');
  const own = isLast ? results : three('own');
  const nodes = [
    ...rows.flatMap((row, i) =>
      row === '' ? [] : encodeOnAxis('Gather', 0, [node.inputs[i], input('row')], row),
    ),
    copy([...rows, ...caches, input('last'), input('total'), ...node.inputs.slice(7)], whole.with(0, own[0])),
    ...[1, 2].map((i) => encodeOnAxis('Gather', 2, [whole[i], input('positions')], own[i])),
  ];
  if (isLast) return nodes;
  const later = three('later');
  const joined = three('joined');
  const alone = three('alone');
  const branches = [
    encodeBranch('then_branch', joined, [
      ...encodeLanes(node, copy, lane + 1, later),
      ...joined.map((name, i) => encodeOnAxis('Concat', 0, [own[i], later[i]], name)),
    ]),
    encodeBranch(
      'else_branch',
      alone,
      alone.map((name, i) => encodeOperation('Identity', [own[i]], [name], [])),
    ),
  ];
  return [...nodes, encodeOperation('If', [nameInLane(lane + 1, 'isUsed')], results, branches)];
}

/** Returns the matrix product from which the logits follow element by element, if there is one. */
function findHead(nodes: readonly ScannedNode[]): ScannedNode | undefined {
  const computed = new Set(
    nodes.flatMap(({ operator, outputs }) => (operator === 'Constant' ? [] : outputs)),
  );
  let name = 'logits';
  for (const node of nodes.toReversed()) {
    if (node.outputs[0] !== name) continue;
    if (/^MatMul(NBits)?$/.test(node.operator)) return node;
    if (!/^(Cast|Tanh|Add|Mul|Div)$/.test(node.operator) || computed.has(node.inputs[1])) break;
    [name] = node.inputs;
  }
  return undefined;
}

function encodeOperation(
  operator: string,
  inputs: readonly string[],
  outputs: readonly string[],
  settings: readonly Uint8Array[],
): Uint8Array {
  return encodeBytes(
    1,
    concat([encodeNode({ name: ADDED + outputs[0], operator, inputs, outputs }), ...settings]),
  );
}

function encodeOnAxis(operator: string, axis: number, inputs: readonly string[], name: string): Uint8Array {
  const attributes = { axis: { type: 'int', value: axis } } as const;
  return encodeBytes(1, encodeNode({ name, operator, inputs, outputs: [name], attributes }));
}

function encodeBranch(name: string, outputs: readonly string[], nodes: readonly Uint8Array[]): Uint8Array {
  const graph = [
    ...nodes,
    encodeString(2, name),
    ...outputs.map((one) => encodeBytes(12, encodeString(1, one))),
  ];
  return encodeBytes(5, concat([encodeString(1, name), encodeBytes(6, concat(graph)), encodeInt(20, 5)]));
}

/** Encodes an int64 constant of shape [1]. */
function encodeIndex(name: string, value: number): Uint8Array {
  return encodeBytes(
    5,
    concat([encodeInt(1, 1), encodeInt(2, ELEMENT.int64), encodeInt(7, value), encodeString(8, name)]),
  );
}

function encodeVectorInput(name: string, elementType: number): Uint8Array {
  const type = concat([encodeInt(1, elementType), encodeBytes(2, encodeBytes(1, new Uint8Array()))]);
  return encodeBytes(11, concat([encodeString(1, name), encodeBytes(2, encodeBytes(1, type))]));
}
