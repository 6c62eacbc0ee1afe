/** Renders a model's Jinja chat template so that only the template, and never a message, can produce a control token. */
import { Template } from '@huggingface/jinja';
import type { ControlTokens } from './control-tokens.ts';
import { asConfig, type Config } from '../models/json-config.ts';
import { readConfig, readText } from './model-folder.ts';
import { UnsupportedModel } from './model.ts';
import { InvalidRequest, type ChatMessage } from './task.ts';

const TOKEN_VARIABLES = ['bos', 'eos', 'unk', 'sep', 'pad', 'cls', 'mask'].map((name) => `${name}_token`);
/** Source text around a literal that the template searches for in a message, such as `content.split('</think>')`. */
const SEARCH_BEFORE = /(?:split|startswith|endswith|strip|replace)\(\s*['"]$/;
const SEARCH_AFTER = /^['"]\s+(?:not\s+)?in\s/;

/** Returns the template's source from any of the places where transformers stores it, or null. */
export function readTemplateSource(folder: string, tokenizerConfig: Config): string | null {
  const source =
    readText(folder, 'chat_template.jinja') ??
    tokenizerConfig['chat_template'] ??
    readConfig(folder, 'chat_template.json')['chat_template'] ??
    null;
  if (source === null || typeof source === 'string') return source;
  const named = Array.isArray(source) ? source.map(asConfig) : [];
  const chosen = named.find((entry) => entry['name'] === 'default')?.['template'];
  if (typeof chosen === 'string') return chosen;
  throw new UnsupportedModel(
    'tokenizer_config.json has no chat template named "default"; save one as chat_template.jinja',
  );
}

/** A special token in tokenizer_config.json is a string, or an object with `content`. */
export function tokenText(value: unknown): string | undefined {
  const text = typeof value === 'string' ? value : asConfig(value)['content'];
  return typeof text === 'string' ? text : undefined;
}

export class ChatTemplate {
  readonly #template: Template;
  readonly #controls: ControlTokens;
  readonly #variables: Record<string, unknown> = {};

  constructor(source: string, tokenizerConfig: Config, controls: ControlTokens) {
    this.#controls = controls;
    const marked = controls.replace(source, (token, at) => {
      const end = at + token.length;
      const isSearched =
        SEARCH_BEFORE.test(source.slice(Math.max(0, at - 32), at)) ||
        SEARCH_AFTER.test(source.slice(end, end + 32));
      return isSearched ? token : controls.markerOf(token);
    });
    // The library's `raise_exception` throws a generic error and cannot be redefined, so rename the calls.
    this.#template = new Template(marked.replaceAll('raise_exception', 'reject_request'));
    this.#variables['reject_request'] = (reason: unknown): never => {
      // A reason that is not a literal of the template could quote the request.
      const isLiteral = typeof reason === 'string' && /^[ -~]+$/.test(reason) && source.includes(reason);
      const message = `the model's chat template rejects these messages${isLiteral ? `: ${reason}` : ''}`;
      throw new InvalidRequest('invalid_value', message.slice(0, 160));
    };
    for (const name of TOKEN_VARIABLES) {
      const token = tokenText(tokenizerConfig[name]);
      if (token !== undefined) this.#variables[name] = controls.replace(token, (t) => controls.markerOf(t));
    }
  }

  /**
   * Returns the prompt, with markers in place of the template's control tokens.
   *
   * Most control tokens are literals, which the constructor has already marked. Some templates assemble one, as in
   * `'<|' + role + '|>'`. To tell these from a message's text, we render again with the messages masked: a token
   * belongs to the template if it is still there, at the same offset.
   */
  render(messages: readonly ChatMessage[]): string {
    const controls = this.#controls;
    const prompt = this.#render(messages, (text) => text);
    if (controls.find(prompt).size === 0) return prompt;
    const assembled = controls.find(this.#render(messages, mask));
    for (const [at, token] of assembled) {
      if (!prompt.startsWith(token, at))
        throw new InvalidRequest(
          'invalid_value',
          "the model's chat template rewrites these messages, so their text cannot be told from control tokens",
        );
    }
    let marked = '';
    let end = 0;
    for (const [at, token] of assembled) {
      marked += prompt.slice(end, at) + controls.markerOf(token);
      end = at + token.length;
    }
    return marked + prompt.slice(end);
  }

  #render(messages: readonly ChatMessage[], transform: (text: string) => string): string {
    return this.#template.render({
      ...this.#variables,
      add_generation_prompt: true,
      messages: messages.map(({ role, content, name }) => ({
        role,
        content: transform(content),
        ...(name === undefined ? {} : { name: transform(name) }),
      })),
    });
  }
}

/** Keeps the length, and the characters that the `trim` and `tojson` filters treat specially. */
function mask(text: string): string {
  return text.replace(/[^\s"\\\0-\x1f]/g, '\uE002');
}
