/** Formats a model's Markdown. Elements are built from the parser's tokens, so no string is ever parsed as HTML. */
import MarkdownIt, { type Token } from 'markdown-it';
import { copyButton, element } from './elements.ts';
import { maskFormulas, unmaskFormulas } from './formulas.ts';

const parser = new MarkdownIt({ html: false, linkify: true, breaks: true });
// Any other link stays text.
parser.validateLink = (url) => /^(https?:\/\/|mailto:)/i.test(url);
const normalizeLink = parser.normalizeLink.bind(parser);
parser.normalizeLink = (url) => normalizeLink(unmaskFormulas(url));

export function formatMarkdown(text: string): HTMLElement {
  const root = element('div', { className: 'answer', dir: 'auto' });
  appendTokens(root, parser.parse(maskFormulas(text), {}));
  return root;
}

function appendTokens(root: HTMLElement, tokens: readonly Token[]): void {
  const open = [root];
  for (const token of tokens.filter(({ hidden }) => !hidden)) {
    const parent = open.at(-1)!;
    if (token.type === 'inline') appendTokens(parent, token.children ?? []);
    else if (token.nesting === 0) parent.append(createLeaf(token));
    else if (token.nesting === 1) open.push(parent.appendChild(createContainer(token)));
    else open.pop();
  }
}

function createContainer(token: Token): HTMLElement {
  switch (token.type) {
    case 'link_open':
      return createLink(String(token.attrGet('href')));
    case 'heading_open':
      return element('h2', {});
    case 'ordered_list_open':
      return element('ol', { start: Number(token.attrGet('start') ?? 1) });
    case 'table_open':
      // A keyboard can scroll only an element that takes the focus.
      return element('table', { tabIndex: 0 });
    default: {
      const created = document.createElement(token.tag);
      const [alignment] = /right|center/.exec(String(token.attrGet('style'))) ?? [];
      if (alignment !== undefined) created.style.textAlign = alignment;
      return created;
    }
  }
}

function createLeaf(token: Token): Node | string {
  const { type } = token;
  const content = unmaskFormulas(token.content);
  if (type === 'fence' || type === 'code_block') return createCodeBlock(content);
  if (type === 'code_inline') return element('code', {}, content);
  if (type === 'softbreak' || type === 'hardbreak') return element('br', {});
  if (type === 'hr') return element('hr', {});
  // Loading an image would send its address, which may quote the conversation, to another site.
  if (type === 'image') return createLink(String(token.attrGet('src')), `Image: ${content}`);
  return content;
}

function createCodeBlock(code: string): HTMLElement {
  // A final line break would make a terminal run the pasted command.
  const copy = copyButton('Copy code', code.replace(/\n+$/, ''));
  return element('div', { className: 'code' }, element('pre', { tabIndex: 0, dir: 'ltr' }, code), copy);
}

function createLink(href: string, text = ''): HTMLElement {
  return element('a', { href, title: href, target: '_blank', rel: 'noopener noreferrer' }, text);
}
