/** Reads and writes GraphML as graphology graphs. */
import graphology from 'graphology';
import graphml from 'graphology-graphml';
import { normalizeEncoding } from '@exodus/bytes/encoding-lite.js';
import { textOf } from '../../../formats/csv/csv.ts';
import { DataError, quoted } from '../../../formats/csv/data-error.ts';
import { xmldom, type XmlDocument, type XmlElement } from './xml.ts';

export type Graph = InstanceType<typeof graphology.MultiGraph>;

const NAMESPACE = 'http://graphml.graphdrawing.org/xmlns';
const MAX_MIB = 16;
/** The attribute that holds the line of a node or an edge in its file. */
export const LINE = 'watershed:line';

/** Parses a GraphML file. All attributes are text. Throws DataError. */
export function parseGraphml(content: Uint8Array | string): Graph {
  if (content.length > MAX_MIB << 20)
    throw new DataError(0, `this file is larger than ${MAX_MIB} MiB, which is the limit for GraphML`);
  const document = parseXml(decodeXml(content));
  if (document.documentElement?.localName !== 'graphml' || elements(document, 'graph').length === 0)
    throw new DataError(0, 'this is not a GraphML file; export the graph as GraphML');
  normalizeKeys(document);
  normalizeElements(document);
  // With the browser's type declarations, `parse` asks for a complete DOM document, of which it uses only a part.
  return graphml.parse(graphology.MultiGraph, document as never);
}

/** XML may declare a single-byte encoding. */
function decodeXml(content: Uint8Array | string): string {
  const start = typeof content === 'string' ? '' : String.fromCharCode(...content.subarray(0, 100));
  const declared = /^<\?xml[^>]*encoding=["'](iso-8859-\d+|windows-125\d|latin1)["']/i.exec(start)?.[1];
  if (declared !== undefined && normalizeEncoding(declared) === null)
    throw new DataError(1, `the encoding ${declared} is not supported; save the file as UTF-8`);
  return textOf(content, declared);
}

function parseXml(text: string): XmlDocument {
  if (!/^\s*</.test(text)) throw new DataError(0, 'this is not a GraphML file; export the graph as GraphML');
  const locator = { lineNumber: 0 };
  let first: DataError | undefined;
  // By default the parser prints errors and continues with a guess.
  const errorHandler = (_level: string, message: string): void => {
    const cause = message.replace(/^\[xmldom \w+\]\s*|\s*@#[^]*$/g, '');
    first ??= new DataError(
      locator.lineNumber,
      `this is not well-formed XML (${quoted(cause)}); export the graph again`,
    );
    throw first;
  };
  const document = new xmldom.DOMParser({ locator, errorHandler }).parseFromString(text, 'application/xml');
  if (first !== undefined) throw first;
  return document;
}

function elements(parent: XmlElement, name: string): XmlElement[] {
  return Array.from(parent.getElementsByTagName(name));
}

/** The graphology parser accepts only keys for graphs, nodes and edges, but yEd also declares keys for ports and the file. */
function normalizeKeys(document: XmlDocument): void {
  for (const key of elements(document, 'key')) {
    const scope = key.getAttribute('for') || 'all';
    // A cast would turn an empty value into 0.
    key.setAttribute('attr.type', 'string');
    if (!key.getAttribute('attr.name'))
      key.setAttribute('attr.name', key.getAttribute('yfiles.type') || key.getAttribute('id'));
    for (const owner of ['node', 'edge'].filter((one) => scope === 'all' || scope === one))
      document.documentElement.appendChild(key.cloneNode(true)).setAttribute('for', owner);
    key.parentNode.removeChild(key);
  }
}

function normalizeElements(document: XmlDocument): void {
  const [hyperedge] = elements(document, 'hyperedge');
  if (hyperedge !== undefined)
    throw new DataError(hyperedge.lineNumber, 'hyperedges are not supported; use one edge per link');
  const setData = (element: XmlElement, key: string, text: string): void => {
    const data = element.appendChild(document.createElement('data'));
    data.setAttribute('key', key);
    data.appendChild(document.createTextNode(text));
  };
  const [root] = elements(document, 'graph');
  root.setAttribute('edgedefault', 'undirected');
  const ids = new Set<string>();
  for (const node of elements(document, 'node')) {
    // A yEd group is only a frame around other nodes.
    if (elements(node, 'graph').length > 0) {
      for (const graph of Array.from(node.childNodes).filter(({ nodeName }) => nodeName === 'graph'))
        root.appendChild(graph);
      node.parentNode.removeChild(node);
      continue;
    }
    const id = node.getAttribute('id');
    if (id === '' || ids.has(id))
      throw new DataError(
        node.lineNumber,
        `the node id ${quoted(id)} is empty or used twice; give each node its own`,
      );
    ids.add(id);
    const [label] = elements(node, 'y:NodeLabel');
    if (label !== undefined) setData(node, 'yEd label', label.textContent);
    setData(node, LINE, String(node.lineNumber));
  }
  for (const edge of elements(document, 'edge')) {
    const missing = ['source', 'target'].map((end) => edge.getAttribute(end)).find((id) => !ids.has(id));
    if (missing !== undefined)
      throw new DataError(
        edge.lineNumber,
        `this edge leads to ${quoted(missing)}, which is not a node; correct or delete it`,
      );
    // NetworkX numbers parallel edges from 0 for each pair, so ids are not unique.
    for (const name of ['id', 'directed']) if (edge.hasAttribute(name)) edge.removeAttribute(name);
    const [label] = elements(edge, 'y:EdgeLabel');
    if (label !== undefined) setData(edge, 'yEd label', label.textContent);
    setData(edge, LINE, String(edge.lineNumber));
  }
}

/** Serialises an undirected graph whose attributes are strings and numbers. graphology-graphml has no writer. */
export function writeGraphml(graph: Graph): string {
  const document = new xmldom.DOMImplementation().createDocument(NAMESPACE, 'graphml', null);
  const add = (
    parent: XmlElement,
    name: string,
    attributes: Readonly<Record<string, string>>,
  ): XmlElement => {
    if (name !== 'data') parent.appendChild(document.createTextNode('\n'));
    const element = parent.appendChild(document.createElementNS(NAMESPACE, name));
    for (const [key, value] of Object.entries(attributes)) element.setAttribute(key, value);
    return element;
  };
  const items = [
    ...graph.mapNodes((id, data) => ({ name: 'node', ends: { id }, data })),
    ...graph.mapEdges((_, data, source, target) => ({ name: 'edge', ends: { source, target }, data })),
  ];
  const keys = new Map(
    items.flatMap(({ name, data }) =>
      Object.entries(data).map(([id, value]) => [id, [name, typeof value]] as const),
    ),
  );
  for (const [id, [owner, type]] of keys)
    add(document.documentElement, 'key', {
      id,
      for: owner,
      'attr.name': id,
      'attr.type': type === 'number' ? 'double' : 'string',
    });
  const root = add(document.documentElement, 'graph', { edgedefault: 'undirected' });
  for (const { name, ends, data } of items) {
    const element = add(root, name, ends);
    // XML cannot represent control characters, even with escapes.
    for (const [key, value] of Object.entries(data))
      add(element, 'data', { key }).appendChild(
        document.createTextNode(String(value).replace(/[\p{Cc}\uFFFE\uFFFF]/gu, ' ')),
      );
  }
  return `<?xml version="1.0" encoding="UTF-8"?>\n${new xmldom.XMLSerializer().serializeToString(document)}\n`;
}
