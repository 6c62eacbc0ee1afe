/** The dashboard's routes: logins by an operator's signature, and the pages behind a session cookie. */
import type { IncomingMessage } from 'node:http';
import express, { type CookieOptions, type Express, type Request, type Response } from 'express';
import { sendError } from '../http/base/http-replies.ts';
import type { LiveNode } from '../node/live-node.ts';
import type { ActivityFeed } from './activity-feed.ts';
import type { Dashboard } from './dashboard.ts';
import { isInForce, type Grant } from '../ops/grant.ts';
import type { Diagnosis } from '../ops/service-check.ts';
import { Sessions } from '../ops/sessions.ts';

const BASE = '/dashboard';
const COOKIE: CookieOptions = { secure: true, httpOnly: true, sameSite: 'strict', path: BASE };
const HEADERS = {
  'Cache-Control': 'no-store',
  'Content-Security-Policy': "default-src 'self'; img-src data:; frame-ancestors 'none'",
  'Referrer-Policy': 'no-referrer',
  'X-Content-Type-Options': 'nosniff',
};
const LOG_IN = 'To log in, run this command with your operator key, and open the link that it prints:';

/**
 * The token is in the link's fragment, so it reaches no access log, and a link preview cannot use it up.
 * This is not a module, because browsers request modules with an Origin header, and it must report a refused origin.
 */
const LOGIN_SCRIPT = `const body = location.hash.slice(1);
history.replaceState(null, '', location.pathname);
addEventListener('hashchange', () => location.reload());
fetch('session', { method: 'POST', body }).then(async (response) => {
  if (response.ok) return location.replace('./');
  const { detail = 'HTTP ' + response.status } = await response.json().catch(() => ({}));
  document.querySelector('h1').textContent =
    response.status === 401 ? 'This link has expired or was already used' : 'The login failed: ' + detail;
});
`;

export class DashboardRoutes {
  readonly sessions: Sessions;
  private readonly live: LiveNode;
  private readonly feed: ActivityFeed;
  private readonly onError: (error: unknown) => void;
  /** Cookies ignore ports, so nodes on one host need different names. */
  private readonly cookieName: string;
  private dashboard: Promise<Dashboard> | null = null;

  constructor(live: LiveNode, feed: ActivityFeed, onError: (error: unknown) => void) {
    this.live = live;
    this.feed = feed;
    this.onError = onError;
    this.sessions = new Sessions((grant) => isInForce(live, grant));
    this.cookieName = `__Secure-watershed-${live.identity.id.slice(0, 8)}`;
  }

  mount(app: Express, diagnose: () => Promise<Diagnosis>): void {
    const mounted = express.Router().use(BASE, this.createRouter(diagnose));
    app.all(`${BASE}{/*rest}`, (request, response, next) => {
      // The page uses relative URLs.
      if (request.path === BASE) response.redirect(`${BASE}/`);
      else mounted(request, response.set(HEADERS), next);
    });
  }

  /** Creates the routes below `/dashboard`. */
  createRouter(diagnose: () => Promise<Diagnosis>): express.Router {
    const router = express.Router({ strict: true });
    router.get('/login', (_request, response) => sendPage(response, 'Logging in…', true));
    router.get('/login.js', (_request, response) => void response.type('js').send(LOGIN_SCRIPT));
    router.post('/session', express.text({ limit: 256 }), (request, response) =>
      this.logIn(request, response),
    );
    router.get('/problems', async (request, response) => {
      if (this.requireSession(request, response) !== null) response.json((await diagnose()).problems);
    });
    router.use(async (request, response, next) => {
      const grant = this.requireSession(request, response);
      if (grant === null) return;
      const { live, feed, sessions } = this;
      const host = {
        live,
        feed,
        findGrant: () => sessions.newest,
        isLoggedIn: (other: IncomingMessage) => sessions.find(this.secretOf(other)) !== null,
        onUnrecorded: this.onError,
        onClosed: (error?: unknown) => {
          this.dashboard = null;
          if (error !== undefined) this.onError(error);
        },
      };
      this.dashboard ??= import('./dashboard.ts').then(({ Dashboard }) => Dashboard.open(host, grant));
      (await this.dashboard).handle(request, response, next);
    });
    return router;
  }

  async close(): Promise<void> {
    await (await this.dashboard?.catch(() => null))?.close();
  }

  /** Returns the grant of the caller's session, or null after sending a 401. */
  private requireSession(request: Request, response: Response): Grant | null {
    const grant = this.sessions.find(this.secretOf(request));
    if (grant !== null) return grant;
    if (request.path === '/') sendPage(response.status(401), 'You are not logged in', false);
    else sendError(response, 401, 'NOT_LOGGED_IN', 'log in with `watershed cluster dashboard`');
    return null;
  }

  private logIn({ body }: Request, response: Response): void {
    const session = typeof body === 'string' ? this.sessions.redeem(body) : null;
    if (session === null)
      return sendError(response, 401, 'NOT_LOGGED_IN', 'this link has expired or was already used');
    response.cookie(this.cookieName, session.secret, { ...COOKIE, maxAge: session.untilMs - Date.now() });
    response.status(204).end();
  }

  private secretOf({ headers }: IncomingMessage): string {
    return new RegExp(`(?:^|; *)${this.cookieName}=([\\w-]+)`).exec(headers.cookie ?? '')?.[1] ?? '';
  }
}

function sendPage(response: Response, title: string, isLogin: boolean): void {
  response.type('html').send(`<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<link rel="icon" href="data:,">
<title>Watershed</title>
${isLogin ? '<script defer src="login.js"></script>' : ''}
<h1>${title}</h1>
<p>${LOG_IN}</p>
<pre>watershed cluster dashboard --gateway URL --key FOLDER</pre>
</html>
`);
}
