import { expect } from 'chai';
import {
  ExtensionError,
  loadExtensions,
  loadScenarioText,
  simulate,
  Simulation,
} from '../../../sim/index.ts';
import { wrapResolved } from '../../../sim/scenario/resolved-file.ts';
import { hashScenario } from '../../../sim/scenario/hash.ts';
import { TOWN, useFolders } from './support.ts';

const BODY = '{ metrics: { seven: { measure: () => 7 } } }';
const IMPORTING = `import { n } from './lib/n.ts';\nexport default { metrics: { n: { measure: () => n } } };\n`;
const IDLE = `scenario: idle
duration: 1s
include: [regions.yaml]
clusters: { town: { region: eu/fr, nodes: { door: { types: [gateway, index] } } } }
`;

describe('loading an extension', () => {
  const { write, define } = useFolders();
  const hashOf = async (files: Record<string, string>) => (await loadExtensions(write(files)))[0].hash;
  const failureOf = async (loading: Promise<unknown>) => {
    const error = await loading.then(
      () => null,
      (thrown) => thrown,
    );
    expect(error).to.be.instanceOf(ExtensionError);
    return error.message;
  };

  const module = `import { defineExtension } from 'watershed';\nexport default defineExtension(${BODY});`;
  const commonJs = '{ "type": "commonjs" }';
  for (const [what, files] of Object.entries<Record<string, string>>({
    'TypeScript without a package.json': { 'a.ts': `enum Size { Small }\n${module}` },
    'TypeScript in a CommonJS package': { 'a.ts': `${module}\n`, 'package.json': commonJs },
    'a module in a CommonJS package': { 'a.js': `${module}\n\n`, 'package.json': commonJs },
    'top-level await': { 'a.mjs': `await 0;\n${module}` },
    'a byte order mark and a name with spaces': { 'my rules #1.ts': `\ufeff${module} ` },
    CommonJS: {
      'a.js': `require('node:fs');\nmodule.exports = require('watershed').defineExtension(${BODY});`,
    },
    'modules that read the files beside them': {
      'a.ts': `import { four } from './lib/four.ts'; import three from 'three';
        export default { metrics: { seven: { measure: () => four + three } } };`,
      'n.txt': '100',
      'lib/four.ts': `import fs, { readFileSync } from 'node:fs'; const { dirname } = import.meta;
        const places = [new URL('n.txt', import.meta.url), dirname + '/n.txt', new URL(import.meta.resolve('./n.txt'))];
        export const four: number = places.reduce((sum, one) => sum + Number(readFileSync(one)), +fs.existsSync(import.meta.filename));`,
      'lib/n.txt': '1',
      'node_modules/three/index.js': `module.exports = Number(require('fs').readFileSync(__dirname + '/n.txt'));`,
      'node_modules/three/n.txt': '3',
    },
    'a computed import': { 'a.mjs': `await import(['node', 'os'].join(':'));\n${module}` },
    'an npm package, JSON and CSV': {
      'a.ts': `import two from 'two'; import four from './four.json'; import one from './one.csv';
        export default { metrics: { seven: { measure: () => two + four + Number(one) } } };`,
      'node_modules/two/index.js': 'module.exports = 2;',
      'four.json': '4',
      'one.csv': '1',
    },
  }))
    it(`accepts ${what}`, async () => {
      const extensions = await loadExtensions(write(files));
      const { metrics } = simulate(loadScenarioText(IDLE, 'idle.yaml', { extensions })).summary();
      expect(metrics).to.deep.equal([{ name: 'seven', unit: '', meaning: '', value: 7 }]);
    });

  it('gives interleaved runs their own module state, which the definitions of one run share', async () => {
    const extensions = await loadExtensions(
      write({
        'a.ts': `import { ticks } from './lib.ts'; export default {
        invariants: { tick: { onSecond: () => void ticks.push(1) } }, metrics: { ticks: { measure: () => ticks.length } } };`,
        'lib.ts': 'export const ticks = [];',
      }),
    );
    const first = new Simulation(loadScenarioText(IDLE.replace('1s', '3s'), 'idle.yaml', { extensions }));
    const runs = [first, new Simulation(first.world.scenario)];
    for (let second = 0; second < 3; second++) for (const run of runs) run.advance();
    expect(runs.map((run) => run.summary().metrics![0].value)).to.deep.equal([3, 3]);
  });

  it('hashes imported files, but not folders or line endings', async () => {
    const hash = await hashOf({ 'a.ts': IMPORTING, 'lib/n.ts': 'export const n = 1;\n' });
    const windows = {
      'deep/b.ts': IMPORTING.replaceAll('\n', '\r\n'),
      'deep/lib/n.ts': 'export const n = 1;\r\n',
    };
    expect(await hashOf(windows)).to.equal(hash);
    expect(await hashOf({ 'a.ts': IMPORTING, 'lib/n.ts': 'export const n = 2;\n' })).not.to.equal(hash);
  });

  it('makes the content part of the scenario hash, whatever the order of the files', async () => {
    const [a, b, edited] = [
      'a: { measure: () => 1 }',
      'b: { measure: () => 1 }',
      'a: { measure: () => 2 }',
    ].map((metric) => write({ [`${metric[0]}.ts`]: `export default { metrics: { ${metric} } };` }));
    const keyOf = async (...paths: string[]) =>
      hashScenario(loadScenarioText(IDLE, 'idle.yaml', { extensions: await loadExtensions(paths) }));
    expect(await keyOf(b, a, b)).to.equal(await keyOf(a, b));
    expect(await keyOf(edited, b)).not.to.equal(await keyOf(a, b));
    expect(loadScenarioText(IDLE, 'idle.yaml')).not.to.have.any.keys('extensions', 'metrics', 'invariants');
  });

  for (const [text, reason] of [
    ['export default {\n  metrics: { a: ) }\n}', /a\.ts:2:17: Unexpected "\)"/],
    ["import './gone.ts';", /Could not resolve "\.\/gone\.ts"; check the path/],
    [
      "import { nope } from 'watershed'; export default nope;",
      /a\.ts:1:10: No matching export in "library:watershed" for import "nope"/,
    ],
    ['\n\nthrow new Error("boom");', /^a\.ts:3: the extension failed while loading: Error: boom$/],
    ['type A = 1;\n\n\nthrow new Error(import.meta.url);', /^a\.ts:4: .*file:.*a\.ts$/],
    ['import.meta.url;\n)', /a\.ts:2:1: Unexpected/],
    ['await 0;\nthrow new Error("late");', /^a\.ts:2: .*late$/],
    [`export const mine = ${BODY};`, /there is no default export; write "export default/],
    ['export default () => 1;', /the default export is a function/],
    ['export default { metric: {} };', /unknown key "metric"; did you mean "metrics"\?/],
    [
      'export default { metrics: { a: { measure: () => 1 }, a: { measure: () => 2 } } };',
      /Duplicate key "a"/,
    ],
    ['export default { metrics: { myMetric: { measure: () => 1 } } };', /lower-case letters/],
    ['export default { metrics: { a: () => 1 } };', /expected an object such as \{ measure\(view\)/],
    ['export default { metrics: { a: {} } };', /the function "measure" is missing/],
    ['export default { metrics: { a: { async measure() {} } } };', /measure is async/],
    ['export default { metrics: { a: { measure() {}, parameters: { x: NaN } } } };', /default of x is NaN/],
    ['export default { invariants: { a: {} } };', /add onRequest or onSecond/],
    ['export default { invariants: { a: { onrequest() {} } } };', /did you mean "onRequest"/],
    ['export default { voterBehaviours: { honest: { vote() {} } } };', /name of a built-in/],
    ['export default { invariants: { "one-decision": { onSecond() {} } } };', /name of a built-in/],
    ['export default { metrics: { answered: { measure() {} } } };', /name of a built-in/],
  ] as const)
    it(`refuses ${text.trim().replaceAll('\n', ' ')}`, async () => {
      expect(await failureOf(loadExtensions(write({ 'a.ts': text })))).to.match(reason);
    });

  it('refuses a missing file, another type of file, and a name in two files', async () => {
    expect(await failureOf(loadExtensions('nowhere.ts'))).to.contain('nowhere.ts: there is no such file');
    expect(await failureOf(loadExtensions(write({ 'a.yaml': '' })))).to.contain('this is not an extension');
    const both = ['a.ts', 'b.ts'].map((name) => write({ [name]: `export default ${BODY}; // ${name}` }));
    expect(await failureOf(loadExtensions(both))).to.contain('a.ts and b.ts both define the metric "seven"');
  });

  it('checks the names and parameters in a scenario', async () => {
    const extensions = await define('routingPolicies: { near: { parameters: { bias: 1 }, choose() {} } }');
    const load = (use: string, options = { extensions }) =>
      loadScenarioText(TOWN.replace('    nodes:', `    routing: ${use}\n    nodes:`), 't.yaml', options);
    expect(load('near').clusters[0].routing).to.deep.equal({ name: 'near', parameters: { bias: 1 } });
    expect(load('{ name: near, bias: 20% }').clusters[0].routing!.parameters).to.deep.equal({ bias: 0.2 });
    expect(() => load('naer')).to.throw(/did you mean "near"\?.*--extension/);
    expect(() => load('{ name: near, bais: 2 }')).to.throw('did you mean "bias"?');
    expect(() => load('{ name: near, bias: high }')).to.throw('expected a number or a percentage');
    // An extension that this process has loaded is invisible to scenarios that were not given it.
    expect(() => load('near', { extensions: [] })).to.throw('there is no routing policy "near"');
  });

  it('runs a resolved scenario only with the version that it records', async () => {
    const extensions = await define(`metrics: { old: { measure: () => 1 } }`);
    const plain = loadScenarioText(IDLE, 'idle.yaml');
    const needing = (name: string) => ({ ...plain, extensions: [{ name, hash: 'f'.repeat(64) }] });
    expect(() => simulate(needing('other.ts'))).to.throw(
      ExtensionError,
      'other.ts (hash ffffffffffff), but it is not loaded',
    );
    expect(() => simulate(needing('mine.ts'))).to.throw('the loaded one has hash');
    expect(() => loadScenarioText(JSON.stringify(wrapResolved(plain)), 'r.json', { extensions })).to.throw(
      'mine.ts cannot be added to a resolved scenario',
    );
  });
});
