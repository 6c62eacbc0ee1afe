import { expect } from 'chai';
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import fc from 'fast-check';
import { parse } from 'yaml';
import { NOTES } from '../../../core/schema/kinds.ts';
import { loadScenario } from '../../../sim/run/load.ts';
import { FAULT_KINDS } from '../../../sim/scenario/faults/fault-schema.ts';
import {
  DECISION_WITNESSES,
  MONEY_WITNESSES,
  ACTUAL_STATES,
} from '../../../sim/scenario/expect/resolved-expectations.ts';
import { ScenarioError } from '../../../sim/scenario/scenario-error.ts';
import { formatProblems } from '../../../formats/problem-report.ts';
import { wrapResolved } from '../../../sim/scenario/resolved-file.ts';
import { smallScenarioWith, load, problemsOf, SMALL, problemLinesOf } from '../support/scenario-text.ts';
import { itWithCases } from '../../support/property.ts';
import { testSeed } from '../../support/seeds.ts';

/** One invalid edit: the text replacement, and the position and message that it should produce. */
type Case = [title: string, from: string, to: string, reported: string, expected: string, hint?: string];

const TIME = 'a time with its unit, e.g. 250ms, 30s, 20min or 2h';
const TYPES = 'one of pod-host, compute, gateway, index, bridge';

const CASES: Case[] = [
  ['an unknown section', 'expect:', 'expct:', '36:1: unknown key "expct"', '', 'did you mean "expect"?'],
  [
    'an unknown key',
    'people: 10',
    'people: 10\n    patience: 3s',
    '28:5: unknown key "patience"',
    'one of in, gateway, people, rate, flood, think, from, until, demand, demandModel, name, objective, deadline, streamed, retry, cancelled, cancelWithin, invalid, maxTokens, conversations, turns, asks',
    '',
  ],
  [
    'a misspelt key, without also reporting it as missing',
    'rate: 30/min',
    'rates: 30/min',
    '28:5: unknown key "rates"',
    '',
    'did you mean "rate"?',
  ],
  ['a missing key', '    region: eu/fr\n', '', '17:3: region is missing', 'a region, e.g. eu/fr'],
  [
    'a number without its unit',
    'duration: 2min',
    'duration: 250',
    '2:11: duration is 250',
    TIME,
    'did you mean "250ms", "250s" or "250min"?',
  ],
  [
    'an unsupported unit',
    'for: 20s',
    'for: 250 minutes',
    '34:10: for is "250 minutes"',
    TIME,
    'did you mean "250min"?',
  ],
  [
    'a fraction for a share',
    'okAtLeast: 90%',
    'okAtLeast: 0.99',
    '36:22: okAtLeast is 0.99',
    'a share in percent, e.g. 1.5%',
    'did you mean "99%"?',
  ],
  [
    'a rate that is too high',
    'rate: 30/min',
    'rate: 4000000000/s',
    '28:11: rate is "4000000000/s"',
    'a rate of at most 100000/s',
  ],
  [
    'a share without %',
    'okAtLeast: 90%',
    'okAtLeast: 1.5',
    '36:22: okAtLeast is 1.5',
    'a share in percent, e.g. 1.5%',
    'did you mean "1.5%"?',
  ],
  [
    'a share above 100%',
    'okAtLeast: 90%',
    'okAtLeast: 101%',
    '36:22: okAtLeast is "101%"',
    'a share between 0% and 100%',
  ],
  ['a negative time', 'at: 1min', 'at: -1min', '33:9: at is "-1min"', TIME, 'it cannot be negative'],
  [
    'a negative count',
    'people: 10',
    'people: -10',
    '27:13: people is -10',
    'a whole number from 0 to 1000000',
  ],
  [
    'a fractional count',
    'weight: 2',
    'weight: 2.5',
    '31:43: weight is 2.5',
    'a whole number from 0 to 1000000',
  ],
  [
    'a negative number of nodes',
    'helper: 2',
    'helper: -2',
    '19:32: helper is -2',
    'a whole number from 0 to 100000',
  ],
  [
    'a rate too small to represent',
    'rate: 30/min',
    'rate: 0.000001/d',
    '28:11: rate is "0.000001/d"',
    'a rate of 0, or of at least 0.00001/d',
  ],
  [
    'a region that does not exist',
    'region: eu/fr',
    'region: eu/rf',
    '18:13: there is no region "eu/rf"',
    'one of eu/fr, americas/us-east',
    'did you mean "eu/fr"?',
  ],
  [
    'a cut between clusters that do not exist',
    '[france, us-east]',
    '[frnce, us-east]',
    '35:22: there is no cluster or region "frnce"',
    'one of france, us-east, eu, americas',
    'did you mean "france"?',
  ],
  [
    'a cut with a cluster on both sides',
    '[france, us-east]',
    '[france, eu]',
    '35:30: france is on both sides',
    'each cluster on one side',
  ],
  [
    'a cut with an incomplete link selector',
    '{ between: [france, us-east] }',
    '{ from: france }',
    '35:10: this fault needs exactly one link selector',
    '"between" two sides, "from" one "to" another, "within" clusters, or one of isolate, apart, halves, ring, pairs',
  ],
  [
    'a fault on an unknown node',
    'cut: { between: [france, us-east] }',
    'crash: [france/helper-1, france/helpr-2]',
    '35:30: there is no node "france/helpr-2"',
    'one of france/front-1, france/front, france/helper-1, france/helper, france/helper-2',
    'did you mean "france/helper-2"?',
  ],
  [
    'a fault on a node of an unknown cluster',
    'cut: { between: [france, us-east] }',
    'pause: frnce/helper-1',
    '35:12: there is no node "frnce/helper-1"',
    'one of france, france/helper-1, us-east, us-east/helper-1',
    'did you mean "france/helper-1"?',
  ],
  [
    'a fault that begins after the end',
    'at: 1min',
    'at: 3min',
    '33:9: this begins at 3min, and the scenario ends at 2min',
    'a time before the end',
  ],
  [
    'a fault of two kinds',
    'for: 20s',
    'for: 20s\n    crash: france',
    '33:5: this fault has several kinds: cut and crash',
    `exactly one of ${FAULT_KINDS.join(', ')}`,
  ],
  [
    'a fault without a kind',
    '\n    cut: { between: [france, us-east] }',
    '',
    '33:5: this fault has no kind',
    `exactly one of ${FAULT_KINDS.join(', ')}`,
  ],
  [
    'a restart with a duration',
    'cut: { between: [france, us-east] }',
    'restart: france',
    '34:5: restart is instantaneous',
    'no "for" here',
  ],
  [
    'an unknown model in an ask',
    '{ model: lifeos/small-v1, weight',
    '{ model: lifeos/smal-v1, weight',
    '31:18: there is no model "lifeos/smal-v1"',
    'one of lifeos/small-v1, lifeos/large-v1',
    'did you mean "lifeos/small-v1"?',
  ],
  [
    'an unknown model on a node',
    'models: [lifeos/small-v1], trust',
    'models: [lifeos/tiny-v9], trust',
    '15:57: there is no model "lifeos/tiny-v9"',
    'one of lifeos/small-v1, lifeos/large-v1',
  ],
  [
    'an unknown model among exports',
    'exports: all',
    'exports: [lifeos/large-v2]',
    '22:15: there is no model "lifeos/large-v2"',
    'one of lifeos/small-v1, lifeos/large-v1',
    'did you mean "lifeos/large-v1"?',
  ],
  [
    'a duplicate cluster name',
    '  us-east:\n',
    '  france:\n',
    '20:3: the key "france" appears twice',
    'each name once',
  ],
  [
    'an unknown demand',
    'demand: steady',
    'demand: stedy',
    '29:13: there is no demand "stedy"',
    'steady',
    'did you mean "steady"?',
  ],
  [
    'an unknown template',
    'helper: 2',
    'helpr: 2',
    '19:24: there is no template "helpr"',
    'one of front, helper',
    'did you mean "helper"?',
  ],
  [
    'users of a cluster without gateway',
    'front: 1, helper: 2',
    'desk: { types: [index, bridge] }, helper: 2',
    '26:9: france has users but no gateway',
    'a node of type gateway in it',
  ],
  [
    'a cluster without index node',
    'front: 1, helper: 2',
    'desk: { types: [gateway, bridge] }, helper: 2',
    '19:5: france has no index node',
    'at least one node of type index',
  ],
  [
    'a cluster with a peering and no bridge',
    'front: 1, helper: 2',
    'desk: { types: [gateway, index] }, helper: 2',
    '19:5: france has a peering and no bridge',
    'at least one node of type bridge',
  ],
  [
    'a compute node without gpuMemory (R4-2)',
    'gpuMemory: 24GB, models: [lifeos/small-v1], trust',
    'trust',
    '15:20: a compute node without gpuMemory',
    'gpuMemory with its unit, e.g. 24GB',
  ],
  [
    'a pod host without podStorage (R4-2)',
    'helper: 2',
    'helper: 2, pods: { types: [pod-host] }',
    '19:50: a pod-host node without podStorage',
    'podStorage with its unit, e.g. 2TB',
  ],
  [
    'a maxPod that exceeds podStorage',
    'helper: 2',
    'helper: 2, pods: { types: [pod-host], podStorage: 200kB, maxPod: 16MB }',
    "19:89: maxPod (16 MB) is larger than a node's podStorage (200 kB)",
    'at most podStorage',
  ],
  [
    'models that do not fit',
    'models: [lifeos/small-v1], trust',
    'models: [lifeos/large-v1], trust',
    '15:56: these models need 28GB of memory, the node has 24GB',
    'fewer models or more gpuMemory',
  ],
  [
    'models on a non-compute node',
    'front: { types: [gateway, index, bridge],',
    'front: { types: [gateway, index, bridge], models: [lifeos/small-v1],',
    '14:45: models on a node that is not of type compute',
    'compute among its types',
  ],
  [
    'an unknown type of node',
    'types: [compute]',
    'types: [computer]',
    '15:21: types has "computer"',
    TYPES,
    'did you mean "compute"?',
  ],
  [
    'an unknown trust level',
    'trust: community',
    'trust: comunity',
    '15:82: trust is "comunity"',
    'one of experimental, peer, community, verified, or a map of claims and attested',
    'did you mean "community"?',
  ],
  [
    'a service level with both a phase and a time range',
    'okAtLeast: 90%',
    'levels: [{ phase: always, from: 10s, ok: 90% }]',
    '36:29: phase "always" is combined with from or until',
    'either a phase or a time range',
  ],
  [
    'an unknown error code',
    'okAtLeast: 90%',
    'never: [INTERNALS]',
    '36:19: never has "INTERNALS"',
    'one of NO_CAPABLE_NODE, NO_ELIGIBLE_NODE, OVERLOADED, DEADLINE_EXCEEDED, CLUSTER_UNREACHABLE, TRUST_TOO_LOW, ' +
      'CONSENT_REQUIRED, UNKNOWN_MODEL, NOT_ADMITTED, NOT_READY, UNKNOWN_OUTCOME, INTERNAL, INVALID_REQUEST, CANCELLED, ' +
      [
        ...NOTES.map((note) => `noted-${note}`),
        ...ACTUAL_STATES.map((truth) => `given-up-${truth}`),
        ...DECISION_WITNESSES,
        ...MONEY_WITNESSES,
      ].join(', '),
    'did you mean "INTERNAL"?',
  ],
  [
    'a parameter’s internal name',
    'expect:',
    'parameters: { heartbeatUs: 1s }\nexpect:',
    '36:15: unknown key "heartbeatUs"',
    '',
    'did you mean "heartbeat"?',
  ],
  [
    'a parameter out of its range',
    'expect:',
    'parameters: { heartbeat: 2h }\nexpect:',
    '36:26: heartbeat is "2h"',
    'a time from 1us to 1min',
  ],
  [
    'users who send requests after the run ends',
    'people: 10',
    'people: 10\n    until: 3min',
    '28:12: users would send requests after the end of the run',
    'at most 2min',
  ],
  [
    'users who stop before they begin',
    'people: 10',
    'people: 10\n    from: 100s',
    '28:11: users would send requests from 100s until 80s',
    '"from" before "until"',
    'by default, "until" is the end of the run minus the deadline and 10s',
  ],
  [
    'a deadline above the maximum request lifetime (R5.3-3)',
    'people: 10',
    'people: 10\n    deadline: 11min\n    until: 1min',
    '28:15: gateways would refuse this deadline',
    'at most 10min, or a larger parameters.maxDeadline',
  ],
  [
    'a missing space after a colon',
    'duration: 2min',
    'duration:2min',
    '2:1: a space is missing after "duration:"',
    '"duration: 2min"',
  ],
  [
    'a missing space after a colon within braces',
    'weight: 2',
    'weight:2',
    '31:35: a space is missing after "weight:"',
    '"weight: 2"',
  ],
  [
    'a missing colon',
    'duration: 2min',
    'duration: 2min\nwarmUp 10s',
    '3:1: a colon is missing after "warmUp"',
    '"warmUp: 10s"',
  ],
  [
    'a missing colon in an indented line',
    '    people: 10',
    '    people 10',
    '27:5: a colon is missing after "people"',
    '"people: 10"',
  ],
  [
    'a title without #',
    'duration: 2min',
    'My small story\nduration: 2min',
    '2:1: this line is neither a key with a value nor a comment',
    '"# " before a title or comment',
  ],
  [
    'a no-break space',
    'duration: 2min',
    'duration:\u00a02min',
    '2:1: a no-break space, which YAML does not treat as whitespace',
    'an ordinary space',
  ],
  [
    'a no-break space before a name',
    '    people: 10',
    '    people: 10\n    \u00a0until: 60s',
    '28:5: a no-break space beside "until"',
    'an ordinary space',
  ],
  [
    'a full-width colon',
    'duration: 2min',
    'duration：2min',
    '2:1: a full-width colon',
    'an ordinary colon and a space',
  ],
  [
    'a seed that is too large',
    'duration: 2min',
    'seed: 12345678901234567890\nduration: 2min',
    '2:7: seed is 12345678901234567000',
    'a whole number from 0 to 9007199254740991',
  ],
  [
    'a time that is too long',
    'duration: 2min',
    'duration: 365000d',
    '2:11: duration is "365000d"',
    'a time from 1us to 365d, or to 100y in aggregate mode',
  ],
  [
    'a size that is too large',
    'gpuMemory: 24GB',
    'gpuMemory: 9000PB',
    '15:42: gpuMemory is "9000PB"',
    'at most 9PB',
  ],
  [
    'a decimal comma',
    'duration: 2min',
    'duration: 1,5min',
    '2:11: duration is "1,5min"',
    TIME,
    'did you mean "1.5min"?',
  ],
  [
    'a decimal comma within braces, where it ends a value',
    'latitude: 48.9',
    'latitude: 48,9',
    '4:37: the comma in 48,9 ends the number here',
    'a number without commas',
    'did you mean "48.9"?',
  ],
  [
    'a thousands separator within braces',
    'weight: 2',
    'weight: 2,000',
    '31:43: the comma in 2,000 ends the number here',
    'a number without commas',
    'did you mean "2000" or "2"?',
  ],
  [
    'a thousands separator in a list that still ascends',
    'contextTokens: [10, 100]',
    'contextTokens: [0, 1,500]',
    '12:50: the comma in 1,500 ends the number here',
    'a number without commas, or a space after each',
    'did you mean "1500" or "1.5"?',
  ],
  [
    'descending quantiles',
    'contextTokens: [10, 100]',
    'contextTokens: [1000, 10, 100]',
    '12:53: contextTokens has 10',
    'a value no smaller than the previous quantile, and no commas inside numbers',
  ],
  [
    'descending gaps',
    'gaps: [0%, 200%]',
    'gaps: [0%, 200%, 100%]',
    '12:30: gaps has "100%"',
    'a value no smaller than the previous quantile, and no commas inside numbers',
  ],
  [
    'the resolved form "*" instead of "all"',
    'exports: all',
    'exports: "*"',
    '22:14: exports is "*"',
    '"all", or a list of models',
    'did you mean "all"?',
  ],
  [
    'a region in capitals',
    'region: eu/fr',
    'region: EU/FR',
    '18:13: region is "EU/FR"',
    'a region, e.g. eu/fr',
    'did you mean "eu/fr"?',
  ],
  [
    'a missing round trip between regions',
    'roundTrips:\n  eu/fr: { americas/us-east: 90ms }\n',
    '',
    '4:3: no round trip is given between eu/fr and americas/us-east',
    'an entry under roundTrips',
  ],
];

describe('scenario validation reports', () => {
  it('no problem in the unmodified scenario', () => {
    expect(problemsOf(SMALL)).to.deep.equal([]);
  });

  for (const [title, from, to, where, expected, hint = ''] of CASES) {
    it(title, () => {
      const problems = problemsOf(smallScenarioWith(from, to));
      expect(problems.map(({ line, column, found }) => `${line}:${column}: ${found}`)[0]).to.equal(where);
      expect(problems).to.have.length(1);
      expect(problems[0].expected).to.equal(expected);
      expect(problems[0].hint).to.equal(hint);
      expect(problems[0].excerpt).to.equal(smallScenarioWith(from, to).split('\n')[problems[0].line - 1]);
    });
  }
});

describe('consent shares in a scenario', () => {
  const problemOf = (people: number, consent: string): string[] => {
    const host = 'host: { types: [pod-host], podStorage: 1GB, trust: verified }';
    const text = smallScenarioWith('  helper: {', `  ${host}\n  helper: {`).replace(
      'front: 1, helper: 2',
      'front: 1, host: 2',
    );
    const pods = `pods:\n  - { in: france, people: ${people}, rate: 1/s, until: 1min, consent: ${consent} }\n`;
    return problemsOf(`${text}${pods}`).map(({ line, found, expected }) => `${line}: ${found}: ${expected}`);
  };

  it('must total at most 100%, including advance consent', () => {
    expect(problemOf(3, '{ rejected: 40%, standing: 20%, delegated: 20%, emergency: 20% }')).to.deep.equal(
      [],
    );
    expect(problemOf(3, '{ rejected: 40%, standing: 20%, delegated: 20%, emergency: 21% }')).to.deep.equal([
      '39: the shares of first responses and advance consents add up to more than 100%: at most 100% in total',
    ]);
  });

  it('need at least three people for delegated or emergency consent', () => {
    expect(problemOf(2, '{ standing: 20% }')).to.deep.equal([]);
    for (const consent of ['{ delegated: 20% }', '{ emergency: 1% }'])
      expect(problemOf(2, consent)).to.deep.equal([
        '39: 2 people are too few for an owner, a requester and a delegate: ' +
          'at least 3 if "delegated" or "emergency" is used',
      ]);
  });
});

describe('the scenario loader', () => {
  const plain = load(SMALL);

  it('accepts CRLF and CR line endings', () => {
    for (const end of ['\r\n', '\r']) expect(load(SMALL.replaceAll('\n', end))).to.deep.equal(plain);
  });

  it('accepts JSON and resolved scenarios under any file name', () => {
    const json = JSON.stringify(parse(SMALL), null, '\t');
    for (const name of ['small.yaml', 'small.json', 'SMALL.JSON', 'small']) {
      expect(load(json, name), name).to.deep.equal(plain);
      expect(load(JSON.stringify(wrapResolved(plain)), name), name).to.deep.equal(plain);
    }
  });

  it('fills in parameters that an older resolved scenario lacks', () => {
    const parameters: Partial<typeof plain.parameters> = { ...plain.parameters };
    delete (parameters as { maxNewcomers?: number }).maxNewcomers;
    const before = wrapResolved({ ...plain, parameters: parameters as typeof plain.parameters });
    expect(load(JSON.stringify(before), 'small.json')).to.deep.equal(plain);
  });

  it('reports a truncated resolved scenario', () => {
    expect(problemLinesOf(JSON.stringify(wrapResolved(plain)).slice(0, 500))).to.deep.equal([
      'small.yaml:0:0: this resolved scenario is truncated or corrupt',
    ]);
  });
});

describe('files that are not scenarios', () => {
  it('are rejected quickly, even with thousands of keys or aliases', function () {
    this.timeout(4_000);
    const keys = Array.from({ length: 20_000 }, (_, i) => `greeting-${i}: hello`).join('\n');
    expect(problemLinesOf(keys)).to.deep.equal([
      'small.yaml:0:0: this file has none of the sections of a scenario',
    ]);
    const aliases = `x-a: &a 1\nx-b: [${'*a, '.repeat(20_000)}]\n`;
    expect(problemLinesOf(aliases + SMALL)).to.deep.equal(['small.yaml:2:4007: *a is used too often']);
  });

  it('get an error that describes their content', () => {
    expect(problemLinesOf('')).to.deep.equal(['small.yaml:0:0: this file is empty']);
    expect(problemLinesOf('# only a comment\n')).to.deep.equal(['small.yaml:0:0: this file is empty']);
    expect(problemLinesOf('---\n')).to.deep.equal(['small.yaml:0:0: this file is empty']);
    expect(problemLinesOf('- a\n- b\n')).to.deep.equal(['small.yaml:1:1: this file is a list']);
    expect(problemLinesOf('hello\n')).to.deep.equal(['small.yaml:1:1: this file contains only a string']);
    expect(problemLinesOf('models: {}\n')).to.deep.equal(['small.yaml:0:0: this is an include file']);
  });

  it('get only their first syntax error reported', () => {
    expect(problemLinesOf(smallScenarioWith('  france:', '\tfrance:'))).to.deep.equal([
      'small.yaml:17:1: a tab',
    ]);
    expect(problemLinesOf(smallScenarioWith('[france, us-east]', '[france, us-east'))).to.have.length(1);
    expect(problemLinesOf(`${SMALL}---\nscenario: b\n`)).to.deep.equal([
      'small.yaml:37:1: a second document begins here',
    ]);
    expect(problemLinesOf(smallScenarioWith('for: 20s', 'for: *long'))).to.deep.equal([
      'small.yaml:34:10: the anchor of *long is missing',
    ]);
  });

  it('cannot expand aliases without bound', () => {
    const levels = 'bcdefgh'.split('').map((name, i) => {
      const before = 'abcdefg'[i];
      return `x-${name}: &${name} [${Array.from({ length: 10 }, () => `*${before}`).join(', ')}]\n`;
    });
    expect(problemLinesOf(`${SMALL}x-a: &a [1]\n${levels.join('')}`)).to.deep.equal([
      'small.yaml:1:1: these aliases expand to too much data',
    ]);
    expect(problemLinesOf(smallScenarioWith('people: 10', 'people: &a [*a]'))).to.deep.equal([
      'small.yaml:27:16: people is a list of 1',
    ]);
  });
});

describe('scenario problems', () => {
  it('are reported together in line order', () => {
    const text = SMALL.replace('region: eu/fr', 'region: eu/rf')
      .replace('people: 10', 'people: many')
      .replace('okAtLeast', 'okAtLest')
      .replace('at: 1min', 'at: 60')
      .replace('models: [lifeos/small-v1], trust', 'models: [lifeos/small-v2], trust');
    expect(problemLinesOf(text)).to.deep.equal([
      'small.yaml:15:57: there is no model "lifeos/small-v2"',
      'small.yaml:18:13: there is no region "eu/rf"',
      'small.yaml:27:13: people is "many"',
      'small.yaml:33:9: at is 60',
      'small.yaml:36:11: unknown key "okAtLest"',
    ]);
  });

  it('are listed up to 20, followed by a count of the rest', () => {
    const asks = Array.from({ length: 30 }, (_, i) => `      - { model: lifeos/no-${i} }\n`).join('');
    const problems = problemsOf(smallScenarioWith('      - { model: lifeos/small-v1, weight: 2 }\n', asks));
    expect(problems).to.have.length(30);
    const text = formatProblems(problems);
    expect(text.match(/there is no model/g)).to.have.length(20);
    expect(text).to.match(/\n\nand 10 more$/);
  });

  it('show the source line, a caret and a suggestion', () => {
    expect(formatProblems(problemsOf(smallScenarioWith('region: eu/fr', 'region: eu/rf')))).to.equal(
      [
        'small.yaml:18:13: there is no region "eu/rf"; expected one of eu/fr, americas/us-east',
        '  18 |     region: eu/rf',
        '     |             ^^^^^',
        '  did you mean "eu/fr"?',
      ].join('\n'),
    );
  });

  it('show an excerpt of a long line, without control characters', () => {
    const long = `people: [${'1, '.repeat(200)}"\\x1b"]`;
    const lines = formatProblems(problemsOf(smallScenarioWith('people: 10', long))).split('\n');
    for (const line of lines.slice(1)) expect(line.length).to.be.below(100);
    const bell = formatProblems(problemsOf(smallScenarioWith('people: 10', 'people: "\\e[31m"')));
    expect(bell).not.to.match(/\x1b/);
  });

  itWithCases('never crash the loader under random edits', 300, (cases) => {
    const lines = SMALL.split('\n');
    const edit = fc.record({
      line: fc.nat(lines.length - 2),
      column: fc.nat(40),
      put: fc.oneof(
        fc.constantFrom(':', '- ', '[', '}', '*a', '&a ', '"', 'null', '\n', '__proto__: 1', '!!js x'),
        fc.string(),
      ),
      cut: fc.nat(12),
    });
    fc.assert(
      fc.property(fc.array(edit, { minLength: 1, maxLength: 3 }), (edits) => {
        const broken = [...lines];
        for (const { line, column, put, cut } of edits) {
          const old = broken[line];
          broken[line] = old.slice(0, column) + put + old.slice(column + cut);
        }
        for (const problem of problemsOf(broken.join('\n'))) {
          expect(problem.found).not.to.equal('');
          if (problem.line > 0) expect(problem.column).to.be.at.least(1);
        }
      }),
      { seed: testSeed(53), numRuns: cases },
    );
  });
});

describe('loading from disk', () => {
  let folder: string;

  before(() => {
    folder = mkdtempSync(join(tmpdir(), 'watershed-scenario-'));
  });
  after(() => rmSync(folder, { recursive: true, force: true }));

  function write(name: string, content: string | Uint8Array): string {
    const path = join(folder, name);
    writeFileSync(path, content);
    return path;
  }

  function problemOf(path: string): string {
    try {
      loadScenario(path);
    } catch (error) {
      if (!(error instanceof ScenarioError)) throw error;
      expect(error.problems).to.have.length(1);
      expect(error.message).to.contain(path);
      return error.problems[0].found;
    }
    throw new Error('expected the file to be rejected');
  }

  it('rejects a missing file, a directory and a pipe', function () {
    expect(problemOf(join(folder, 'absent.yaml'))).to.equal('there is no such file');
    expect(problemOf(folder)).to.equal('this is a directory');
    if (process.platform === 'win32') return;
    const pipe = join(folder, 'pipe');
    execFileSync('mkfifo', [pipe]);
    expect(problemOf(pipe)).to.equal('this is not a file');
  });

  it('rejects a file that is empty, binary, not UTF-8 or over 1 MiB', () => {
    expect(problemOf(write('empty.yaml', ''))).to.equal('this file is empty');
    expect(problemOf(write('nul.yaml', 'a: \0'))).to.equal(
      'this is a binary file, or text in an unsupported encoding',
    );
    expect(problemOf(write('latin1.yaml', new Uint8Array([0x61, 0x3a, 0x20, 0xe9, 0x0a])))).to.equal(
      'this is not UTF-8: see line 1',
    );
    const size = 1_048_577;
    expect(problemOf(write('huge.yaml', '#'.repeat(size)))).to.equal('this file has 1048577 bytes');
  });

  it('suggests an existing file for a missing include', () => {
    write('regions.yaml', 'regions: {}\n');
    const path = write(
      'scenario.yaml',
      smallScenarioWith('duration: 2min\n', 'duration: 2min\ninclude: [region.yaml]\n'),
    );
    const [problem, ...others] = problemsOf(readFileSync(path, 'utf8'), path);
    expect(others).to.deep.equal([]);
    expect(problem).to.include({ file: path, line: 3, column: 11, hint: 'did you mean "regions.yaml"?' });
    expect(problem.found).to.equal('region.yaml: there is no such file');
  });

  it('uses a shipped include unless a file of that name is next to the scenario', () => {
    const text = smallScenarioWith('duration: 2min\n', 'duration: 2min\ninclude: [models.yaml]\n');
    const modelsIn = (path: string): string[] => load(text, path).models.map(({ name }) => name);
    const path = join(folder, 'apart.yaml');
    expect(modelsIn(path)).to.include('lifeos/sense-maker-v1');
    write('models.yaml', 'models: {}\n');
    expect(modelsIn(path)).not.to.include('lifeos/sense-maker-v1');
    rmSync(join(folder, 'models.yaml'));
  });

  it('rejects a scenario with too many requests', () => {
    const [problem] = problemsOf(
      smallScenarioWith('rate: 30/min', 'rate: 100000/s').replace('duration: 2min', 'duration: 1h'),
    );
    expect(problem.found).to.equal('these users would send about 355 million requests');
    expect(problem.expected).to.equal('at most 20 million requests in one run');
  });

  it('accepts an include with an absolute path', () => {
    const path = join(folder, 'more.yaml');
    writeFileSync(path, 'regions: {}\n');
    const text = smallScenarioWith(
      'duration: 2min\n',
      `duration: 2min\ninclude: [${JSON.stringify(path)}]\n`,
    );
    expect(problemLinesOf(text, join(folder, 'elsewhere', 'small.yaml'))).to.deep.equal([]);
  });

  it('attributes a problem in an include to that file', () => {
    const library = write('more.yaml', 'models:\n  lifeos/more-v1: { memory: 8, reads: 1, writes: 1 }\n');
    const path = join(folder, 'scenario.yaml');
    const text = smallScenarioWith('duration: 2min\n', 'duration: 2min\ninclude: [more.yaml]\n');
    expect(problemLinesOf(text, path)).to.deep.equal([`${library}:2:29: memory is 8`]);
    write('more.yaml', 'models: [\n');
    expect(problemLinesOf(text, path)).to.have.length(1);
    write('more.yaml', 'clusters: {}\n');
    expect(problemLinesOf(text, path)).to.deep.equal([`${library}:1:1: unknown key "clusters"`]);
  });

  it('reports both locations of a name that is defined in two files', () => {
    const library = write(
      'more.yaml',
      '\nmodels:\n  lifeos/small-v1: { memory: 8GB, reads: 1, writes: 1 }\n',
    );
    const path = join(folder, 'scenario.yaml');
    const [problem] = problemsOf(
      smallScenarioWith('duration: 2min\n', 'duration: 2min\ninclude: [more.yaml]\n'),
      path,
    );
    expect(problem.found).to.equal('lifeos/small-v1 is defined twice in models');
    expect(problem.line).to.equal(10);
    expect(problem.expected).to.equal(`each name once: see ${library}:3`);
  });

  it('allows adding a round trip to included ones, but not redefining one', () => {
    const text = (roundTrips: string): string => `
      scenario: far
      duration: 1min
      include: [regions.yaml, europe.yaml, machines.yaml, models.yaml]
      roundTrips: { eu: { ${roundTrips} } }
      clusters:
        europe: { region: eu, nodes: { index: 1 } }
        japan: { region: asia-pac/japan, nodes: { index: 1 } }`;
    const found = (roundTrips: string): string[] =>
      problemLinesOf(text(roundTrips), join(folder, 'elsewhere', 'far.yaml')).map((line) =>
        line.replace(/^.*: /, ''),
      );
    expect(found('')).to.deep.equal(['no round trip is given between asia-pac/japan and eu']);
    expect(found('asia-pac/japan: 240ms')).to.deep.equal([]);
    expect(found('asia-pac/japan: 240ms, eu/fr: 9ms')).to.deep.equal([
      'the round trip from eu to eu/fr is given a second time',
    ]);
  });

  it('rejects more than 32 includes', () => {
    const files = Array.from({ length: 33 }, (_, i) => `f${i}.yaml`);
    for (const file of files) write(file, 'models: {}\n');
    const text = smallScenarioWith('duration: 2min\n', `duration: 2min\ninclude: [${files.join(', ')}]\n`);
    const [problem, ...others] = problemsOf(text, join(folder, 'scenario.yaml'));
    expect(others).to.deep.equal([]);
    expect(problem).to.include({ line: 3, column: 10, expected: 'a list of at most 32 files' });
  });

  it('rejects including a directory, a path twice or the scenario itself', () => {
    mkdirSync(join(folder, 'sub'), { recursive: true });
    const path = write(
      'scenario.yaml',
      smallScenarioWith('duration: 2min\n', 'duration: 2min\ninclude: [sub, sub, ./scenario.yaml]\n'),
    );
    const found = problemLinesOf(readFileSync(path, 'utf8'), path).map((line) => line.slice(path.length));
    expect(found).to.deep.equal([
      ':3:11: sub: this is a directory',
      ':3:16: sub is included a second time',
      ':3:21: this file includes itself',
    ]);
  });
});
