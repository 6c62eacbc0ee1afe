import { counted } from '../../../formats/quantity-text.ts';
import { viewStandings } from '../../data/standings.ts';
import { formatClock } from '../../words/clock.ts';
import { element, headingOf, messageOf, rowOf, textOf } from '../elements.ts';
import { EVENT_LABELS } from '../event-marks.ts';
import { describeLink, markPartitions, findLink, measureTraffic } from '../link-state.ts';
import { explainShortage } from './live-pods.ts';
import {
  describeNode,
  MAIN_TYPES,
  nodesOf,
  MEMBERSHIP_LABELS,
  membershipIn,
  STATE_LABELS,
} from '../nodes.ts';
import { labelOfCluster, shortNodeName } from '../../words/sentences.ts';
import type { Store } from '../store.ts';
import { TRUST_LEVELS } from '../../words/trust.ts';

const MAX_LISTED = 30;

export function drawCluster(store: Store, name: string): HTMLElement[] {
  const { header, index, frames, positionUs } = store;
  const cluster = header.clusters.find((one) => one.name === name);
  if (cluster === undefined) return [paragraphOf(`There is no cluster ${name} here.`)];
  const frame = frames[index] ?? null;
  const nodes = nodesOf(header, name);
  const up = nodes.filter((node) => frame?.states[node] === 'up').length;
  const jobs = nodes.reduce((sum, node) => sum + (frame?.loads[node] ?? 0), 0);
  return [
    paragraphOf(`${cluster.region}, as of ${formatClock(positionUs, true)}`, 'as-of'),
    paragraphOf(`${up} of ${counted(nodes.length, 'node')} up, ${counted(jobs, 'job')} running or queued.`),
    ...(nodes.length <= MAX_LISTED ? [listNodes(store, nodes)] : summariseNodes(store, nodes)),
  ];
}

/** Counts a large cluster's nodes by role, and lists only those with problems or the most jobs. */
function summariseNodes(store: Store, nodes: readonly number[]): HTMLElement[] {
  const { header, index, frames } = store;
  const frame = frames[index] ?? null;
  const roles = MAIN_TYPES.flatMap((type) => {
    const those = nodes.filter((node) => header.nodes[node].types.includes(type));
    const up = those.filter((node) => frame?.states[node] === 'up').length;
    return those.length === 0
      ? []
      : paragraphOf(`${type.replace('-', ' ')}: ${up} of ${those.length} up`, 'under');
  });
  const doubted = new Map(frame?.regards);
  const urgencyOf = (node: number): number =>
    frame?.states[node] !== 'up' || doubted.has(node) ? Number.MAX_SAFE_INTEGER : frame.loads[node];
  const notable = nodes
    .filter((node) => urgencyOf(node) > 0)
    .sort((left, right) => urgencyOf(right) - urgencyOf(left));
  const list = listNodes(store, notable.slice(0, MAX_LISTED));
  list.prepend(headingOf('With problems or jobs', notable.length, 'node'));
  list.append(messageOf('To find any other node, press / and type its name.'));
  return [...roles, list];
}

/** Describes the traffic between two clusters and lists their bridges. */
export function drawLink(store: Store, name: string): HTMLElement[] {
  const { header, index, frames, positionUs } = store;
  const link = findLink(header, name);
  if (link === undefined) return [paragraphOf(`There is no link ${name} here.`)];
  markPartitions([link], frames[index] ?? null);
  measureTraffic([link], header, frames, index);
  const lists = [link.left, link.right].map((end) => {
    const { name: cluster, label } = header.clusters[end];
    const bridges = nodesOf(header, cluster, 'bridge');
    const list = listNodes(store, bridges);
    list.prepend(headingOf(label, bridges.length, 'bridge'));
    return list;
  });
  return [
    paragraphOf(`as of ${formatClock(positionUs, true)}`, 'as-of'),
    ...describeLink(header, link).map((line) => paragraphOf(line)),
    ...lists,
  ];
}

function listNodes({ header, index, frames, trusts }: Store, nodes: readonly number[]): HTMLElement {
  const frame = frames[index] ?? null;
  const rows = nodes.map((node) => {
    const { name: nodeName, types } = header.nodes[node];
    const { item, button } = rowOf('node', nodeName);
    const state = frame?.states[node] ?? 'starting';
    const membership = membershipIn(frame, node);
    const load = frame?.loads[node] ?? 0;
    const parts = [
      ...(state === 'up' ? [] : [STATE_LABELS[state]]),
      ...(membership === null ? [] : [MEMBERSHIP_LABELS[membership]]),
      ...(load === 0 ? [] : [counted(load, 'job')]),
    ];
    button.dataset['state'] = state;
    button.append(
      textOf('entry-name', shortNodeName(nodeName)),
      textOf('entry-note', parts.join(', ')),
      textOf(
        'entry-detail',
        `${types.join(', ').replaceAll('-', ' ')} · trust level ${TRUST_LEVELS[trusts[node]]}`,
      ),
    );
    return item;
  });
  return element('ol', 'rows entry-rows', ...rows);
}

/** Describes a live node's state and events. Full explanations exist only for recorded runs. */
export function drawLiveNode(store: Store, name: string): HTMLElement[] {
  const { header, index, frames, trusts, positionUs } = store;
  const node = header.nodes.findIndex((one) => one.name === name);
  if (node < 0) return [paragraphOf(`There is no node ${name} here.`)];
  const [, ...lines] = describeNode(header, node, trusts[node], frames[index] ?? null, store.standings);
  const past = store.happenings.filter(({ atUs, subject }) => atUs <= positionUs && subject?.name === name);
  return [
    paragraphOf(`as of ${formatClock(positionUs, true)}`, 'as-of'),
    ...lines.map((line) => paragraphOf(line)),
    ...explainShortage(store, node).map((line) => paragraphOf(line)),
    ...past.map(({ atUs, kind, level }) => {
      const text = level === undefined ? EVENT_LABELS[kind] : `trust changed to ${TRUST_LEVELS[level]}`;
      return paragraphOf(`${formatClock(atUs, true)}  ${text}`, 'under');
    }),
  ];
}

/** Describes where a live model runs, and its events. */
export function drawLiveModel(store: Store, name: string): HTMLElement[] {
  const { header, standings, positionUs } = store;
  const rows = viewStandings(header, standings).models.filter(({ model }) => model === name);
  const past = store.happenings.filter(({ atUs, subject }) => atUs <= positionUs && subject?.name === name);
  const lines = rows.map(({ cluster, version, nodes, note }) => {
    const where = `on ${nodes.map(shortNodeName).join(', ')} in ${labelOfCluster(header, cluster)}`;
    if (version === null) return `It is preinstalled ${where}.`;
    return `Version ${version} ${nodes.length === 0 ? 'is not running' : `runs ${where}`}${note === undefined ? '' : ` (${note})`}.`;
  });
  return [
    paragraphOf(`as of ${formatClock(positionUs, true)}`, 'as-of'),
    ...(lines.length === 0 ? ['No node runs this model.'] : lines).map((line) => paragraphOf(line)),
    ...past.map(({ atUs, text }) =>
      paragraphOf(`${formatClock(atUs, true)} ${text.slice(name.length)}`, 'under'),
    ),
  ];
}

export function paragraphOf(text: string, className = ''): HTMLElement {
  return element('p', className, text);
}
