import { setTimeout as sleep } from 'node:timers/promises';
import type { Federation } from '../../live/pilot/federation.ts';
import type { Simulation } from '../../sim/run/simulate.ts';

/** How a request ended, simulated or live. */
export interface RequestOutcome {
  /** Send time, relative to the start of the script. */
  readonly askedUs: number;
  readonly outcome: string;
  /** The routing stage that served the request, or '' if it failed. */
  readonly stage: string;
  readonly server: string;
  readonly tookMs: number;
}

/** A simulated user's request, to be replayed against a live gateway. */
export interface RequestSchedule {
  readonly askedUs: number;
  readonly gateway: string;
  readonly question: Readonly<Record<string, unknown>>;
}

const WORDS = ['river', 'harbour', 'letter', 'winter', 'garden', 'because', 'nobody', 'morning', 'quiet'];

/** Returns a text of the given length that differs for each seed. */
export function createUniqueText(bytes: number, seed: number): string {
  let text = `${seed}`;
  for (let i = seed; text.length < bytes; i = (i * 31 + 7) % 65_521) text += ` ${WORDS[i % WORDS.length]}`;
  return text.slice(0, Math.max(1, bytes));
}

export function createRequestSchedule({ world }: Simulation): RequestSchedule[] {
  return world.users.requests.map((request, i) => {
    const { model, prompt, minTrust, allowedRegions, timeLeftUs } = request.want;
    return {
      askedUs: request.askedUs,
      gateway: world.users.gatewayOf(request).spec.name,
      question: {
        model,
        minTrust,
        regions: allowedRegions,
        deadlineMs: timeLeftUs / 1_000,
        text: createUniqueText(prompt.sizeBytes, i),
      },
    };
  });
}

/** Sends each request at its scheduled time, without waiting for earlier ones. */
export async function replayOnLiveNodes(
  federation: Federation,
  script: readonly RequestSchedule[],
): Promise<RequestOutcome[]> {
  const urls = new Map(federation.nodes.map(({ name, url }) => [name, url]));
  const startMs = performance.now();
  return Promise.all(
    script.map(async ({ askedUs, gateway, question }) => {
      await sleep(askedUs / 1_000 - (performance.now() - startMs));
      return { ...(await ask(urls.get(gateway)!, question)), askedUs };
    }),
  );
}

interface Reply {
  readonly stage?: string;
  readonly servedBy?: string;
  /** The error code, if the request failed. */
  readonly code?: string;
}

export async function ask(url: string, question: object): Promise<Omit<RequestOutcome, 'askedUs'>> {
  const startMs = performance.now();
  const response = await fetch(`${url}/v1/ask`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(question),
  });
  const { stage = '', servedBy = '', code = 'OK' } = (await response.json()) as Reply;
  return { outcome: code, stage, server: servedBy, tookMs: performance.now() - startMs };
}
