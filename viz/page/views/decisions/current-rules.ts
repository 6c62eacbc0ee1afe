import type {
  Decisions,
  ProposalStory,
  RulesStory,
  ToldSetting,
  ToldTrack,
} from '../../../../sim/record/decisions.ts';
import { formatClock } from '../../../words/clock.ts';
import { findRules, isContested, isVotedOn } from '../../proposal-status.ts';
import { findGuidance } from '../../guidance.ts';
import { sayDuration, sayShare, sayThing, sayValue } from '../../decision-text.ts';
import { nodesOf } from '../../nodes.ts';
import { countOf, shortOf } from '../../../words/sentences.ts';
import type { Store } from '../../store.ts';
import { linkOf, tableOf } from '../../table.ts';

/** What a cluster goes by at the position, since when and by which decision; who decides, and how. */
export function drawInForce(
  store: Store,
  decisions: Decisions,
  cluster: string,
  shown: ProposalStory | undefined,
): HTMLElement[] {
  const rules = findRules(decisions, cluster, store.positionUs);
  if (rules === null)
    return [
      messageOf('Its operators have not agreed yet how they decide: nodes go by what they were given.'),
    ];
  const { held, refused } = findGuidance(decisions, rules, store.positionUs);
  const selected = store.selection?.kind === 'node' ? store.selection.name : null;
  return [
    ...tellContested(decisions, cluster, store.positionUs),
    ...tellUnheard(store, cluster),
    ...tellRefused(refused),
    rules.settings.length === 0
      ? messageOf('Nothing has been decided yet: nodes go by what they were configured with.')
      : drawSettings(rules.settings, held, decisions.proposals),
    drawOperators(rules, store.positionUs, selected, shown !== undefined && isVotedOn(shown) ? shown : null),
    drawTracks(rules.tracks),
  ];
}

function messageOf(text: string): HTMLElement {
  const message = document.createElement('p');
  message.className = 'message';
  message.textContent = text;
  return message;
}

/** Entries that contradict each other, each with a way to its story. */
function tellContested({ proposals }: Decisions, cluster: string, atUs: number): HTMLElement[] {
  const contested = proposals
    .filter((one) => one.cluster === cluster)
    .flatMap(({ id, title, entries }) =>
      entries
        .filter((entry) => entry.atUs <= atUs && isContested(entry, atUs))
        .map(({ height, outcome }) => linkOf('proposal', id, `${title}: ${outcome} by decision ${height}`)),
    );
  if (contested.length === 0) return [];
  const message = messageOf(
    'Nodes that count have signed two decisions in one place. None of these holds until operators have chosen: ',
  );
  message.classList.add('unheard');
  message.dataset['test'] = 'contested';
  message.append(...contested.flatMap((link, i) => (i === 0 ? [link] : [', ', link])));
  return [message];
}

/** Who still goes by what was in force before. */
function tellUnheard({ header, frames, index }: Store, cluster: string): HTMLElement[] {
  const own = nodesOf(header, cluster);
  const late = (frames[index]?.behind ?? []).filter(([node]) => own.includes(node));
  if (late.length === 0) return [];
  const names = late.map(
    ([node, lacks]) => `${shortOf(header.nodes[node].name)} (${countOf(lacks, 'decision')})`,
  );
  const message = messageOf(`These have yet to hear what was decided last: ${names.join(', ')}`);
  message.classList.add('unheard');
  message.dataset['test'] = 'unheard';
  return [message];
}

/** What the council wants and the cluster does not. */
function tellRefused(refused: readonly ToldSetting[]): HTMLElement[] {
  if (refused.length === 0) return [];
  const message = messageOf('This cluster keeps to its own decision, while the council has decided: ');
  message.dataset['test'] = 'refused';
  const links = refused.map((one) =>
    linkOf('proposal', one.proposal, `${sayThing(one)}: ${sayValue(one, one.value)}`),
  );
  message.append(...links.flatMap((link, i) => (i === 0 ? [link] : [', ', link])));
  return [message];
}

/** @param held what a council has decided for the cluster */
function drawSettings(
  own: readonly ToldSetting[],
  held: readonly ToldSetting[],
  proposals: readonly ProposalStory[],
): HTMLElement {
  const table = tableOf(
    'In force by decision',
    [
      { heading: 'What' },
      { heading: 'Is' },
      { heading: 'Was', needs: 'some' },
      { heading: 'Since', isNumber: true },
      { heading: 'By' },
    ],
    [...own, ...held].map((setting) => {
      const { what, value, before, fromUs, untilUs, proposal } = setting;
      const isOfOperator = setting.operator !== null;
      const title = proposals.find(({ id }) => id === proposal)?.title ?? proposal;
      const is = isOfOperator
        ? what === 'admit-operator'
          ? 'operator'
          : 'no operator'
        : sayValue(setting, value);
      return [
        sayThing(setting),
        untilUs === null ? is : `${is}, until ${formatClock(untilUs)}`,
        isOfOperator ? '' : sayValue(setting, before),
        formatClock(fromUs),
        linkOf('proposal', proposal, held.includes(setting) ? `${title} (council)` : title),
      ];
    }),
  );
  table.dataset['test'] = 'settings';
  return table;
}

function drawOperators(
  { operators, threshold, quorum }: RulesStory,
  atUs: number,
  selected: string | null,
  proposal: ProposalStory | null,
): HTMLElement {
  const table = tableOf(
    `Operators: it takes ${threshold} to admit a node, and the nodes of ${quorum} to count ballots`,
    [
      { heading: 'Operator' },
      { heading: 'Validator' },
      { heading: 'Voting right' },
      ...(proposal === null ? [] : [{ heading: 'Vote on the proposal shown' }]),
    ],
    operators.map(({ name, node, votesFromUs }) => [
      name,
      linkOf('node', node, shortOf(node)),
      votesFromUs <= atUs
        ? 'may vote'
        : operators.some((other) => other.name !== name && other.node === node)
          ? 'none, its node counts for another'
          : `from ${formatClock(votesFromUs)}`,
      ...(proposal === null ? [] : [describeVote(proposal, name, atUs)]),
    ]),
  );
  operators.forEach(({ node }, i) =>
    table.tBodies[0].rows[i].toggleAttribute('data-selected', node === selected),
  );
  table.dataset['test'] = 'operators';
  return table;
}

/** How an operator had voted on a proposal by the given time. */
function describeVote({ said }: ProposalStory, operator: string, atUs: number): string {
  const own = said.filter((one) => one.operator === operator && one.atUs <= atUs);
  const choices = [...new Set(own.map(({ choice }) => choice))].filter((one) => one !== 'delegates');
  if (choices.length > 0) return choices.length > 1 ? 'void: voted twice' : choices[0];
  const delegate = own.at(-1)?.to ?? null;
  return delegate === null ? 'not voted' : `delegated to ${delegate}`;
}

function drawTracks(tracks: readonly ToldTrack[]): HTMLElement {
  return tableOf(
    'How questions are decided',
    [
      { heading: 'Track' },
      { heading: 'Decides', needs: 'some' },
      { heading: 'Ballots for' },
      { heading: 'Must vote' },
      { heading: 'Passes with' },
      { heading: 'Lasts', needs: 'some' },
    ],
    tracks.map(({ name, decides, ballotUs, endsEarly, quorumPpm, passPpm, yesPpm, lastsUs }) => [
      name,
      decides.map((what) => what.replaceAll('-', ' ')).join(', '),
      `${sayDuration(ballotUs)}${endsEarly ? ' at most' : ''}`,
      sayShare(quorumPpm),
      yesPpm > passPpm ? `${sayShare(yesPpm)} of all` : `${sayShare(passPpm)} of yes and no`,
      sayDuration(lastsUs),
    ]),
  );
}
