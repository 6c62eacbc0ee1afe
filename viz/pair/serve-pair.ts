import express from 'express';
import type { Pair } from '../../sim/run/divergence.ts';
import { openSite, type Site } from '../server.ts';
import { RunPair } from './run-pair.ts';

/**
 * Opens the page that shows two runs side by side, and searches for their first divergence in the background.
 * @param version this Watershed version, which decides whether the runs can be replayed
 * @throws ViewError if a run is unreadable, or the dashboard is not built
 */
export async function openPairSite(
  folders: Pair<string>,
  version: string,
  pageFolder?: string,
): Promise<Site> {
  const pair = await RunPair.open(folders);
  const closing = new AbortController();
  const search = pair.search(version, closing.signal);
  const routes = express.Router();
  routes.get('/comparison.json', (_request, response) => void response.json(pair.comparison));
  let site: Site | undefined;
  const close = async (): Promise<void> => {
    closing.abort();
    await search;
    await site?.close();
  };
  try {
    site = await openSite({ page: 'compare', routes, ...(pageFolder !== undefined && { pageFolder }) });
    await site.addRun('a', folders[0]);
    await site.addRun('b', folders[1]);
    return { ...site, close };
  } catch (error) {
    await close();
    throw error;
  }
}
