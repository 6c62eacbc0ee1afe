/**
 * The admin routes that `watershed live` calls for its dashboard. They keep the dashboard complete when one of its nodes
 * has been restarted with `node start`, and so is neither its child nor anonymous.
 */
import type { Express } from 'express';
import { AdminError } from '../folder/admin-socket.ts';
import { runtimeOf, type AdminHost } from './admin-host.ts';
import { diagnoseRunning } from './status.ts';

/** A launcher that has left this many bytes of reports unread is disconnected. */
const MAX_UNREAD_BYTES = 8 << 20;

/** Mount these before any body reader, because the user port reads the body of a prompt itself. */
export function routeLauncher(app: Express, host: AdminHost): void {
  app.get('/problems', async (_request, response) => {
    response.json((await diagnoseRunning(host)).problems);
  });
  app.get('/reports', ({ query }, response) => {
    const { operations } = runtimeOf(host);
    const feed = operations.follow({
      send: (message) => {
        if (response.writableLength > MAX_UNREAD_BYTES) response.destroy();
        else response.write(`${JSON.stringify(message)}\n`);
      },
      onClosed: () => response.end(),
    });
    response.on('close', () => operations.unfollow(feed));
    feed.setStart(Number(query['startedWallUs']));
    feed.report();
  });
  app.post('/v1/ask', (request, response) => {
    const { users } = runtimeOf(host);
    if (users === null) throw new AdminError('this node has no `users` section in its node.yaml');
    users.serveOwner(request, response);
  });
}
