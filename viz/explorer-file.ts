/** The policy explorer as one HTML document, which `watershed explore` exports or serves. */
import express from 'express';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { findPageFolder } from './page-folder.ts';
import type { OpenedScenario } from './playground-start.ts';
import { serveView, type ServedView } from './server.ts';
import { standaloneHtml } from './standalone.ts';

/** The fields of the explorer's plan that the document itself uses. It embeds the whole plan. */
interface EmbeddedPlan {
  readonly question: string;
  readonly isPersonal: boolean;
}

/** Throws ViewError if the page is not built. */
export function explorerHtml(plan: EmbeddedPlan, scenario: OpenedScenario): string {
  const pageFolder = findPageFolder('explorer', join(findPageFolder('main'), '../../playground'));
  const files = {
    'start.json': JSON.stringify(scenario),
    // With the plan, the page need not check every slider position again. The file's folder stays private.
    'plan.json': JSON.stringify({ ...plan, file: scenario.name }),
    'worker.js': readFileSync(join(pageFolder, 'explorer-worker.js')),
  };
  const { question: title, isPersonal } = plan;
  return standaloneHtml({ page: 'explorer', title, isPersonal, files, pageFolder, hasWorker: true });
}

/** Throws ViewError if the port is unavailable. */
export function serveExplorer(port: number, html: string): Promise<ServedView> {
  const routes = express.Router();
  // The document carries the rest of its policy.
  routes.get(
    '/',
    (_request, response) => void response.set('Content-Security-Policy', "frame-ancestors 'none'").send(html),
  );
  return serveView({ port, routes });
}
