/** The parts of xmldom that GraphML needs. Its own type declarations would add all browser globals to the project. */
// @ts-expect-error This path has no type declarations.
import untyped from '@xmldom/xmldom/lib/index.js';

export interface XmlElement {
  readonly nodeName: string;
  readonly localName: string;
  readonly lineNumber: number;
  readonly textContent: string;
  readonly parentNode: XmlElement;
  readonly childNodes: ArrayLike<XmlElement>;
  getAttribute(name: string): string;
  hasAttribute(name: string): boolean;
  setAttribute(name: string, value: string): void;
  removeAttribute(name: string): void;
  getElementsByTagName(name: string): ArrayLike<XmlElement>;
  appendChild(child: XmlElement): XmlElement;
  removeChild(child: XmlElement): void;
  cloneNode(isDeep: boolean): XmlElement;
}

export interface XmlDocument extends XmlElement {
  readonly documentElement: XmlElement;
  createElement(name: string): XmlElement;
  createElementNS(namespace: string, name: string): XmlElement;
  createTextNode(text: string): XmlElement;
}

export const xmldom = untyped as {
  readonly DOMParser: new (options: {
    locator: { lineNumber: number };
    errorHandler: (level: string, message: string) => void;
  }) => { parseFromString(text: string, type: string): XmlDocument };
  readonly DOMImplementation: new () => {
    createDocument(namespace: string, root: string, type: null): XmlDocument;
  };
  readonly XMLSerializer: new () => { serializeToString(document: XmlDocument): string };
};
