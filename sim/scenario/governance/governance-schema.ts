import { z } from 'zod';
import { MAX_TRACKS } from '../../../core/governance/documents/documents.ts';
import { SEATS_OF_REGION } from '../../../core/governance/rules/scopes.ts';
import { aggregatePeopleFields, aggregateProposalFields, ruleField } from '../aggregate/aggregate-schema.ts';
import { assemblySchema } from '../aggregate/assembly-schema.ts';
import {
  probabilityField,
  choiceField,
  countField,
  durationField,
  EXACT_NAME,
  flagField,
  listField,
  mapField,
  MODEL,
  NAME,
  namedField,
  numberField,
  REGION,
  patternField,
} from '../../../formats/fields.ts';
import { extensionUseField } from '../base/extension-use.ts';
import { parametersSchema } from '../base/parameters-schema.ts';
import { nodesField } from '../places/place-fields.ts';
import { OPERATOR_RANGE } from '../base/ranges.ts';
import { EXPECTED_OPERATORS, MAX_VOTERS, operatorField } from '../base/domain-fields.ts';
import { trackSchema, trackFields } from '../../../formats/track-fields.ts';
import { MAX_OPERATORS } from '../../../core/schema/admission-documents.ts';

const coordinate = numberField('A number.', -10, 10);
const eachOperator = z
  .union([
    operatorField('An operator.'),
    patternField(
      'A range of operators, or all operators from this cluster or region.',
      new RegExp(`${OPERATOR_RANGE.source}|${REGION.source}`),
      'a range such as 1..12, a cluster or a region',
    ),
  ])
  .meta({
    description:
      'An operator number, or a range such as 1..12. In a region or council, a place name selects all its operators.',
  });
const electorsField = (about: string) =>
  z
    .union([eachOperator, listField('A list of values.', eachOperator, 1)], {
      error: EXPECTED_OPERATORS,
    })
    .transform((found) => (Array.isArray(found) ? found : [found]))
    .meta({ description: about });

export const BEHAVIOURS = [
  'honest',
  'absent',
  'delegating',
  'rubber-stamping',
  'colluding',
  'bribed',
  'late',
  'spamming',
  'captured',
  'sybils',
] as const;

/** The behaviours that can be combined with any other. */
export const EXTRA_BEHAVIOURS = ['late', 'captured', 'rubber-stamping', 'abstaining'] as const;

const peopleSchema = mapField('The behaviour of a group of operators.', {
  operators: electorsField(
    'The operators, by number. Operators admitted during the run get the following numbers.',
  ),
  are: choiceField(
    [
      'honest (default): vote by their own preference. absent: never vote.',
      'delegating: let another operator vote for them. rubber-stamping: always vote yes.',
      'colluding: vote like the first of the group, and prefer its candidates. bribed: vote like the briber.',
      'late: vote at the last moment. spamming: submit useless proposals.',
      'captured: a thief also votes with their keys, the opposite way. sybils: are controlled by one operator.',
    ].join(' '),
    BEHAVIOURS,
  ).optional(),
  also: listField(
    'Additional behaviours that are combined with `are`. abstaining: cast blank ballots, except in elections.',
    choiceField('A behaviour.', EXTRA_BEHAVIOURS),
    1,
  ).optional(),
  behaviour: extensionUseField(
    'A voter behaviour from an extension, which decides whether and how they vote: a name, or a map of name and parameters.',
  ).optional(),
  votes: probabilityField(
    'Share of ballots in which they vote. Default 100%, or 0% for delegating operators.',
  ).optional(),
  to: operatorField('The delegate of delegating operators.').optional(),
  by: operatorField(
    'The briber of bribed operators, the controller of sybils, or the leader of colluding operators.',
  ).optional(),
  pays: numberField(
    'Size of the bribe. Each operator demands a random amount with a mean of 1. Default 1.',
    0,
    1_000,
  ).optional(),
  every: durationField(
    'Interval between spam proposals (default 10s), or between granting and withdrawing a delegation.',
    1_000_000,
  ).optional(),
  comments: probabilityField('Share of proposals that they comment on. Default 0%.').optional(),
  moves: durationField(
    'Interval at which they appoint another validator node. Default: only when the current one is down.',
    1_000_000,
  ).optional(),
  ...aggregatePeopleFields,
});
export type WrittenPeople = z.output<typeof peopleSchema>;

const switches = (about: string, name: RegExp) => namedField(about, name, flagField('true or false.'));

/** Matches a model version such as `lifeos/summary-v1@2`. */
const VERSION = new RegExp(`${MODEL.source.slice(0, -1)}@[1-9][0-9]*$`);

const proposalSchema = mapField('A proposal and the time of its submission.', {
  at: durationField('Time since the start of the run.'),
  by: operatorField('The proposing operator. Default 1.').optional(),
  name: patternField(
    'The name of the proposal. Default proposal-1, proposal-2 and so on.',
    NAME,
    EXACT_NAME,
  ).optional(),
  track: patternField(
    'The voting track. Default: the first track that can decide these changes.',
    NAME,
    EXACT_NAME,
  ).optional(),
  parameters: parametersSchema.optional(),
  tracks: namedField(
    'Changes the voting rules of tracks.',
    NAME,
    mapField('The new rules of one track.', trackFields),
  ).optional(),
  threshold: operatorField('Sets the number of operators needed to admit a node.').optional(),
  admit: patternField(
    'Admits a new operator, with this node as its validator.',
    REGION,
    'a node, e.g. france/compute-1',
  ).optional(),
  majoritySigns: flagField(
    'With `admit`: raises the threshold to a majority if there are then three operators or more.',
  ).optional(),
  remove: operatorField('Removes an operator.').optional(),
  permanent: flagField(
    'Keeps the removal of an operator or node from lapsing, if its votes would also confirm it.',
  ).optional(),
  exports: switches('Allows (true) or blocks (false) the export of each model.', MODEL).optional(),
  peerings: switches('Resumes (true) or suspends (false) the peering with each cluster.', NAME).optional(),
  models: switches('Allows or blocks model versions, e.g. lifeos/summary-v1@2.', VERSION).optional(),
  nodes: switches('Removes nodes from the cluster (false) or allows them back (true).', REGION).optional(),
  attestors: switches(
    "Gives the attestor role to each node's key (true) or takes it away (false).",
    REGION,
  ).optional(),
  auditors: switches(
    "Accredits each node's key as an auditor (true) or dismisses it (false).",
    REGION,
  ).optional(),
  requireAudits: flagField('Whether new attestations of the level verified need an audit.').optional(),
  publishers: switches(
    "Gives the publisher role to each node's key (true) or takes it away (false).",
    REGION,
  ).optional(),
  follow: switches(
    'Sets whether to follow the decisions of a region, e.g. eu, or of the council.',
    NAME,
  ).optional(),
  seat: operatorField(
    'Cluster only: appoints this operator to its seat in an appointed council, and follows that council.',
  ).optional(),
  limits: mapField(
    'Council only: lower and upper bounds on protocol parameters that a cluster has not decided itself.',
    { least: parametersSchema.optional(), most: parametersSchema.optional() },
  ).optional(),
  release: namedField(
    'Council only: approves model versions, at first in the given region.',
    VERSION,
    patternField('A region.', NAME, 'a region, e.g. eu'),
  ).optional(),
  protocol: switches(
    'Council only: enables or disables a protocol feature, e.g. overflow. Enabling waits for enough implementations and for most clusters to be ready.',
    NAME,
  ).optional(),
  clusters: switches(
    'Council only: the clusters whose readiness counts. Default: all, if any protocol change is proposed. In an appointed council: gives each cluster a seat (true) or removes it (false).',
    NAME,
  ).optional(),
  ready: switches('Cluster only: the protocol features that its nodes are ready for.', NAME).optional(),
  implements: namedField(
    'Council only, without a vote: declares an implementation, e.g. { overflow: acme-2 }. Each needs a different author.',
    NAME,
    patternField('The name of an implementation.', NAME, EXACT_NAME),
  ).optional(),
  objects: switches(
    'Council only, without a vote: raises (true) or withdraws (false) an objection to a protocol feature.',
    NAME,
  ).optional(),
  elect: electorsField('Region only: the candidates for its council seats.').optional(),
  recall: countField(
    'Region only: the number of the council seat whose holder is recalled.',
    1,
    SEATS_OF_REGION,
  ).optional(),
  elections: mapField('Region only: its election rules.', {
    method: choiceField('The election method. Default transferable (single transferable vote).', [
      'transferable',
      'plurality',
      'lot',
    ]).optional(),
    perController: countField(
      'Maximum number of seats for candidates with the same controller.',
      1,
      SEATS_OF_REGION,
    ).optional(),
  }).optional(),
  tariff: patternField(
    'Adopts a later tariff by name. A tariff without a proposal is proposed automatically when announced, with full support.',
    NAME,
    'the name of a later tariff',
  ).optional(),
  confirm: patternField(
    'Makes the temporary effect of the named proposal permanent.',
    NAME,
    'the name of an earlier proposal',
  ).optional(),
  appeal: numberField(
    'Benefit of the proposal to all operators, whose opinions differ by about 1. Default 10: all support it.',
    -10,
    10,
  ).optional(),
  position: z
    .tuple([coordinate, coordinate], { error: 'a list of two numbers' })
    .meta({
      description:
        "The proposal's point in opinion space. The status quo is [0, 0], and operators' ideal points are about 1 away from it. Default [0, 0].",
    })
    .optional(),
  for: electorsField(
    'Operators who support the proposal regardless of its appeal. In an election, they rank the candidates among them first.',
  ).optional(),
  against: electorsField(
    'Operators who oppose the proposal regardless of its appeal. In an election, they rank the candidates in "for" last.',
  ).optional(),
  ...aggregateProposalFields,
});
export type WrittenProposal = z.output<typeof proposalSchema>;

/** Limits the number of ballots that a simulated operator must consider in one run. */
const MAX_PROPOSALS = 1_000;

const scopeFields = {
  looks: durationField(
    'Interval at which operators poll for proposals. Default one twelfth of the shortest ballot.',
    1_000_000,
  ).optional(),
  tires: probabilityField(
    'Voter fatigue: the share by which turnout drops for each other recent ballot. Default 0%.',
  ).optional(),
  replaces: durationField(
    'Downtime after which an operator replaces its validator node. Default half of the shortest ballot.',
  ).optional(),
  people: listField('The behaviour of operators. Default honest.', peopleSchema).optional(),
  rule: ruleField.optional(),
  delegateLimit: countField(
    'Aggregate mode: the most operators that one delegate can represent. Default a tenth of all, and at least 1.',
    0,
    MAX_VOTERS,
  ).optional(),
  ...trackFields,
  tracks: namedField(
    `Rules for individual tracks: membership, policy, emergency or custom ones. At most ${MAX_TRACKS}.`,
    NAME,
    trackSchema,
  ).optional(),
  proposals: listField('The proposals that operators submit.', proposalSchema)
    .max(MAX_PROPOSALS, { error: `at most ${MAX_PROPOSALS} proposals` })
    .optional(),
};

const clusterFields = {
  from: durationField('Time at which operators found the decision log. Default 5s.').optional(),
  tellers: nodesField(
    'The validator (teller) node of each operator, in order. Default: the first nodes of the cluster.',
  ).optional(),
  safeguards: flagField(
    'Whether the cluster uses the tracks of a newly drafted charter, on which a change of control needs yes votes from more than half of all operators. Default false.',
  ).optional(),
  recovers: durationField(
    'Time without a quorum of validators after which the operators continue the decision log on other nodes, as with appoint --recover. Default never.',
  ).optional(),
  assembly: assemblySchema.optional(),
  ...scopeFields,
};
export const governanceSchema = mapField(
  "The voting rules, behaviour and proposals of a cluster's operators.",
  clusterFields,
);

/** Regions and the council share this schema, so that the JSON Schema defines it only once. */
const scopeSchema = mapField(
  'Governance of a region or the council. It inherits the top-level voting rules.',
  {
    from: durationField(
      'Founding time. Default: as soon as all its clusters can have voted to follow it.',
    ).optional(),
    seats: listField(
      'Council only: the founding clusters, which appoint one seat each. Default: the regions elect the council.',
      patternField('A cluster.', NAME, EXACT_NAME),
      2,
    )
      .max(MAX_OPERATORS, { error: `at most ${MAX_OPERATORS} clusters` })
      .optional(),
    reviewers: countField(
      'With seats: the number of seats that review a model version. Default 5.',
      1,
      MAX_OPERATORS,
    ).optional(),
    implementations: countField(
      'With seats: the number of implementations that a protocol change needs. Default 2.',
      1,
      MAX_OPERATORS,
    ).optional(),
    ...scopeFields,
  },
);
export type WrittenScope = z.output<typeof scopeSchema>;

export const federationGovernanceSchema = mapField(
  'Governance settings for all clusters, the regions and the council.',
  {
    ...clusterFields,
    regions: namedField(
      'Regions, e.g. eu, whose operators vote together, for example to elect council members.',
      NAME,
      scopeSchema,
    ).optional(),
    council: scopeSchema.optional(),
  },
);
export type FederationGovernance = z.output<typeof federationGovernanceSchema>;
