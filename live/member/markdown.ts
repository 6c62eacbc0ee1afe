/** Formats a model's Markdown. Elements are built from the parser's tokens, so no string is ever parsed as HTML. */
import MarkdownIt, { type Token } from 'markdown-it';
import { element } from './elements.ts';

const parser = new MarkdownIt({ html: false, linkify: true, breaks: true });
// Any other link stays text.
parser.validateLink = (url) => /^(https?:\/\/|mailto:)/i.test(url);

export function formatMarkdown(text: string): HTMLElement {
  const root = element('div', { className: 'answer', dir: 'auto' });
  appendTokens(root, parser.parse(text, {}));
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
  const { type, content } = token;
  if (type === 'fence' || type === 'code_block') return element('pre', { tabIndex: 0, dir: 'ltr' }, content);
  if (type === 'code_inline') return element('code', {}, content);
  if (type === 'softbreak' || type === 'hardbreak') return element('br', {});
  if (type === 'hr') return element('hr', {});
  // Loading an image would send its address, which may quote the conversation, to another site.
  if (type === 'image') return createLink(String(token.attrGet('src')), `Image: ${content}`);
  return content;
}

function createLink(href: string, text = ''): HTMLElement {
  return element('a', { href, title: href, target: '_blank', rel: 'noopener noreferrer' }, text);
}
