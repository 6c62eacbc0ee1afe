import { expect } from 'chai';
import { parse as parseToml } from 'smol-toml';
import { listApplications } from '../../../live/client/application-settings.ts';
import { readKeyAccess } from '../../../live/client/key-access.ts';
import { variablesAfter } from '../../support/printed-settings.ts';

const URL = 'https://ai.example.org:7443';
const EMBEDDER = { id: 'a/embed', context_length: 65_536, capabilities: ['embeddings'] };
const PLAIN = { id: 'a/plain', context_length: 131_072, capabilities: ['chat'] };
const AGENTS = ['Codex', 'opencode', 'Claude Code'];

function coder(contextTokens: number, id = 'a/coder'): object {
  return { id, context_length: contextTokens, capabilities: ['chat', 'tools'] };
}

/** Returns an application's settings for a list of models, or the reason why it has none. */
function settingsOf(name: string, ...data: object[]): string {
  const access = readKeyAccess(URL, Buffer.from(JSON.stringify({ data })));
  const application = listApplications(access).find((one) => one.name === name)!;
  return 'text' in application ? application.text : application.unavailable;
}

describe('settings for applications', () => {
  const models = [EMBEDDER, PLAIN, coder(8_192, 'a/small'), coder(16_384, 'a/medium'), coder(65_536)];

  it('give Codex the model with tools that has the largest context', () => {
    expect(parseToml(settingsOf('Codex', ...models))).to.deep.equal({
      model: 'a/coder',
      model_provider: 'watershed',
      model_context_window: 65_536,
      model_providers: {
        watershed: { name: 'Watershed', base_url: `${URL}/openai/v1`, env_key: 'WATERSHED_API_KEY' },
      },
    });
  });

  it('give opencode every suitable model, and turn off the compaction that can loop', () => {
    expect(JSON.parse(settingsOf('opencode', ...models))).to.deep.equal({
      model: 'watershed/a/coder',
      compaction: { auto: false },
      provider: {
        watershed: {
          npm: '@ai-sdk/openai-compatible',
          options: { baseURL: `${URL}/openai/v1`, apiKey: '{env:WATERSHED_API_KEY}' },
          models: {
            'a/coder': { limit: { context: 65_536, output: 16_384 } },
            'a/medium': { limit: { context: 16_384, output: 4_096 } },
          },
        },
      },
    });
  });

  it("give Claude Code one model in place of each of Anthropic's", () => {
    expect(variablesAfter(settingsOf('Claude Code', ...models), 'secret')).to.include({
      ANTHROPIC_BASE_URL: `${URL}/anthropic`,
      ANTHROPIC_AUTH_TOKEN: 'secret',
      ANTHROPIC_MODEL: 'a/coder',
      ANTHROPIC_DEFAULT_HAIKU_MODEL: 'a/coder',
      CLAUDE_CODE_MAX_CONTEXT_TOKENS: '65536',
      CLAUDE_CODE_MAX_OUTPUT_TOKENS: '8192',
    });
  });

  it('let Open WebUI index documents only with an embedding model', () => {
    expect(variablesAfter(settingsOf('Open WebUI', PLAIN, EMBEDDER), 'secret')).to.include({
      OPENAI_API_BASE_URL: `${URL}/openai/v1`,
      RAG_OPENAI_API_KEY: 'secret',
      RAG_EMBEDDING_MODEL: 'a/embed',
    });
    expect(settingsOf('Open WebUI', PLAIN, { id: 'a/unknown' })).not.to.include('RAG_');
    expect(settingsOf('Open WebUI', EMBEDDER)).to.equal('It needs a chat model, and this key has none.');
  });

  it('offer no model without tools to a coding agent', () => {
    for (const agent of AGENTS)
      expect(settingsOf(agent, EMBEDDER, PLAIN)).to.equal(
        'It needs a model with tools, and this key has none.',
      );
  });

  it('say in numbers that a context is too small for a coding agent', () => {
    expect(settingsOf('opencode', PLAIN, coder(4_096, 'a/tiny'), coder(8_192))).to.equal(
      'It needs a context of 16,384 tokens, because its first request takes about 7,400, but a/coder has 8,192.',
    );
    expect(settingsOf('Codex', coder(16_383))).to.include('but a/coder has 16,383');
    expect(settingsOf('Claude Code', coder(16_384))).to.include('needs a context of 32,768 tokens');
  });

  it('use a model of unknown abilities only as a last resort, and invent no context for it', () => {
    const unknown = { id: 'a/unknown' };
    const large = { id: 'a/large', context_length: 131_072 };
    expect(parseToml(settingsOf('Codex', unknown, large, coder(16_384)))).to.include({ model: 'a/coder' });
    for (const agent of AGENTS)
      expect(settingsOf(agent, unknown, coder(4_096)))
        .to.include('a/unknown')
        .and.not.match(/context/i);
    expect(JSON.parse(settingsOf('opencode', unknown)).provider.watershed.models).to.deep.equal({
      'a/unknown': {},
    });
  });

  it('keep a name as text in TOML, JSON and shell', () => {
    const name = 'a/"x\\\' $(echo y) `echo z` {file:~/notes} #é';
    const model = coder(32_768, name);
    expect(parseToml(settingsOf('Codex', model))).to.include({ model: name });
    expect(JSON.parse(settingsOf('opencode', model)).model).to.equal(`watershed/${name}`);
    expect(settingsOf('opencode', model)).not.to.include('{file:');
    expect(variablesAfter(settingsOf('Claude Code', model), 'secret')).to.include({ ANTHROPIC_MODEL: name });
  });

  it('ignore a name with a line break, and a context that is not a number', () => {
    const text = settingsOf('Codex', coder(65_536, 'a\nb'), { id: 'a/odd', context_length: '1\nextra = 2' });
    expect(parseToml(text)).to.have.all.keys('model', 'model_provider', 'model_providers');
    expect(parseToml(text)).to.include({ model: 'a/odd' });
  });
});
