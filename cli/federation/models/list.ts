/** `watershed model list`: the nodes that store each published model, and where each gateway routes members' requests. */
import type { ListedModel } from '../../../live/http/models/listed-models.ts';
import type { ListedRoute } from '../../../live/node/listed-route.ts';
import { describeRoute } from '../../../live/ops/model-routes.ts';
import { escapeControls, printLine, alignLeft } from '../../terminal/lines.ts';
import type { ModelNodes } from './nodes.ts';
import { counted } from '../../../formats/quantity-text.ts';

/** The published versions of one model on one node. */
interface Holding {
  readonly node: string;
  readonly runs: { readonly version: number; readonly isTrial: boolean; readonly isLoaded: boolean } | null;
  readonly stored: readonly number[];
  readonly downloading: readonly {
    readonly version: number;
    readonly held: number;
    readonly chunks: number;
  }[];
}

interface Entry {
  readonly name: string;
  readonly isPublished: boolean;
  readonly nodes: readonly Holding[];
  readonly routes: readonly (ListedRoute & { readonly from: string })[];
}

export async function printModelList(nodes: ModelNodes, isJson: boolean): Promise<void> {
  const [lists, unreachable] = await nodes.listAll({ withRoutes: true });
  const published = lists.flatMap(({ node, models }) => models.map((model) => ({ node: node.name, model })));
  const routes = lists.flatMap((list) =>
    (list.routes ?? []).map((one) => ({ ...one, from: list.node.name })),
  );
  const names = new Set([...published.map(({ model }) => model.name), ...routes.map(({ model }) => model)]);
  const models = [...names].sort().map((name): Entry => {
    const known = published.filter(({ model }) => model.name === name);
    return {
      name,
      isPublished: known.length > 0,
      nodes: known.flatMap(({ node, model }) => holdingOf(node, model) ?? []),
      routes: routes.filter(({ model }) => model === name),
    };
  });
  if (isJson) return console.log(JSON.stringify({ models, unreachable }, null, 2));
  const lines = models.flatMap(describeEntry);
  if (models.length === 0) lines.push('Nothing has been published yet, and no gateway reports a model.');
  if (unreachable.length > 0) lines.push(`no answer from ${unreachable.join(', ')}`);
  for (const line of lines) printLine(escapeControls(line));
}

function holdingOf(node: string, { runs, versions }: ListedModel): Holding | null {
  const running = versions.find(({ id }) => id === runs?.id);
  const present = versions.filter(({ held }) => held > 0);
  if (running === undefined && present.length === 0) return null;
  return {
    node,
    runs:
      runs && running ? { version: running.version, isTrial: runs.isTrial, isLoaded: runs.isLoaded } : null,
    stored: present.filter(({ held, chunks }) => held === chunks).map(({ version }) => version),
    downloading: present
      .filter(({ held, chunks }) => held < chunks)
      .map(({ version, held, chunks }) => ({ version, held, chunks })),
  };
}

function describeEntry({ name, nodes, routes }: Entry): string[] {
  return [
    name,
    ...nodes.map((holding) => `  ${alignLeft(holding.node, 23)} ${describeHolding(holding)}`),
    ...routes.map((route) => `  from ${route.from}: ${describeRoute(route)}`),
  ];
}

function describeHolding({ runs, stored, downloading }: Holding): string {
  const parts: string[] = [];
  if (runs !== null)
    parts.push(
      `runs ${runs.version}${runs.isTrial ? ' on trial' : ''}${runs.isLoaded ? '' : ', not loaded'}`,
    );
  if (stored.length > 0) parts.push(`has ${stored.join(', ')}`);
  for (const { version, held, chunks } of downloading)
    parts.push(`downloading ${version}: ${held} of ${counted(chunks, 'chunk')}`);
  return parts.join('; ');
}
