import type { ChangeName } from '../../../core/governance/documents/changes.ts';
import { CHANGES } from '../../../core/governance/documents/changes.ts';
import type { Track } from '../../../core/governance/documents/tracks.ts';
import { NEVER_US } from '../../../core/kernel/time.ts';
import { METHODS } from './resolve-changes.ts';
import { FOLLOWING } from './resolve-scope.ts';
import type {
  ResolvedChange,
  ResolvedGovernance,
  ResolvedPeople,
  ResolvedProposal,
} from './resolved-governance.ts';
import { TRACK_FIELDS } from '../../../formats/track-field-names.ts';
import { writeParameters } from '../orders/write-orders.ts';
import { writeDuration, writeShare } from '../../../formats/write-quantities.ts';

/** Converts governance settings back to scenario syntax. This is the inverse of `resolve-scope.ts`. */

type Written = Record<string, unknown>;

/** Returns the sections that configure governance, with the given settings substituted. Validators are unchanged. */
export function withGovernance(
  { clusters, governance }: Readonly<Record<string, unknown>>,
  deciding: Readonly<Record<string, ResolvedGovernance>>,
): Written {
  const of = (name: string): Written => (name in deciding ? writeGovernance(deciding[name]) : {});
  const validatorsOf = (section: unknown): Written => {
    const { tellers: validators } = (section ?? {}) as Written;
    return validators === undefined ? {} : { tellers: validators };
  };
  const { regions = {}, council } = (governance ?? {}) as Written;
  const terms = Object.entries(council ?? {}).filter(([key]) =>
    ['seats', 'reviewers', 'implementations'].includes(key),
  );
  const ownOf = (name: string, cluster: Written): Written =>
    name in deciding
      ? {
          ...cluster,
          governance: { ...validatorsOf(governance), ...validatorsOf(cluster['governance']), ...of(name) },
        }
      : cluster;
  return {
    clusters: mapEntries(clusters as Readonly<Record<string, Written>>, ownOf),
    ...(governance === undefined
      ? {}
      : {
          governance: {
            regions: mapEntries(regions as Readonly<Record<string, Written>>, (name) => of(`region ${name}`)),
            ...(council === undefined ? {} : { council: { ...Object.fromEntries(terms), ...of('council') } }),
          },
        }),
  };
}

function mapEntries(
  fields: Readonly<Record<string, Written>>,
  change: (name: string, value: Written) => Written,
): Written {
  return Object.fromEntries(Object.entries(fields).map(([name, value]) => [name, change(name, value)]));
}

function writeGovernance(governance: ResolvedGovernance): Written {
  const { fromUs, lookUs, replaceUs, tiresPpm, people, tracks, proposals } = governance;
  // Admitted operators are numbered in file order, so sort the admissions by operator number.
  const newcomerOf = ({ changes }: ResolvedProposal): number =>
    changes.find(({ what }) => what === 'admit-operator')?.operator ?? Infinity;
  const written = proposals
    .filter(({ name }) => name !== FOLLOWING)
    .toSorted((left, right) => {
      const first = newcomerOf(left);
      const second = newcomerOf(right);
      return first === second ? 0 : first - second;
    });
  return {
    from: writeDuration(fromUs),
    ...(governance.hasSafeguards === true ? { safeguards: true } : {}),
    looks: writeDuration(lookUs),
    replaces: writeDuration(replaceUs),
    ...(governance.recoverUs === undefined ? {} : { recovers: writeDuration(governance.recoverUs) }),
    tires: writeShare(tiresPpm),
    people: people.map(writePeople),
    tracks: Object.fromEntries(tracks.map((track) => [track.name, writeTrack(track)])),
    proposals: written.map(writeProposal),
  };
}

function writeTrack(track: Track): Written {
  const fields = Object.entries(TRACK_FIELDS).map(([key, field]) => [key, writeField(field, track[field])]);
  return { decides: track.decides.map((what) => CHANGES[what]), ...Object.fromEntries(fields) } as Written;
}

/** The suffix of a field's name determines its unit. */
function writeField(field: string, value: number | boolean): unknown {
  if (field.endsWith('Us')) return writeDuration(value === NEVER_US ? 0 : Number(value));
  return field.endsWith('Ppm') ? writeShare(Number(value)) : Boolean(value);
}

function writePeople(people: ResolvedPeople): Written {
  const { operators, are, also, votesPpm, whom, pays, everyUs, commentsPpm, movesUs } = people;
  return {
    operators: [...operators],
    are,
    ...(also === undefined ? {} : { also: [...also] }),
    votes: writeShare(votesPpm),
    ...(whom === undefined ? {} : { [are === 'delegating' ? 'to' : 'by']: whom }),
    ...(pays === undefined ? {} : { pays }),
    ...(everyUs === undefined ? {} : { every: writeDuration(everyUs) }),
    ...(commentsPpm === undefined ? {} : { comments: writeShare(commentsPpm) }),
    ...(movesUs === undefined ? {} : { moves: writeDuration(movesUs) }),
  };
}

export function writeProposal(proposal: ResolvedProposal): Written {
  const { atUs, by, name, track, appeal, position, wantedBy, unwantedBy } = proposal;
  const written: Written = { at: writeDuration(atUs), by, name, track };
  for (const change of proposal.changes) {
    const [field, value] = CHANGED[change.what]!(change);
    const before = written[field];
    if (Array.isArray(value)) written[field] = [...((before ?? []) as unknown[]), ...(value as unknown[])];
    else written[field] = typeof value === 'object' ? merge(before as Written, value as Written) : value;
  }
  return {
    ...written,
    ...(proposal.majoritySigns === true ? { majoritySigns: true } : {}),
    ...(proposal.isPermanent === true ? { permanent: true } : {}),
    appeal,
    position: [...position],
    ...(wantedBy.length === 0 ? {} : { for: [...wantedBy] }),
    ...(unwantedBy.length === 0 ? {} : { against: [...unwantedBy] }),
  };
}

function merge(before: Written | undefined, more: Written): Written {
  const all: Written = { ...before };
  for (const [name, value] of Object.entries(more))
    all[name] = typeof value === 'object' ? merge(all[name] as Written, value as Written) : value;
  return all;
}

type Write = (change: ResolvedChange) => readonly [field: string, value: unknown];

const onOff =
  (field: string): Write =>
  ({ name, value }) => [field, { [name]: value === 1 }];

const KEYS = Object.fromEntries(Object.entries(TRACK_FIELDS).map(([key, field]) => [field, key]));

/** Maps each kind of change to its proposal field. Scenarios cannot propose the kinds that are missing here. */
const CHANGED: { readonly [K in ChangeName]?: Write } = {
  'admit-operator': ({ teller: validator }) => ['admit', validator],
  'remove-operator': ({ operator }) => ['remove', operator],
  threshold: ({ value }) => ['threshold', value],
  parameter: ({ name, value }) => ['parameters', writeParameters({ [name]: value! })],
  track({ name, value }) {
    const [track, field] = name.split('.');
    return ['tracks', { [track]: { [KEYS[field]]: writeField(field, value!) } }];
  },
  export: onOff('exports'),
  peering: onOff('peerings'),
  model: onOff('models'),
  node: ({ node, value }) => ['nodes', { [node!]: value === 1 }],
  attestor: ({ node, value }) => ['attestors', { [node!]: value === 1 }],
  publisher: ({ node, value }) => ['publishers', { [node!]: value === 1 }],
  auditor: ({ node, value }) => ['auditors', { [node!]: value === 1 }],
  audits: ({ value }) => ['requireAudits', value === 1],
  join: ({ name, value, operator }) =>
    operator !== undefined
      ? ['seat', operator]
      : ['follow', { [name.replace(/^region /, '').split(' ')[0]]: value === 1 }],
  limit({ name, value }) {
    const [parameter, end] = name.split('.');
    return ['limits', { [end]: writeParameters({ [parameter]: value! }) }];
  },
  release({ name }) {
    const [region, version] = name.split(' ');
    return ['release', { [version]: region }];
  },
  protocol: onOff('protocol'),
  cluster: onOff('clusters'),
  ready: onOff('ready'),
  implementation({ name }) {
    const [protocol, program] = name.split(' ');
    return ['implements', { [protocol]: program }];
  },
  objection: onOff('objects'),
  stand: ({ operator }) => ['elect', [operator]],
  recall: ({ name }) => ['recall', Number(name.split('.')[1])],
  election: ({ name, value }) => [
    'elections',
    name === 'method' ? { method: METHODS[value!] } : { perController: value },
  ],
  confirm: ({ name }) => ['confirm', name],
  tariff: ({ name }) => ['tariff', name],
};
