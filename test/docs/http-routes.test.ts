/** Compares the reference with the served routes. route-policy.test.ts checks that the policy lists all mounted ones. */
import { expect } from 'chai';
import { createAdminApp } from '../../live/host/admin-routes.ts';
import { METRICS_PATHS } from '../../live/host/metrics-listener.ts';
import { ROUTES } from '../../live/http/access/route-policy.ts';
import type { LiveNode } from '../../live/node/live-node.ts';
import { relayAsks } from '../../live/pilot/ask-relay.ts';
import { startFederation, type Federation } from '../../live/pilot/federation.ts';
import { routeAskTargets } from '../../live/recording/ask-targets.ts';
import { DashboardRoutes } from '../../live/recording/dashboard-routes.ts';
import { QUERIES } from '../../viz/queries.ts';
import { mountedIn } from '../live/support/mounted-routes.ts';
import { makeFolder, pilotNode, pilotOf, removeFolder } from '../live/support/pilot.ts';
import { nameOf } from '../live/support/route-calls.ts';
import { readSource } from '../support/repository.ts';
import { OWN_PROTOCOL_HEADER } from '../../live/base/protocol.ts';

const PAGE = readSource('docs/reference/http-routes.md');
const POLICY_HEADING = '## User port and peer port';

/** Returns the rows under a heading, including those of its subsections. */
function rowsUnder(heading: string): { route: string; isAnonymous: boolean }[] {
  const [level] = heading.split(' ');
  const [section] = PAGE.split(`\n${heading}\n`)[1].split(`\n${level} `);
  return [...section.matchAll(/^\| `([A-Z]+ \/\S*)`.*/gm)].map(([row, route]) => ({
    route,
    isAnonymous: row.includes('†'),
  }));
}

/** Stands for an argument that only handlers use. Listing a router's routes runs none of them. */
const UNUSED = undefined as never;
const NODE = { identity: { id: '' } } as LiveNode;

const SERVED: Readonly<Record<string, () => string[]>> = {
  [POLICY_HEADING]: () => ROUTES.map(nameOf),
  '## Metrics port': () => METRICS_PATHS.map((path) => `GET ${path}`),
  '## Admin socket': () => mountedIn(createAdminApp({ log: UNUSED } as never).router),
  '### On a node': () => [
    ...mountedIn(new DashboardRoutes(NODE, UNUSED, UNUSED).createRouter(UNUSED)),
    ...mountedIn(routeAskTargets(NODE, UNUSED)),
  ],
  '### Under `watershed live`': () => mountedIn(relayAsks(UNUSED)),
  '### Queries': () => [...Object.keys(QUERIES), 'requests/:id'].map((name) => `GET /api/${name}`),
};

describe('docs/reference/http-routes.md', () => {
  for (const [heading, listServed] of Object.entries(SERVED))
    it(`lists exactly the served routes under "${heading}"`, () => {
      const documented = rowsUnder(heading).map(({ route }) => route);
      const remedy = 'update test/docs/route-descriptions.ts, and run `npm run generate -- pages`';
      expect(documented.sort(), remedy).to.deep.equal(listServed().sort());
    });

  describe('with a node of `watershed live`', function () {
    this.timeout(300_000);
    let folder: string;
    let federation: Federation;

    before(async () => {
      folder = makeFolder();
      const types = ['gateway', 'index', 'bridge', 'compute', 'pod-host'];
      federation = await startFederation(pilotOf([pilotNode('france/all', 'eu/fr', types, ['near'])]), {
        folder,
      });
    });
    after(async () => {
      await federation?.stop();
      removeFolder(folder);
    });

    it('marks exactly the routes that accept a request without credentials', async () => {
      const accepted: string[] = [];
      for (const rule of ROUTES.filter(({ allow }) => allow !== 'public')) {
        const path = rule.path.replace(':number', '1').replace(/[:*]\w+/g, 'a'.repeat(64));
        const method = rule.method === 'all' ? 'get' : rule.method;
        const response = await fetch(federation.gatewayUrls[0] + path, {
          method,
          headers: OWN_PROTOCOL_HEADER,
        });
        await response.arrayBuffer();
        if (response.status !== 401 && response.status !== 403) accepted.push(nameOf(rule));
      }
      const marked = rowsUnder(POLICY_HEADING).filter(({ isAnonymous }) => isAnonymous);
      expect(marked.map(({ route }) => route).sort()).to.deep.equal(accepted.sort());
    });
  });
});
