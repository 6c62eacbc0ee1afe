/** CPU time per request with TLS on every connection, against the same cluster without TLS. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { trustCertificates } from '../../live/base/http-client.ts';
import { readIdentity } from '../../live/base/identity.ts';
import { ApiKeyClient } from '../../live/client/api-keys.ts';
import type { LiveConfig } from '../../live/node/config.ts';
import { usersSchema } from '../../live/node/users-config.ts';
import type { ResolvedNode } from '../../sim/scenario/resolved.ts';
import { freePort } from '../../test/free-port.ts';
import type { Figures } from '../main.ts';
import { MODEL, WARM_UP_REQUESTS, withCluster, type Settings } from './cluster.ts';
import { CAN_MEASURE_CPU, Endpoint } from './endpoint.ts';
import { alternate, median, type Cost } from './rounds.ts';

const REQUESTS = 600;
const PATH = '/embeddings';
const BODY = { model: MODEL, input: 'Where does the water go?', encoding_format: 'base64' };
const KEY_LIMITS = { label: 'bench', minTrust: 1, regions: null, lifetimeUs: 3_600e6 };

export async function measureTls({ rounds }: Settings): Promise<Figures> {
  if (!CAN_MEASURE_CPU) return { tls: 'not measured: it needs /proc, which only Linux has' };
  return withUserPort(true, (secured) =>
    withUserPort(false, async (plain) => {
      const figures: Figures = {};
      for (const clients of [1, 8]) {
        const title = `tls, ${clients} at a time`;
        const run = (endpoint: Endpoint) => (): Promise<Cost> =>
          endpoint.load(PATH, bodiesOf(REQUESTS), clients);
        const results = await alternate(title, rounds, run(secured), run(plain));
        figures[title] = {
          cpuRatio: median(results, ({ ours, peer }) => ours.cpuMs / peer.cpuMs),
          tlsCpuMs: median(results, ({ ours }) => ours.cpuMs / REQUESTS),
          plainCpuMs: median(results, ({ peer }) => peer.cpuMs / REQUESTS),
        };
      }
      return figures;
    }),
  );
}

/** Both clusters are used through the user port with an API key, so that they differ only in TLS. */
async function withUserPort<T>(isTls: boolean, use: (endpoint: Endpoint) => Promise<T>): Promise<T> {
  const port = await freePort();
  const url = `${isTls ? 'https' : 'http'}://127.0.0.1:${port}`;
  const users = usersSchema.parse({ host: '127.0.0.1', port, ...(!isTls && { plainHttp: true }) });
  const adjust = (config: LiveConfig, { types }: ResolvedNode): LiveConfig => ({
    ...config,
    ...(isTls && { tls: true }),
    ...(types.includes('gateway') && { users }),
  });
  return withCluster({ adjust }, async (_anonymous, { nodes }, folder) => {
    console.error(`tls: starting the cluster ${isTls ? 'with' : 'without'} TLS`);
    const gateway = nodes.find(({ types }) => types.includes('gateway'))!;
    const ca = isTls ? readFileSync(join(gateway.folder, 'users-cert.pem'), 'utf8') : undefined;
    if (ca !== undefined) trustCertificates(ca, url);
    const keys = new ApiKeyClient(readIdentity(join(folder, 'operators', 'france', '1')), [url]);
    const { token } = await keys.create({ ...KEY_LIMITS, quotaTokens: null, requestsPerMinute: 60_000 });
    const pids = nodes.map(({ pid }) => pid);
    const endpoint = new Endpoint(`${url}/openai/v1`, pids, token, ca);
    try {
      await endpoint.postWhenReady(PATH, BODY);
      await endpoint.load(PATH, bodiesOf(WARM_UP_REQUESTS), 8);
      return await use(endpoint);
    } finally {
      endpoint.close();
    }
  });
}

function bodiesOf(count: number): object[] {
  return Array.from({ length: count }, () => BODY);
}
