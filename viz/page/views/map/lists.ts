import { counted } from '../../../../formats/quantity-text.ts';
import { viewStandings } from '../../../data/standings.ts';
import {
  type StatusView,
  type ModelRow,
  type PodRow,
  type PodState,
  type TrustRow,
} from '../../../data/status-view.ts';
import { findDownNodes, findRemovedNodes } from '../../nodes.ts';
import { throttleFetch } from '../../polling.ts';
import {
  buttonOf,
  element,
  headingOf,
  messageOf,
  openOnClick,
  redraw,
  rowOf,
  textOf,
} from '../../elements.ts';
import { drawLivePods } from '../../inspector/live-pods.ts';
import type { ViewContext } from '../../page-view.ts';
import { rovingFocus } from '../../roving-focus.ts';
import { formatClock } from '../../../words/clock.ts';
import { labelOfCluster, nameHosts, shortNodeName } from '../../../words/sentences.ts';
import type { Store } from '../../store.ts';
import { ServerUnreachable } from '../../source/source.ts';
import { TRUST_LEVELS } from '../../../words/trust.ts';
import { drawEvents } from './events-list.ts';
import { RequestList } from './request-list.ts';

type Tab = 'requests' | 'events' | 'pods' | 'models' | 'trust';

const TAB_LABELS: Readonly<Record<Tab, string>> = {
  requests: 'Requests',
  events: 'Events',
  pods: 'Pods',
  models: 'Models',
  trust: 'Trust',
};
const POD_STATES: Readonly<Record<PodState, string>> = {
  unwritten: 'not written yet',
  kept: 'fully replicated',
  short: 'under-replicated',
  lost: 'all replicas lost',
  deleting: 'deletion pending',
  deleted: 'deleted, certified',
};
/** Problems are listed first. */
const POD_ORDER: readonly PodState[] = ['lost', 'short', 'deleting', 'kept', 'deleted', 'unwritten'];
/** Minimum delay between fetches during playback. */
const PAUSE_MS = 300;

/** The tabbed lists beside the map: requests, events, pod placement, model versions and trust levels. */
export class Lists {
  private readonly store: Store;
  private readonly offered: readonly Tab[];
  private readonly requests: HTMLElement;
  private readonly panel: HTMLElement;
  private readonly tabs: HTMLElement;
  private readonly list = document.createElement('ol');
  private readonly refresh: () => void;
  private readonly markRows: () => void;
  private readonly markTabs: () => void;

  constructor(place: ViewContext) {
    const { store, side, signal } = place;
    this.store = store;
    this.refresh = throttleFetch(() => this.ask(), PAUSE_MS, signal);
    this.offered = tabsFor(store);
    this.requests = side.querySelector('.requests')!;
    this.panel = side.querySelector('.entries')!;
    this.tabs = side.querySelector('.tabs')!;
    new RequestList(place);
    this.list.className = 'rows entry-rows';
    this.list.dataset['test'] = 'entries';
    this.panel.append(this.list);
    this.markRows = rovingFocus(this.list, 'button', ['ArrowUp', 'ArrowDown']);
    this.drawTabs();
    this.markTabs = rovingFocus(this.tabs, 'button', ['ArrowLeft', 'ArrowRight'], (tab) =>
      store.setOptions({ tab: (tab as HTMLElement).dataset['tab']! }),
    );
    this.show();
    openOnClick(this.list, store);
    store.onChange((changed) => {
      if (changed.has('options')) this.show();
      if (changed.has('position') || changed.has('frames')) this.refresh();
    }, signal);
  }

  private get tab(): Tab {
    return this.offered.find((tab) => tab === this.store.options['tab']) ?? this.offered[0];
  }

  private drawTabs(): void {
    const { idPrefix } = this.store;
    this.requests.id = `${idPrefix}requests`;
    this.panel.id = `${idPrefix}entries`;
    for (const tab of this.offered) {
      const button = buttonOf('', { test: `tab-${tab}`, tab }, TAB_LABELS[tab]);
      button.role = 'tab';
      button.id = `${idPrefix}tab-${tab}`;
      button.setAttribute('aria-controls', (tab === 'requests' ? this.requests : this.panel).id);
      button.addEventListener('click', () => this.store.setOptions({ tab }));
      this.tabs.append(button);
    }
    this.requests.setAttribute('aria-labelledby', `${idPrefix}tab-requests`);
  }

  private show(): void {
    const { tab } = this;
    for (const button of this.tabs.querySelectorAll<HTMLElement>('button'))
      button.setAttribute('aria-selected', String(button.dataset['tab'] === tab));
    this.requests.hidden = tab !== 'requests';
    this.panel.hidden = tab === 'requests';
    this.panel.setAttribute('aria-labelledby', `${this.store.idPrefix}tab-${tab}`);
    this.markTabs();
    this.refresh();
  }

  private async ask(): Promise<void> {
    const { tab } = this;
    if (tab === 'requests') return;
    if (tab === 'events' || (tab === 'pods' && this.store.isLive)) {
      this.fill(tab === 'events' ? drawEvents(this.store) : drawLivePods(this.store));
      return;
    }
    if (this.store.isLive) return this.draw(viewStandings(this.store.header, this.store.standings));
    try {
      const view = await this.store.source.status(this.store.positionUs);
      if (this.tab === tab) this.draw(view);
    } catch (error) {
      if (!(error instanceof ServerUnreachable)) this.fill([messageOf((error as Error).message)]);
    }
  }

  private fill(rows: readonly HTMLElement[]): void {
    redraw(this.list, rows);
    this.markRows();
  }

  private draw(view: StatusView): void {
    const rows =
      this.tab === 'pods'
        ? this.drawPods(view.pods)
        : this.tab === 'models'
          ? this.drawModels(view.models)
          : this.drawTrust(view.trust);
    const { isRunning, clock, positionUs } = this.store;
    if (isRunning && !clock.isFollowing && rows.length > 0)
      rows.unshift(messageOf(`As of ${formatClock(positionUs, true)}. Choose Now to see the current state.`));
    const empty = this.store.isLive ? 'No model is installed or published.' : 'Nothing to list for this run.';
    this.fill(rows.length === 0 ? [messageOf(empty)] : rows);
  }

  private drawPods(pods: readonly PodRow[]): HTMLElement[] {
    const counts = POD_ORDER.map((state) => [state, pods.filter((pod) => pod.state === state)] as const);
    const rows = counts.flatMap(([state, those]) =>
      those.length === 0
        ? []
        : [headingOf(POD_STATES[state], those.length, 'pod'), ...those.map((pod) => this.drawPod(pod))],
    );
    return [drawHostLegend(), ...rows];
  }

  private drawPod(pod: PodRow): HTMLElement {
    const row = rowOf('pod', pod.name);
    row.button.dataset['state'] = pod.state;
    row.button.append(textOf('entry-name', shortNodeName(pod.name)), textOf('entry-note', noteOf(pod)));
    const hosts = element('span', 'hosts');
    const shown = pod.hosts.filter(({ has, isWanted }) => has || isWanted);
    for (const { node, region, has, isWanted, isAllowed } of shown) {
      const host = textOf(
        `host${has ? ' has' : ''}${isWanted ? ' wanted' : ''}${isAllowed ? '' : ' forbidden'}`,
        shortNodeName(node),
      );
      host.title = `host ${node} in ${region}: ${describeHost(has, isWanted, isAllowed)}`;
      hosts.append(host);
    }
    const forbidden = new Set(pod.hosts.filter(({ isAllowed }) => !isAllowed).map(({ region }) => region));
    for (const region of forbidden) {
      const place = textOf('host forbidden', region);
      place.title = `its policy does not allow ${region}`;
      hosts.append(place);
    }
    if (hosts.childElementCount === 0) return row.item;
    hosts.prepend(textOf('hosts-label', 'hosts:'));
    row.button.append(hosts);
    return row.item;
  }

  private drawModels(models: readonly ModelRow[]): HTMLElement[] {
    const items: HTMLElement[] = [];
    const down = findDownNodes(this.store);
    const removed = findRemovedNodes(this.store);
    const countRunning = ({ nodes }: ModelRow): number =>
      nodes.filter((node) => !down.has(node) && !removed.has(node)).length;
    let model = '';
    for (const row of models) {
      if (row.model !== model) {
        model = row.model;
        const nodes = models
          .filter((one) => one.model === model)
          .reduce((sum, one) => sum + countRunning(one), 0);
        items.push(headingOf(shortNodeName(model), nodes, 'node'));
      }
      const { button, item } = rowOf('model', row.model);
      const running = countRunning(row);
      const removedCount = row.nodes.filter((node) => removed.has(node)).length;
      const absent = Object.entries({
        down: row.nodes.length - running - removedCount,
        removed: removedCount,
      })
        .filter(([, nodes]) => nodes > 0)
        .map(([state, nodes]) => `${nodes} ${state}`);
      const count = counted(running, 'node') + (absent.length === 0 ? '' : ` (${absent.join(', ')})`);
      const [name, note] =
        row.nodes.length === 0
          ? ['Not running', `version ${row.version}`]
          : [
              labelOfCluster(this.store.header, row.cluster),
              row.version === null ? count : `version ${row.version} on ${count}`,
            ];
      button.append(textOf('entry-name', name), textOf('entry-note', note));
      if (row.note !== undefined) button.append(textOf('entry-detail', row.note));
      // This tells the model's rows apart when a redraw restores the focus.
      button.dataset['id'] = `${row.cluster} ${row.version}`;
      button.title = row.nodes.join(', ');
      items.push(item);
    }
    return items;
  }

  private drawTrust(nodes: readonly TrustRow[]): HTMLElement[] {
    return [4, 3, 2, 1].flatMap((level) => {
      const those = nodes.filter((one) => one.level === level);
      if (those.length === 0) return [];
      // List a node individually only if its trust level has an explanation or differs from the level that it claims.
      const shown = those.filter(({ why, claimed }) => why !== '' || claimed !== level);
      return [
        headingOf(TRUST_LEVELS[level], those.length, 'node'),
        ...shown.map((one) => this.drawNode(one)),
        ...this.drawRest(those, shown),
      ];
    });
  }

  private drawNode({ node, cluster, claimed, level, why, isUnearned }: TrustRow): HTMLElement {
    const { button, item } = rowOf('node', node);
    const claim = claimed === level ? '' : `claims ${TRUST_LEVELS[claimed]}`;
    button.append(textOf('entry-name', shortNodeName(node)), textOf('entry-note', claim));
    const detail =
      why === '' || isUnearned === true
        ? labelOfCluster(this.store.header, cluster)
        : `${labelOfCluster(this.store.header, cluster)} · ${why}`;
    button.append(textOf('entry-detail', detail));
    return item;
  }

  /** Summarises the remaining nodes as a count per cluster. */
  private drawRest(those: readonly TrustRow[], shown: readonly TrustRow[]): HTMLElement[] {
    const rest = new Map<string, number>();
    for (const one of those)
      if (!shown.includes(one)) rest.set(one.cluster, (rest.get(one.cluster) ?? 0) + 1);
    if (rest.size === 0) return [];
    const item = messageOf(
      [...rest]
        .map(([cluster, count]) => `${count} in ${labelOfCluster(this.store.header, cluster)}`)
        .join(' · '),
    );
    return [item];
  }
}

/** Returns the tabs that have data. The first is the default. */
function tabsFor({ header, isLive, summary }: Store): Tab[] {
  if (isLive) {
    const hasPods = header.nodes.some(({ types }) => types.includes('pod-host'));
    return ['requests', ...(hasPods ? ['pods' as const] : []), 'events', 'models', 'trust'];
  }
  // Older runs did not record the facts that the other tabs need.
  if (header.models === undefined) return ['requests', 'events'];
  const isAsked = summary?.requests.total !== 0;
  const hasModels =
    (header.models ?? []).length > 0 && header.nodes.some(({ types }) => types.includes('compute'));
  return [
    ...(isAsked ? ['requests' as const] : []),
    ...(header.pods === undefined ? [] : ['pods' as const]),
    'events',
    ...(hasModels ? ['models' as const] : []),
    'trust',
  ];
}

function drawHostLegend(): HTMLElement {
  const chips = [
    textOf('host has wanted', 'has replica'),
    textOf('host has', 'surplus'),
    textOf('host wanted', 'missing'),
    textOf('host forbidden', 'forbidden'),
  ];
  return element('li', 'message hosts', textOf('hosts-label', 'Hosts:'), ...chips);
}

function noteOf({ state, hosts, copies: [there, wanted], missing }: PodRow): string {
  if (state === 'short' || state === 'lost') return `${there} of ${wanted} replicas`;
  if (state === 'deleting') return `waiting for ${nameHosts(missing.map(shortNodeName))}`;
  return state === 'kept' ? `${hosts.filter(({ has }) => has).length} replicas` : '';
}

function describeHost(has: boolean, isWanted: boolean, isAllowed: boolean): string {
  if (!isAllowed) return 'holds a replica that it must erase';
  if (has) return isWanted ? 'holds a replica' : 'holds a surplus replica';
  return 'is assigned a replica but does not have it yet';
}
