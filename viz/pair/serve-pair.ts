import express from 'express';
import type { Pair } from '../../sim/run/divergence.ts';
import { serveView, type ServedView, type ViewOptions } from '../server.ts';
import { RunPair } from './run-pair.ts';

/**
 * Serves two runs side by side, and searches for their first divergence in the background.
 * @param version this Watershed version, which decides whether the runs can be replayed
 * @throws ViewError if a run is unreadable, the dashboard is not built, or the port is unavailable
 */
export async function servePair(
  folders: Pair<string>,
  version: string,
  options: Pick<ViewOptions, 'port' | 'pageFolder'>,
): Promise<ServedView> {
  const pair = await RunPair.open(folders);
  const closing = new AbortController();
  const search = pair.search(version, closing.signal);
  const routes = express.Router();
  routes.get('/comparison.json', (_request, response) => void response.json(pair.comparison));
  let served: ServedView | undefined;
  const close = async (): Promise<void> => {
    closing.abort();
    await search;
    await served?.close();
  };
  try {
    served = await serveView({ ...options, page: 'compare', routes });
    await served.addRun('a', folders[0]);
    await served.addRun('b', folders[1]);
    return { ...served, close };
  } catch (error) {
    await close();
    throw error;
  }
}
