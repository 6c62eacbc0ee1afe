/** Reads an ONNX file's structure in constant memory, by seeking past the weights. Field numbers follow onnx.proto. */
import { open, type FileHandle } from 'node:fs/promises';
import { posix } from 'node:path';
import { findPathError, MAX_FILES, ModelError, quoteName } from './file-names.ts';

export interface GraphOutline {
  /** Names of the main graph's inputs and outputs. */
  readonly inputs: readonly string[];
  readonly outputs: readonly string[];
  /** The external data files, by path from the model's folder, each with the smallest size that holds its tensors. */
  readonly externalData: ReadonlyMap<string, number>;
}

/** The main graph's inputs and nodes, with their places in the file. */
export interface GraphParts {
  readonly inputs: NamedField[];
  readonly nodes: ScannedNode[];
}

export interface ScannedNode extends Field {
  readonly operator: string;
  readonly inputs: string[];
  readonly outputs: string[];
  /** The attributes, and the operator's domain, whose name is empty. */
  readonly settings: NamedField[];
}

type NamedField = Field & { readonly name: string };

type Kind = 'model' | 'training' | 'function' | 'graph' | 'node' | 'attribute' | 'sparse' | 'tensor';

/** For each message, the fields that can contain a tensor. */
const CHILDREN: Readonly<Record<Kind, Readonly<Record<number, Kind>>>> = {
  model: { 7: 'graph', 20: 'training', 25: 'function' },
  training: { 1: 'graph', 2: 'graph' },
  function: { 7: 'node', 11: 'attribute' },
  graph: { 1: 'node', 5: 'tensor', 15: 'sparse' },
  node: { 5: 'attribute' },
  attribute: { 5: 'tensor', 6: 'graph', 10: 'tensor', 11: 'graph', 22: 'sparse', 23: 'sparse' },
  sparse: { 1: 'tensor', 2: 'tensor' },
  tensor: {},
};
const GRAPH_INPUT = 11;
const GRAPH_OUTPUT = 12;
const TENSOR_EXTERNAL_DATA = 13;
const WIRE = { varint: 0, fixed64: 1, bytes: 2, fixed32: 5 } as const;

/** Protobuf's own limits on the size and the nesting of a message. */
const MAX_GRAPH_BYTES = 2 ** 31 - 1;
const MAX_DEPTH = 100;
const WINDOW_BYTES = 64 * 1024;
/** A field's header is a tag and a varint. */
const MAX_HEADER_BYTES = 15;
const MAX_TEXT_BYTES = 4_096;
const MAX_LISTED_VALUES = 4_096;

/** A length-delimited field: its number, the offset of its tag, and the byte range of its content. */
interface Field {
  readonly number: number;
  readonly tagAt: number;
  readonly start: number;
  readonly end: number;
}

/**
 * Scans the file at `path`, named `graph` in the model. Throws ModelError on invalid ONNX or an unsafe data path.
 *
 * @param parts lists to fill, which take memory in proportion to the number of nodes
 */
export async function scanGraph(path: string, graph: string, parts?: GraphParts): Promise<GraphOutline> {
  const file = await open(path, 'r');
  try {
    const { size } = await file.stat();
    if (size > MAX_GRAPH_BYTES)
      throw new ModelError(`${graph} exceeds ONNX's limit of 2 GiB; export it with external data`);
    const scanner = new Scanner(file, graph, parts);
    await scanner.visit({ number: 0, tagAt: 0, start: 0, end: size }, 'model', 0);
    if (!scanner.hasGraph) throw scanner.notOnnx();
    const { inputs, outputs, externalData } = scanner;
    return { inputs, outputs, externalData };
  } finally {
    await file.close();
  }
}

/** Throws a ModelError unless every external data file is present and long enough. `sizeOf` returns undefined for a missing file. */
export function checkExternalData(
  graph: string,
  { externalData }: GraphOutline,
  sizeOf: (name: string) => number | undefined,
): void {
  for (const [name, neededBytes] of externalData) {
    const size = sizeOf(name);
    const where = `${graph} keeps weights in ${quoteName(name)}`;
    if (size === undefined) throw new ModelError(`${where}, which is missing from the model's files`);
    if (size < neededBytes)
      throw new ModelError(`${where}, which is truncated: it has ${size} of ${neededBytes} bytes`);
  }
}

class Scanner {
  readonly inputs: string[] = [];
  readonly outputs: string[] = [];
  readonly externalData = new Map<string, number>();
  hasGraph = false;
  private readonly file: FileHandle;
  private readonly graph: string;
  private readonly parts: GraphParts | undefined;
  private readonly window = Buffer.alloc(WINDOW_BYTES);
  private windowStart = 0;
  private windowEnd = 0;

  constructor(file: FileHandle, graph: string, parts: GraphParts | undefined) {
    this.parts = parts;
    this.file = file;
    this.graph = graph;
  }

  notOnnx(): ModelError {
    return new ModelError(`${this.graph} is not an ONNX model, or is truncated`);
  }

  async visit(message: Field, kind: Kind, depth: number): Promise<void> {
    if (depth > MAX_DEPTH) throw new ModelError(`${this.graph} nests graphs too deeply`);
    if (kind === 'tensor') return this.visitTensor(message);
    const isMainGraph = kind === 'graph' && depth === 1;
    this.hasGraph ||= isMainGraph;
    for await (const field of this.fieldsOf(message)) {
      const child = CHILDREN[kind][field.number];
      if (isMainGraph && child === 'node') this.parts?.nodes.push(await this.readNode(field));
      if (isMainGraph && field.number === GRAPH_INPUT)
        this.parts?.inputs.push({ ...field, name: await this.textIn(field, 1) });
      if (child !== undefined) await this.visit(field, child, depth + 1);
      else if (isMainGraph && (field.number === GRAPH_INPUT || field.number === GRAPH_OUTPUT)) {
        const names = field.number === GRAPH_INPUT ? this.inputs : this.outputs;
        if (names.length < MAX_LISTED_VALUES) names.push(await this.textIn(field, 1));
      }
    }
  }

  private async readNode(message: Field): Promise<ScannedNode> {
    const node: ScannedNode = {
      ...message,
      operator: await this.textIn(message, 4),
      inputs: [],
      outputs: [],
      settings: [],
    };
    for await (const field of this.fieldsOf(message)) {
      if (field.number === 1) node.inputs.push(await this.textOf(field));
      if (field.number === 2) node.outputs.push(await this.textOf(field));
      if (field.number === 5) node.settings.push({ ...field, name: await this.textIn(field, 1) });
      if (field.number === 7) node.settings.push({ ...field, name: '' });
    }
    return node;
  }

  /**
   * Every `location` counts, whatever the tensor's `data_location` says. Protobuf merges a message that appears twice, so a hostile file
   * could put the flag in one copy and the location in the other.
   */
  private async visitTensor(tensor: Field): Promise<void> {
    let name: string | null = null;
    const range = { offset: 0, length: 0 };
    for await (const field of this.fieldsOf(tensor)) {
      if (field.number !== TENSOR_EXTERNAL_DATA) continue;
      const key = await this.textIn(field, 1);
      if (key === 'location') name = this.addLocation(await this.textIn(field, 2));
      else if (key === 'offset' || key === 'length') {
        const value = await this.textIn(field, 2);
        if (!/^\d{1,15}$/.test(value))
          throw new ModelError(`${this.graph} has an invalid external data ${key}: ${quoteName(value)}`);
        range[key] = Number(value);
      }
    }
    if (name !== null)
      this.externalData.set(name, Math.max(this.externalData.get(name)!, range.offset + range.length));
  }

  private addLocation(location: string): string {
    const relative = location.replace(/^(\.\/)+/, '');
    const error = findPathError(relative);
    if (error !== null)
      throw new ModelError(`${this.graph} keeps weights in ${quoteName(location)}, which ${error}`);
    const name = posix.join(posix.dirname(this.graph), relative);
    if (!this.externalData.has(name)) this.externalData.set(name, 0);
    if (this.externalData.size > MAX_FILES)
      throw new ModelError(`${this.graph} keeps weights in more than ${MAX_FILES} files`);
    return name;
  }

  /** Returns a string field of a message. As in protobuf, the last occurrence wins. */
  private async textIn(message: Field, number: number): Promise<string> {
    let text = '';
    for await (const field of this.fieldsOf(message))
      if (field.number === number) text = await this.textOf(field);
    return text;
  }

  private async textOf({ start, end }: Field): Promise<string> {
    if (end - start > MAX_TEXT_BYTES)
      throw new ModelError(`${this.graph} has a name of more than ${MAX_TEXT_BYTES} bytes`);
    if (start < this.windowStart || end > this.windowEnd) await this.moveWindow(start);
    return this.window.toString('utf8', start - this.windowStart, end - this.windowStart);
  }

  /** Yields a message's length-delimited fields. Throws on anything unparsable, because it could hide a tensor. */
  private async *fieldsOf({ start, end }: Field): AsyncGenerator<Field> {
    let at = start;
    const readVarint = (maxBytes: number): number => {
      let value = 0;
      for (let i = 0; i < maxBytes && at < Math.min(end, this.windowEnd); i++) {
        const byte = this.window[at++ - this.windowStart]!;
        value += (byte & 127) * 2 ** (7 * i);
        if (byte < 128) return value;
      }
      throw this.notOnnx();
    };
    while (at < end) {
      if (at < this.windowStart || Math.min(end, at + MAX_HEADER_BYTES) > this.windowEnd)
        await this.moveWindow(at);
      const tagAt = at;
      const tag = readVarint(5);
      const wire = tag % 8;
      if (tag < 8 || tag >= 2 ** 32) throw this.notOnnx();
      let length = 0;
      if (wire === WIRE.varint) readVarint(10);
      else if (wire === WIRE.bytes) length = readVarint(5);
      else if (wire === WIRE.fixed32) length = 4;
      else if (wire === WIRE.fixed64) length = 8;
      else throw this.notOnnx();
      at += length;
      if (at > end) throw this.notOnnx();
      if (wire === WIRE.bytes) yield { number: Math.floor(tag / 8), tagAt, start: at - length, end: at };
    }
  }

  private async moveWindow(start: number): Promise<void> {
    const { bytesRead } = await this.file.read(this.window, 0, WINDOW_BYTES, start);
    this.windowStart = start;
    this.windowEnd = start + bytesRead;
  }
}
