import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { eventually } from '../../live/hosts.ts';
import { ROOT, type Machines } from './machines.ts';

export function hasOllama(): boolean {
  return spawnSync('ollama', ['--help']).error === undefined;
}

/** Starts Ollama on host A, with a tiny model under the name that the guide pulls. */
export async function startOllama(machines: Machines): Promise<void> {
  const variables = { OLLAMA_HOST: machines.network.localise('127.0.0.1:11434'), OLLAMA_NO_CLOUD: '1' };
  machines.start('Host A', 'ollama serve', variables);
  const modelfile = [
    `FROM ${join(ROOT, 'test/tiny-models/tiny-gguf/model.gguf')}`,
    'TEMPLATE "{{ range .Messages }}{{ .Content }}{{ end }}"',
    'PARAMETER num_thread 1',
    // This model would go on until its context is full.
    'PARAMETER num_predict 200',
  ];
  writeFileSync(machines.path('Host A', 'Modelfile'), `${modelfile.join('\n')}\n`);
  await eventually('Ollama', () => machines.run('Host A', 'ollama create smollm2:135m', variables));
}
