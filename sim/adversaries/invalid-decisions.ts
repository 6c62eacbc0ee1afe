import { CLUSTER_TRACKS, mayDecide } from '../../core/governance/documents/tracks.ts';
import { genesisHash } from '../../core/trust/genesis.ts';
import { documentOf } from '../../core/governance/log/archive.ts';
import { CHANGES, type Change, type ChangeName } from '../../core/governance/documents/changes.ts';
import type { Charter, GovernanceDocument, Proposal } from '../../core/governance/documents/documents.ts';
import { nameOf, type DocumentKind } from '../../core/governance/documents/hashes.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import { HOUR_US } from '../../core/kernel/time.ts';
import { pick, type RandomChoices } from './alterations.ts';
import type { AdversaryContext } from './behaviour.ts';

const HUGE = 2 ** 50;
const UNKNOWN = 'unknown';

type Fields = Partial<Omit<Change, 'what'>>;

/** Lists invalid field values for each kind of change. A change without any fields is always invalid, and is not listed. */
function listInvalidFields(node: Peer): Partial<Record<ChangeName, readonly Fields[]>> {
  const notSwitch = [{ name: UNKNOWN, value: 2 }];
  return {
    'admit-operator': [{ subject: node }, { subject: node, validator: node }],
    'remove-operator': [{ subject: node }],
    threshold: [{ value: 0 }, { value: HUGE }],
    parameter: [{ name: 'retries', value: HUGE }, { name: 'constructor' }],
    track: ['policy', 'membership', 'emergency'].flatMap((track) => [
      { name: `${track}.quorumPpm` },
      { name: `${track}.quorumPpm`, value: HUGE },
      { name: `${track}.ballotUs`, value: 0 },
      { name: `${track}.endsEarly`, value: 2 },
      { name: `${track}.name`, value: 1 },
    ]),
    export: notSwitch,
    peering: notSwitch,
    model: notSwitch,
    ready: notSwitch,
    objection: notSwitch,
    join: [{ name: `region eu@${UNKNOWN}`, value: 2 }, ...notSwitch],
    limit: [{ name: 'retries.most', value: HUGE }, { name: 'retries' }, { name: `${UNKNOWN}.least` }],
    node: [{ subject: node, value: 2 }],
    stand: [{ subject: node }, { subject: node, validator: node }],
    seat: [{ subject: node }, { name: 'eu.1@0', subject: node, validator: node }],
    recall: [{ name: 'eu.99' }],
    election: [
      { name: 'method' },
      { name: 'method', value: HUGE },
      { name: 'seatsOfController', value: 0 },
      { name: UNKNOWN, value: 1 },
    ],
    release: [{ name: UNKNOWN, value: 1 }],
    protocol: [{ name: 'Two Words', value: 1 }, ...notSwitch],
    cluster: [{ name: UNKNOWN, value: 1 }, { name: 'two words', value: 0 }, ...notSwitch],
    implementation: [{ name: `overflow ${UNKNOWN} unsigned`, value: 1, subject: node }],
    tariff: [
      { name: UNKNOWN, value: 1 },
      { name: 'abc', value: 0 },
    ],
  };
}

export interface OverheardChain {
  readonly id: string;
  readonly charter: Charter;
  /** The hash of the last proposal that the thief overheard, or ''. */
  proposal: string;
}

/** Returns a document that carries an operator's true signature and breaks a rule of R8.2. */
export function makeInvalidDecision(
  chain: OverheardChain,
  scene: AdversaryContext,
  choices: RandomChoices,
): GovernanceDocument {
  const { operator, validator } = pick(choices, chain.charter.validators);
  const { proposal, id } = chain;
  const { wallUs, self } = scene;
  const sign = (
    sort: DocumentKind & keyof GovernanceDocument,
    terms: object,
    signer = operator,
  ): GovernanceDocument => {
    const signature = scene.signWithStolenKey(signer, nameOf(scene.pure, sort, terms as never));
    return documentOf({ [sort]: { ...terms, signature } });
  };
  if (choices.draw(3) > 0) return sign('proposal', makeInvalidProposal(chain, operator, scene, choices));
  return pick(choices, [
    () => sign('comment', { proposal, operator, wallUs, text: ' ' }),
    () => sign('comment', { proposal, operator, wallUs: wallUs + HOUR_US, text: 'postdated' }),
    () => sign('comment', { proposal: UNKNOWN, operator, wallUs, text: 'about nothing' }),
    () => sign('appointment', { chain: id, operator, validator, boot: 1, version: 0 }),
    () => sign('resolution', { chain: id, height: HUGE, entry: UNKNOWN, operator }),
    // The thief's node signs these with its own key, although it is no operator.
    () => sign('ballot', { proposal, operator: self, choice: [1] }, self),
    () => sign('delegation', { chain: id, operator: self, to: operator, version: 1 }, self),
    () => sign('appointment', { chain: id, operator: self, validator: self, boot: 1, version: 1 }, self),
    () => sign('resolution', { chain: id, height: 1, entry: UNKNOWN, operator: self }, self),
    () => sign('comment', { proposal, operator: self, wallUs, text: 'from a stranger' }, self),
  ])();
}

function makeInvalidProposal(
  { id, charter }: OverheardChain,
  author: Peer,
  scene: AdversaryContext,
  choices: RandomChoices,
): Omit<Proposal, 'signature'> {
  const track = pick(choices, charter.tracks);
  const makeChange = (what: number): Change => ({
    what,
    name: '',
    value: null,
    subject: null,
    validator: null,
    ...pick(choices, [{}, ...(listInvalidFields(scene.self)[CHANGES[what]] ?? [])]),
  });
  const anyChange = (): Change => makeChange(choices.draw(CHANGES.length - 1));
  const decided = CHANGES.flatMap((_, what) => (mayDecide(track, what) ? [what] : []));
  const changes = decided.length === 0 ? [] : [makeChange(pick(choices, decided))];
  const terms = { chain: id, author, track: track.name, title: 'invalid', changes, wallUs: scene.wallUs };
  if (choices.draw(3) > 0) return terms;
  return {
    ...terms,
    ...pick(choices, [{ track: UNKNOWN }, { changes: [] }, { changes: [anyChange(), ...changes] }]),
  };
}

/** Returns a charter for the thief's cluster that breaks a rule. All but one variant carry every operator's signature. */
export function makeInvalidCharter(scene: AdversaryContext, choices: RandomChoices): GovernanceDocument {
  const { genesis, pure, wallUs, self, neighbours } = scene;
  const validators = genesis.operators.map((operator, i) => ({
    operator,
    validator: neighbours[i] ?? self,
    boot: 1,
  }));
  const [track] = CLUSTER_TRACKS;
  const flaw = pick<Partial<Charter>>(choices, [
    { genesis: UNKNOWN },
    { validators: [] },
    { validators: [...validators, validators[0]] },
    { tracks: [] },
    { tracks: [track, track] },
    { tracks: [{ ...track, name: '' }] },
    { tracks: [{ ...track, ballotUs: 0 }] },
    { tracks: [{ ...track, passPpm: 1_000_000, passUnheardPpm: 0 }] },
    { signatures: [] },
  ]);
  const usual = {
    scope: 'cluster',
    genesis: genesisHash(pure, genesis),
    wallUs,
    validators,
    tracks: [track],
    council: null,
  };
  const terms = { ...usual, ...flaw };
  const name = nameOf(pure, 'charter', terms as never);
  const signatures = genesis.operators.map((operator) => ({
    operator,
    signature: scene.signWithStolenKey(operator, name),
  }));
  return documentOf({ charter: { signatures, ...terms } });
}
