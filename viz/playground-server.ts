/** Serves the playground's static files, for `watershed playground`. */
import express from 'express';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { findPageFolder } from './page-folder.ts';
import type { OpenedScenario, PlaygroundStart } from './playground-start.ts';
import { serveView, type ServedView } from './server.ts';

/** The worker may compile code, but cannot load or send anything. */
const WORKER_POLICY = "default-src 'none'; script-src 'unsafe-eval'";

/**
 * @param opened the scenario to open instead of the questions
 * @throws ViewError if the playground is not built, or the port is unavailable
 */
export async function servePlayground(
  port: number,
  opened: OpenedScenario | null,
  folder?: string,
): Promise<ServedView> {
  const pageFolder = findPageFolder('worker', folder ?? join(findPageFolder('main'), '../../playground'));
  const start = JSON.parse(readFileSync(join(pageFolder, 'start.json'), 'utf8')) as PlaygroundStart;
  const routes = express.Router();
  routes.get(
    '/start.json',
    (_request, response) => void response.json({ ...start, opened: opened ?? undefined }),
  );
  routes.get('/worker.js', (_request, response, next) => {
    response.set('Content-Security-Policy', WORKER_POLICY);
    next();
  });
  // The playground shows this page in a frame. The page carries the rest of its policy.
  routes.get('/explorer.html', (_request, response, next) => {
    response.set('Content-Security-Policy', "frame-ancestors 'self'");
    next();
  });
  return await serveView({ port, pageFolder, routes });
}
