import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';

const FORWARDED_BYTES = 1_000_000;

/**
 * Calls `use` with the URL of a proxy to the gateway. Each connection stalls after a megabyte of responses, so a large
 * download is still running whenever the test interrupts it.
 */
export async function withStalledDownloads(
  gatewayUrl: string,
  use: (url: string) => Promise<void>,
): Promise<void> {
  const sockets: Socket[] = [];
  const proxy = createServer((client) => {
    const gateway = connect(Number(new URL(gatewayUrl).port), '127.0.0.1');
    for (const socket of [client, gateway]) sockets.push(socket.on('error', () => undefined));
    client.pipe(gateway).pipe(client);
    gateway.on('data', () => {
      if (gateway.bytesRead > FORWARDED_BYTES) gateway.unpipe(client);
    });
  }).listen(0, '127.0.0.1');
  await once(proxy, 'listening');
  try {
    await use(`http://127.0.0.1:${(proxy.address() as AddressInfo).port}`);
  } finally {
    for (const socket of sockets) socket.destroy();
    proxy.close();
  }
}
