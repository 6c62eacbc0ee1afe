import { clientFetch } from '../../../live/base/http-client.ts';
import type { Host } from '../hosts.ts';

/** Requests an embedding with an API key, and returns the HTTP status. */
export async function embedWithKey(host: Host, apiKey: string, model: string): Promise<number> {
  host.trust();
  const response = await clientFetch(`${host.url}/openai/v1/embeddings`, {
    method: 'POST',
    headers: { authorization: `Bearer ${apiKey}`, 'content-type': 'application/json' },
    body: JSON.stringify({ model, input: 'Where does the water go?' }),
  });
  await response.arrayBuffer();
  return response.status;
}
