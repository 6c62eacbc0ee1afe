import type { ChangeName } from '../../../core/governance/documents/changes.ts';
import { ALL_PEERS } from '../aggregate/resolved-aggregate.ts';
import type { WrittenProposal } from './governance-schema.ts';
import { readParameters } from '../base/parameters-schema.ts';
import type { ResolvedChange } from './resolved-governance.ts';
import { readTrackFields } from '../../../formats/track-fields.ts';

export interface ProposalContext {
  /** The number that the next admitted operator will get. */
  readonly newcomer: number;
  /** The region's name, if the proposal is made to a region. */
  readonly region: string;
  /** The scopes that can be followed, by name. For example, `council` maps to `council eu americas asia`. */
  readonly scopes: ReadonlyMap<string, string>;
  /** In a council, the node that represents each cluster. */
  readonly speakers: ReadonlyMap<string, string>;
  /** The operator numbers of the candidates for a seat. */
  readonly candidates: readonly number[];
}

export const METHODS = ['transferable', 'plurality', 'lot'];

export function changesOf(written: WrittenProposal, meaning: ProposalContext): ResolvedChange[] {
  const { tracks = {}, limits = {}, threshold, admit, remove, recall, elections, confirm } = written;
  const change = (
    what: ChangeName,
    name: string,
    value: number | boolean | null,
    more: Partial<ResolvedChange> = {},
  ): ResolvedChange => ({ what, name, value: value === null ? null : Number(value), ...more });
  const each = (
    what: ChangeName,
    values: Readonly<Record<string, number | boolean>> = {},
    nameOf = (name: string): string => name,
  ): ResolvedChange[] => Object.entries(values).map(([name, value]) => change(what, nameOf(name), value));
  const eachNode = (what: ChangeName, values: Readonly<Record<string, boolean>> = {}): ResolvedChange[] =>
    Object.entries(values).map(([node, value]) => change(what, '', value, { node }));
  const given = <T>(value: T | undefined, make: (value: T) => ResolvedChange): ResolvedChange[] =>
    value === undefined ? [] : [make(value)];
  return [
    ...given(admit, (validator) =>
      change('admit-operator', '', null, { operator: meaning.newcomer, teller: validator }),
    ),
    ...given(remove, (operator) => change('remove-operator', '', null, { operator })),
    ...given(threshold, (value) => change('threshold', '', value)),
    ...each('parameter', readParameters(written.parameters ?? {})),
    ...Object.entries(tracks).flatMap(([track, fields]) =>
      each('track', readTrackFields(fields) as Record<string, number>, (field) => `${track}.${field}`),
    ),
    ...each('export', written.exports),
    ...each('peering', written.peerings),
    ...each('model', written.models),
    ...eachNode('node', written.nodes),
    ...eachNode('attestor', written.attestors),
    ...eachNode('publisher', written.publishers),
    ...eachNode('auditor', written.auditors),
    ...given(written.requireAudits, (value) => change('audits', '', value)),
    ...each('join', written.follow, (name) => meaning.scopes.get(name) ?? name),
    ...given(written.seat, (operator) =>
      change('join', meaning.scopes.get('council') ?? '', 1, { operator }),
    ),
    ...(['least', 'most'] as const).flatMap((end) =>
      each('limit', readParameters(limits[end] ?? {}), (name) => `${name}.${end}`),
    ),
    ...Object.entries(written.release ?? {}).map(([version, region]) =>
      change('release', `${region} ${version}`, 1),
    ),
    ...each('protocol', written.protocol),
    ...Object.entries(written.clusters ?? {}).map(([name, value]) =>
      change('cluster', name, value, { teller: meaning.speakers.get(name)! }),
    ),
    ...each('ready', written.ready),
    ...Object.entries(written.implements ?? {}).map(([name, program]) =>
      change('implementation', `${name} ${program}`, 1),
    ),
    ...each('objection', written.objects),
    ...meaning.candidates.map((operator) => change('stand', '', null, { operator })),
    ...given(recall, (seat) => change('recall', `${meaning.region}.${seat}`, null)),
    ...given(elections?.method, (method) => change('election', 'method', METHODS.indexOf(method))),
    ...given(elections?.perController, (seats) => change('election', 'seatsOfController', seats)),
    ...given(written.tariff, (name) => change('tariff', name, 1)),
    ...(written.leave === true ? [change('peering', ALL_PEERS, 0)] : []),
    ...given(written.prices, (ppm) => change('tariff', '', ppm)),
    ...given(confirm, (name) => change('confirm', name, null)),
  ];
}
