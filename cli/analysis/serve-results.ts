/** The server behind the page of a study or of an aggregate run. */
import express from 'express';
import { describeExtension, findLoaded } from '../../sim/extensions/registry.ts';
import { buildIdOf } from '../../sim/study/build.ts';
import type { StudyFile } from '../../sim/study/study-folder.ts';
import type { AggregatePair } from '../../viz/figures/aggregate-pair.ts';
import type { AggregateRun } from '../../viz/figures/aggregate-charts.ts';
import type { Board } from '../../viz/figures/board.ts';
import type { Viewer } from '../../viz/figures/rerun-state.ts';
import type { StudyData } from '../../viz/figures/study-data.ts';
import { openSite, type Site } from '../../viz/server.ts';
import { Reruns } from './reruns.ts';

/** Returns why the runs of a study cannot be repeated in this process, or null if they can. */
export function findObstacle({ scenario: { extensions = [] } }: StudyFile): string | null {
  const missing = extensions.filter((id) => findLoaded(id)?.hash !== id.hash);
  if (missing.length === 0) return null;
  const causes = missing.map(
    (id) =>
      `${describeExtension(id)}, ${findLoaded(id) === undefined ? 'which is not loaded' : 'but a different version is loaded'}`,
  );
  return (
    `Runs cannot be opened, because they need the extension ${causes.join(', and ')}. ` +
    'An extension is code, so Watershed executes it only if you name it. ' +
    'If you trust it, restart watershed view with --extension FILE.'
  );
}

/** `study` is null for an aggregate run, and for a study that does not store its scenarios. */
export async function openResultsSite(
  data: StudyData | AggregateRun | AggregatePair | Board,
  study: StudyFile | null,
): Promise<Site> {
  const routes = express.Router();
  routes.get('/api/results', (_request, response) => void response.json(data));
  const site = await openSite({ page: 'study', routes });
  if (data.kind !== 'study') return site;
  const viewer: Viewer = {
    build: buildIdOf(),
    obstacle: study === null ? data.missingScenarios! : findObstacle(study),
  };
  routes.get('/api/viewer', (_request, response) => void response.json(viewer));
  if (study === null) return site;
  const reruns = new Reruns(study, (name, folder) => site.addRun(name, folder));
  routes.get(
    '/api/results/:run',
    ({ params }, response) => void response.json(reruns.aggregateRun(params.run)),
  );
  // Another site cannot start or stop a run: browsers send PUT and DELETE across origins only if the server opts in.
  routes
    .route('/api/reruns/:run')
    .put(({ params }, response) => {
      reruns.start(params.run);
      response.json(reruns.stateOf(params.run));
    })
    .delete(({ params }, response) => {
      reruns.stop(params.run);
      response.json(reruns.stateOf(params.run));
    })
    .get(({ params }, response) => void response.json(reruns.stateOf(params.run)));
  return {
    ...site,
    close: async () => {
      await site.close();
      await reruns.close();
    },
  };
}
