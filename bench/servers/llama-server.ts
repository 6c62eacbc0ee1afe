import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { Endpoint } from '../inference/endpoint.ts';

/** Runs the `llama-server` from the PATH on loopback, without a prompt cache. `use` must wait until it is ready. */
export async function withLlamaServer<T>(
  gguf: string,
  threads: number,
  moreOptions: string,
  use: (server: Endpoint, url: string) => Promise<T>,
): Promise<T> {
  const finder = createServer().listen(0, '127.0.0.1');
  await once(finder, 'listening');
  const { port } = finder.address() as AddressInfo;
  await once(finder.close(), 'close');
  const options = `--host 127.0.0.1 --port ${port} --offline --threads ${threads} --no-cache-prompt --cache-ram 0 --verbosity 1 ${moreOptions}`;
  // A BLAS library has its own thread pool.
  const env = { ...process.env, OMP_NUM_THREADS: `${threads}` };
  const child = spawn('llama-server', ['--model', gguf, ...options.split(' ')], {
    env,
    stdio: ['ignore', 2, 2],
  });
  await once(child, 'spawn');
  const url = `http://127.0.0.1:${port}/v1`;
  const server = new Endpoint(url, [child.pid!]);
  try {
    return await use(server, url);
  } finally {
    server.close();
    child.kill('SIGKILL');
  }
}
