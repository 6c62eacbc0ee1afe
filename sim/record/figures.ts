import { KINDS } from '../../core/node/protocol.ts';
import { nodeStateShape } from '../../core/node/node-state.ts';
import type { Shape } from '../../core/kernel/shape.ts';
import { OK } from '../../core/schema/outcomes.ts';
import type { World } from '../world/world.ts';
import { quantileOfSorted } from '../../core/kernel/quantile.ts';

/** A run's metrics by name. A missing metric is 0. */
export type RunMetrics = Readonly<Record<string, number>>;

/** Collects message counts, witness counts, state sizes and latencies in ms. */
export function collectRunMetrics(world: World, witnesses: Readonly<Record<string, number>>): RunMetrics {
  const figures: Record<string, number> = {};
  const add = (name: string, count: number): void => {
    if (count > 0) figures[name] = (figures[name] ?? 0) + count;
  };
  world.tally.sent.forEach((count, kind) => add(`messages ${KINDS[kind]?.name ?? kind}`, count));
  for (const [witness, count] of Object.entries(witnesses)) add(witness, count);
  const ended = world.users.requests.filter(({ code }) => code >= 0);
  const answered = ended.filter(({ code }) => code === OK);
  const refused = ended.filter(({ code }) => code !== OK);
  addTimes(add, 'answers', answered);
  addTimes(add, 'refusals', refused);
  for (const act of ['write', 'read', 'rule', 'delete'] as const)
    addTimes(
      add,
      `pod ${act}`,
      world.podOwners.requests.filter((one) => one.act === act && one.code === OK),
    );
  addTimes(
    add,
    'agents',
    world.owners.agents.filter(({ endedUs, code }) => endedUs > 0 && code === OK),
  );
  for (const { node, isUp } of world.machines) if (isUp) countEntries(nodeStateShape as Shape, node, '', add);
  return figures;
}

type Add = (name: string, count: number) => void;

function addTimes(
  add: Add,
  what: string,
  ended: readonly { readonly askedUs: number; readonly endedUs: number }[],
): void {
  const times = ended.map(({ askedUs, endedUs }) => endedUs - askedUs).sort((left, right) => left - right);
  if (times.length === 0) return;
  add(`ms until half of the ${what}`, Math.ceil(quantileOfSorted(times, 0.5)! / 1_000));
  add(`ms until nine tenths of the ${what}`, Math.ceil(quantileOfSorted(times, 0.9)! / 1_000));
}

/** Counts the entries of each table in a node's state, which exposes leaks. */
function countEntries(shape: Shape, value: unknown, path: string, add: Add): void {
  if (value === null || value === undefined) return;
  if (shape.tag === 'optional') countEntries(shape.item, value, path, add);
  else if (shape.tag === 'list') add(`entries of ${path}`, (value as unknown[]).length);
  else if (shape.tag === 'table' || shape.tag === 'own') {
    const { size } = value as { readonly size?: number };
    if (typeof size === 'number') add(`entries of ${path}`, size);
  } else if (shape.tag === 'record')
    shape.names.forEach((name, i) => {
      const field = (value as Record<string, unknown>)[name];
      if (typeof field === 'object' && field !== null)
        countEntries(shape.shapes[i], field, path === '' ? name : `${path}.${name}`, add);
    });
}
