import { z } from 'zod';
import { CHANGES } from '../../core/governance/rules/changes.ts';
import { MAX_TRACKS } from '../../core/governance/documents/documents.ts';
import { SEATS_OF_REGION } from '../../core/governance/rules/scopes.ts';
import { MAX_OPERATORS } from '../../core/schema/admission-documents.ts';
import {
  chanceField,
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
  wordField,
} from './fields.ts';
import { parametersSchema } from './parameters-schema.ts';
import { nodesField } from './places/place-fields.ts';
import { fractionToPercent, VOTE_SHARE_PATTERN } from './vote-shares.ts';
import { operatorField } from './word-fields.ts';

/** A share of votes, in ppm: a percentage, or a fraction such as `2/3` or `two thirds`. */
function voteShareField(about: string) {
  return z
    .preprocess((value) => (typeof value === 'string' ? fractionToPercent(value) : value), chanceField(about))
    .meta({ description: about, pattern: VOTE_SHARE_PATTERN });
}

const trackFields = {
  discussion: durationField('From a proposal to the first ballot. Default 0s.').optional(),
  ballot: durationField(
    'How long ballots are cast. Default 7 days. Other times of a track that are not given are as long in proportion.',
    1_000_000,
  ).optional(),
  quorum: voteShareField(
    'The share of operators that must have voted. Default a third; in an emergency two thirds.',
  ).optional(),
  yes: voteShareField('The share of all operators that must have said yes. Default 0%.').optional(),
  passes: voteShareField(
    'The share of yes among yes and no that passes. Default more than half; of members, and in an emergency, two thirds.',
  ).optional(),
  passesUnheard: voteShareField(
    'The same where hardly anybody has voted; in between it changes with the turnout. Default as passes.',
  ).optional(),
  endsEarly: flagField(
    'Whether a ballot ends as soon as it cannot fail any more. Default only in an emergency.',
  ).optional(),
  swing: durationField(
    'Who leads so long before the end must lead at the end, or the ballot is extended. 0s: nobody looks. Default a seventh of the ballot.',
  ).optional(),
  extension: durationField('By so much. Default two sevenths of the ballot.').optional(),
  timelock: durationField(
    'From the count to the effect. Default 0s; in a council 2 days, to a ballot of 7.',
  ).optional(),
  lasts: durationField(
    'How long it stays in force unless it is confirmed; 0s: for good. Default for good; in an emergency 30 days, to a ballot of 7.',
  ).optional(),
  probation: durationField(
    'New operators have no ballot for so long. Default 30 days, to a ballot of 7.',
  ).optional(),
};

const trackSchema = mapField('How one kind of question is decided.', {
  decides: listField('What it may change.', choiceField('A change.', CHANGES), 1).optional(),
  ...trackFields,
});
export type WrittenTrack = z.output<typeof trackSchema>;

const coordinate = numberField('A number.', -10, 10);
const eachOperator = z
  .union([
    operatorField('An operator.'),
    wordField('Of a region or a council: all who come from there.', REGION, 'a cluster or a region'),
  ])
  .meta({ description: 'An operator; of a region or a council also a place: all who come from there.' });
const electorsField = (about: string) =>
  z
    .union([eachOperator, listField('Several.', eachOperator, 1)], {
      error: `the number of an operator, from 1 to ${MAX_OPERATORS}, or a list of them`,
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
export const EXTRA_HABITS = ['late', 'captured', 'rubber-stamping'] as const;

const peopleSchema = mapField('What some of the operators are like.', {
  operators: electorsField(
    'Which, by number. Who is admitted in the course of the story has the next number.',
  ),
  are: choiceField(
    [
      'Default honest: each votes for what it wants. absent: no ballots.',
      'delegating: another votes for them. rubber-stamping: yes to everything.',
      'colluding: all want what the first of them wants. bribed: they want what another pays for.',
      'late: they vote when others cannot answer any more. spamming: they propose what nobody needs.',
      'captured: somebody else has their keys, too, and votes against them. sybils: they are all one person.',
    ].join(' '),
    BEHAVIOURS,
  ).optional(),
  also: listField(
    'Further habits that they combine with that.',
    choiceField('A habit.', EXTRA_HABITS),
    1,
  ).optional(),
  votes: chanceField(
    'How many of the ballots they take part in. Default 100%, and 0% of delegating ones.',
  ).optional(),
  to: operatorField('Of delegating ones: to whom they delegate.').optional(),
  by: operatorField('Of bribed ones: who pays. Of sybils: who they are.').optional(),
  pays: numberField(
    'Of bribed ones: how much. What they ask for is drawn for each, 1 on average. Default 1.',
    0,
    1_000,
  ).optional(),
  every: durationField(
    'Of spamming ones: how often. Default 10s. Of delegating ones: after so long they take it back, then delegate again, and so on.',
    1_000_000,
  ).optional(),
  comments: chanceField('On how many of the proposals they comment. Default 0%.').optional(),
  moves: durationField(
    'After so long they have another node count for them, and so on. Default only when theirs is down.',
    1_000_000,
  ).optional(),
});
export type WrittenPeople = z.output<typeof peopleSchema>;

const switches = (about: string, name: RegExp) => namedField(about, name, flagField('true or false.'));

/** Matches a model version such as `lifeos/summary-v1@2`. */
const VERSION = new RegExp(`${MODEL.source.slice(0, -1)}@[1-9][0-9]*$`);

const proposalSchema = mapField('What an operator proposes, and when.', {
  at: durationField('When.'),
  by: operatorField('Which operator. Default the first.').optional(),
  name: wordField('How it is called. Default proposal-1, and so on.', NAME, EXACT_NAME).optional(),
  track: wordField(
    'On which track. Default the first that decides such things.',
    NAME,
    EXACT_NAME,
  ).optional(),
  parameters: parametersSchema.optional(),
  tracks: namedField('Numbers of tracks.', NAME, mapField('Of one.', trackFields)).optional(),
  threshold: operatorField('How many operators it takes from then on to admit a node.').optional(),
  admit: wordField(
    'An operator more, for whom this node counts.',
    REGION,
    'a node as france/compute-1',
  ).optional(),
  remove: operatorField('An operator less.').optional(),
  exports: switches('Models: true, exported as peerings say; false, to nobody.', MODEL).optional(),
  peerings: switches('Other clusters: true, a peering is in force; false, it is suspended.', NAME).optional(),
  models: switches('Versions, as lifeos/summary-v1@2: whether they may run.', VERSION).optional(),
  nodes: switches('Nodes of the cluster: false, no member any more; true, it may be one.', REGION).optional(),
  follow: switches(
    'Regions, as eu, and the council: whether what operators decide there is followed.',
    NAME,
  ).optional(),
  limits: mapField(
    'By a council: what numbers of the protocol are at least, and at most, where a cluster has not decided on them.',
    { least: parametersSchema.optional(), most: parametersSchema.optional() },
  ).optional(),
  release: namedField(
    'By a council: versions of models that may run, at first in this region.',
    VERSION,
    wordField('A region.', NAME, 'a region as eu'),
  ).optional(),
  protocol: switches(
    'By a council: what the protocol is to do, as overflow, once two programs can do it and most clusters are ready; false, no longer.',
    NAME,
  ).optional(),
  clusters: switches(
    'By a council: which clusters must be ready for that. Default all, as soon as it decides on anything of the kind.',
    NAME,
  ).optional(),
  ready: switches('By a cluster: what of the protocol its nodes are ready for.', NAME).optional(),
  implements: namedField(
    'In a council, without a vote: a program that can do it, as { overflow: acme-2 }. Its maker is somebody else for each.',
    NAME,
    wordField('A program.', NAME, EXACT_NAME),
  ).optional(),
  objects: switches(
    'In a council, without a vote: true, this operator objects to it; false, it does no longer.',
    NAME,
  ).optional(),
  elect: electorsField('By a region: who stands for its seats in the council.').optional(),
  recall: countField(
    'By a region: which of its seats is taken from whoever has it.',
    1,
    SEATS_OF_REGION,
  ).optional(),
  elections: mapField('By a region: how it fills its seats.', {
    method: choiceField('Default transferable votes.', ['transferable', 'plurality', 'lot']).optional(),
    perController: countField(
      'So many seats at most for those whom one runs.',
      1,
      SEATS_OF_REGION,
    ).optional(),
  }).optional(),
  tariff: wordField(
    'A later tariff of the economy, by name. Each that nobody proposes is proposed when it is announced, and everybody wants it.',
    NAME,
    'the name of a later tariff',
  ).optional(),
  confirm: wordField(
    'What this proposal has done for a while stays for good.',
    NAME,
    'the name of an earlier proposal',
  ).optional(),
  appeal: numberField(
    'How much better than what there is it seems to everybody; people differ by about 1. Default 10: all want it.',
    -10,
    10,
  ).optional(),
  position: z
    .tuple([coordinate, coordinate], { error: 'a list of two numbers' })
    .meta({
      description:
        'Where it would take the cluster, which is at [0, 0]. What operators wish for lies around there, about 1 away. Default [0, 0].',
    })
    .optional(),
  for: electorsField('Who wants it whatever it is.').optional(),
  against: electorsField('Who does not.').optional(),
});
export type WrittenProposal = z.output<typeof proposalSchema>;

/** Limits the number of ballots that a simulated operator must consider in one run. */
const MAX_PROPOSALS = 1_000;

const scopeFields = {
  looks: durationField(
    'How often they look what there is to decide. Default a twelfth of the shortest ballot.',
    1_000_000,
  ).optional(),
  tires: chanceField(
    'How many of those who would vote do not for each other ballot that they were asked to cast lately. Default 0%.',
  ).optional(),
  replaces: durationField(
    'An operator whose own node is down for so long lets another count for it. Default half of the shortest ballot.',
  ).optional(),
  people: listField('What operators are like. Default honest.', peopleSchema).optional(),
  ...trackFields,
  tracks: namedField(
    `What differs on one track, as membership, policy or emergency, or one of your own; at most ${MAX_TRACKS}.`,
    NAME,
    trackSchema,
  ).optional(),
  proposals: listField('What they propose.', proposalSchema)
    .max(MAX_PROPOSALS, { error: `at most ${MAX_PROPOSALS} proposals` })
    .optional(),
};

const clusterFields = {
  from: durationField('When they found the chain of their decisions. Default 5s.').optional(),
  tellers: nodesField(
    'A node for each operator, in their order, which counts for it. Default the first nodes of the cluster.',
  ).optional(),
  ...scopeFields,
};
export const governanceSchema = mapField('How operators decide together.', clusterFields);
export type Governance = z.output<typeof governanceSchema>;

/** Regions and the council share this schema, so that the JSON Schema defines it only once. */
const scopeSchema = mapField(
  'How operators of several clusters decide. What is said of ballots of clusters holds for theirs, too, where nothing else is said.',
  {
    from: durationField(
      'When they found it. Default as soon as all its clusters can have decided to follow it.',
    ).optional(),
    ...scopeFields,
  },
);
export type WrittenScope = z.output<typeof scopeSchema>;

export const federationGovernanceSchema = mapField('How operators decide together, in all clusters.', {
  ...clusterFields,
  regions: namedField(
    'Regions, as eu, whose operators decide together: who sits in the council, say.',
    NAME,
    scopeSchema,
  ).optional(),
  council: scopeSchema.optional(),
});
export type FederationGovernance = z.output<typeof federationGovernanceSchema>;
