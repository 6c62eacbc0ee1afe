/** Stores the contexts that a node has chosen for Ollama's models, so that a restart neither changes nor searches for them. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { replaceFile } from '../base/durable-file.ts';
import { positive } from './abilities.ts';
import { isObject } from './config.ts';
import { parseObject } from './errors.ts';

export const CHOICES_FILE = 'upstream-contexts.json';

/** The file is a cache. If it is lost or cannot be written, the node chooses again at its next start. */
export class ContextChoices {
  private readonly path: string | undefined;
  private choices: Promise<Record<string, unknown>> | undefined;

  /** Without a folder, the choices stay in memory. */
  constructor(folder?: string) {
    this.path = folder && join(folder, CHOICES_FILE);
  }

  /** @param source identifies the server and the model's files. A choice for another source does not apply. */
  async get(model: string, source: string): Promise<number | undefined> {
    const choice = (await this.read())[model];
    return isObject(choice) && choice['source'] === source ? positive(choice['tokens']) : undefined;
  }

  async set(model: string, source: string, tokens: number): Promise<void> {
    this.choices = this.read().then(async (before) => {
      const after = { ...before, [model]: { source, tokens } };
      if (this.path !== undefined)
        await replaceFile(this.path, Buffer.from(JSON.stringify(after)), 0o600).catch(() => undefined);
      return after;
    });
    await this.choices;
  }

  private read(): Promise<Record<string, unknown>> {
    const { path } = this;
    if (path === undefined) return (this.choices ??= Promise.resolve({}));
    return (this.choices ??= readFile(path, 'utf8').then(
      (text) => parseObject(text) ?? {},
      () => ({}),
    ));
  }
}
