import type {
  Decisions,
  ProposalHistory,
  RulesSnapshot,
  SettingRecord,
  TrackRecord,
} from '../../../../sim/record/decisions.ts';
import { counted } from '../../../../formats/quantity-text.ts';
import { formatClock } from '../../../words/clock.ts';
import { findRules, findVoter, isContested, isVotedOn } from '../../../decisions/proposal-status.ts';
import { findCouncilSettings } from '../../guidance.ts';
import {
  describeTerm,
  formatShare,
  describeTarget,
  describeVote,
  formatValue,
} from '../../../decisions/decision-text.ts';
import { nodesOf } from '../../nodes.ts';
import { shortNodeName } from '../../../words/sentences.ts';
import type { Store } from '../../store.ts';
import { linkOf, tableOf } from '../../table.ts';
import { element } from '../../elements.ts';

/** Draws a cluster's decided settings, operators and voting rules at the playback position. */
export function drawCurrentRules(
  store: Store,
  decisions: Decisions,
  cluster: string,
  shown: ProposalHistory | undefined,
): HTMLElement[] {
  const rules = findRules(decisions, cluster, store.positionUs);
  if (rules === null)
    return [
      element(
        'p',
        'message',
        'The operators have not signed a charter yet. Nodes use their configured settings.',
      ),
    ];
  const { held, refused } = findCouncilSettings(decisions, rules, store.positionUs);
  const admission = `A new node joins the cluster with the signature of ${counted(rules.threshold, 'operator')}.`;
  const selected = store.selection?.kind === 'node' ? store.selection.name : null;
  return [
    ...drawConflicts(decisions, cluster, store.positionUs),
    ...drawLaggingNodes(store, cluster),
    ...drawOverrides(refused),
    rules.settings.length === 0
      ? element('p', 'message', 'No decisions are in force. Nodes use their configured settings.')
      : drawSettings(rules.settings, held, decisions.proposals),
    drawOperators(rules, store.positionUs, selected, shown !== undefined && isVotedOn(shown) ? shown : null),
    element('p', 'message', describeValidators(rules)),
    drawTracks(rules.tracks),
    // Regions and councils admit no nodes.
    ...(nodesOf(store.header, cluster).length === 0 ? [] : [element('p', 'message', admission)]),
  ];
}

/** Warns of conflicting log entries, with links to their proposals. */
function drawConflicts({ proposals }: Decisions, cluster: string, atUs: number): HTMLElement[] {
  const contested = proposals
    .filter((one) => one.cluster === cluster)
    .flatMap(({ id, title, entries }) =>
      entries
        .filter((entry) => entry.atUs <= atUs && isContested(entry, atUs))
        .map(({ height, outcome }) => linkOf('proposal', id, `${title}: ${outcome} by decision ${height}`)),
    );
  if (contested.length === 0) return [];
  const message = element(
    'p',
    'message',
    'Validators signed conflicting decisions. None takes effect until the operators choose one: ',
  );
  message.classList.add('unheard');
  message.dataset['test'] = 'contested';
  message.append(...contested.flatMap((link, i) => (i === 0 ? [link] : [', ', link])));
  return [message];
}

/** Lists the nodes that have not received the latest decisions. */
function drawLaggingNodes({ header, frames, index }: Store, cluster: string): HTMLElement[] {
  const own = nodesOf(header, cluster);
  const late = (frames[index]?.behind ?? []).filter(([node]) => own.includes(node));
  if (late.length === 0) return [];
  const names = late.map(
    ([node, lacks]) => `${shortNodeName(header.nodes[node].name)} (${counted(lacks, 'decision')})`,
  );
  const message = element('p', 'message', `Nodes missing the latest decisions: ${names.join(', ')}`);
  message.classList.add('unheard');
  message.dataset['test'] = 'unheard';
  return [message];
}

function drawOverrides(refused: readonly SettingRecord[]): HTMLElement[] {
  if (refused.length === 0) return [];
  const message = element('p', 'message', 'This cluster overrides these council decisions: ');
  message.dataset['test'] = 'refused';
  const links = refused.map((one) =>
    linkOf('proposal', one.proposal, `${describeTarget(one)}: ${formatValue(one, one.value)}`),
  );
  message.append(...links.flatMap((link, i) => (i === 0 ? [link] : [', ', link])));
  return [message];
}

const OFFICES: Readonly<Record<string, string>> = {
  'admit-operator': 'operator',
  seat: 'seated',
  cluster: 'seated',
};

/** Draws the decided settings. `held` lists the council decisions that apply to the cluster. */
function drawSettings(
  own: readonly SettingRecord[],
  held: readonly SettingRecord[],
  proposals: readonly ProposalHistory[],
): HTMLElement {
  const table = tableOf(
    'Decisions in force',
    [
      { heading: 'Setting' },
      { heading: 'Value' },
      { heading: 'Previous', needs: 'some' },
      { heading: 'Since', isNumber: true },
      { heading: 'Proposal' },
    ],
    [...own, ...held].map((setting) => {
      const { what, value, before, fromUs, untilUs, proposal } = setting;
      const isOfOperator = setting.operator !== null && what !== 'join';
      const title = proposals.find(({ id }) => id === proposal)?.title ?? proposal;
      const is = isOfOperator ? (OFFICES[what] ?? 'removed') : formatValue(setting, value);
      return [
        describeTarget(setting),
        untilUs === null ? is : `${is}, until ${formatClock(untilUs)}`,
        isOfOperator ? '' : formatValue(setting, before),
        formatClock(fromUs),
        linkOf('proposal', proposal, held.includes(setting) ? `${title} (council)` : title),
      ];
    }),
  );
  table.dataset['test'] = 'settings';
  return table;
}

function drawOperators(
  { operators }: RulesSnapshot,
  atUs: number,
  selected: string | null,
  proposal: ProposalHistory | null,
): HTMLElement {
  const table = tableOf(
    'Operators',
    [
      { heading: 'Operator' },
      { heading: 'Validator' },
      { heading: 'Voting right' },
      ...(proposal === null ? [] : [{ heading: 'Vote on the proposal shown' }]),
    ],
    operators.map(({ name, node, votesFromUs }) => [
      name,
      linkOf('node', node, shortNodeName(node)),
      votesFromUs <= atUs
        ? 'may vote'
        : operators.some((other) => other.name !== name && other.node === node)
          ? 'none: shares a validator with another operator'
          : `from ${formatClock(votesFromUs)}`,
      ...(proposal === null ? [] : [describeVote(findVoter(proposal, name, atUs))]),
    ]),
  );
  operators.forEach(({ node }, i) =>
    table.tBodies[0].rows[i].toggleAttribute('data-selected', node === selected),
  );
  table.dataset['test'] = 'operators';
  return table;
}

function describeValidators({ operators, quorum }: RulesSnapshot): string {
  const validators = new Set(operators.map(({ node }) => node)).size;
  return `Operators vote, and their validator nodes count the ballots. Whatever the turnout, ${quorum} of ${counted(validators, 'validator')} must sign the count.`;
}

/** What each kind of change decides, where its name does not say so. */
const SUBJECTS: Readonly<Record<string, string>> = {
  'admit-operator': 'new operators',
  'remove-operator': 'removal of operators',
  threshold: 'signatures needed to admit a node',
  parameter: 'settings',
  track: 'voting rules',
  export: 'model exports',
  peering: 'peerings',
  model: 'model approvals',
  confirm: 'making temporary decisions permanent',
  join: 'following a region or council',
  limit: 'limits on settings',
  node: 'node bans',
  stand: 'council candidates',
  seat: 'council seats',
  recall: 'recalls',
  election: 'election rules',
  release: 'staged model releases',
  protocol: 'protocol changes',
  cluster: 'member clusters',
  ready: 'readiness for protocol changes',
};

function drawTracks(tracks: readonly TrackRecord[]): HTMLElement {
  const table = tableOf(
    'Voting rules',
    [
      { heading: 'Track' },
      { heading: 'Decides', needs: 'some' },
      { heading: 'Voting period' },
      { heading: 'Quorum' },
      { heading: 'Passes with' },
      { heading: 'Decision lasts', needs: 'some' },
    ],
    tracks.map(({ name, decides, ballotUs, endsEarly, quorumPpm, passPpm, yesPpm, lastsUs }) => [
      name,
      decides.map((what) => SUBJECTS[what] ?? what.replaceAll('-', ' ')).join(', '),
      `${describeTerm(ballotUs)}${endsEarly ? ' at most' : ''}`,
      formatShare(quorumPpm),
      yesPpm >= passPpm
        ? `${formatShare(yesPpm)} of all ${decides.includes('release') ? 'reviewers' : 'operators'}`
        : `${formatShare(passPpm)} of yes and no votes`,
      describeTerm(lastsUs),
    ]),
  );
  table.classList.add('tracks');
  return table;
}
