// Who may import whom, and what may not be named where, is law here; test/tidy proves that it is enforced.
// General mistakes in all folders, and those that only types show, are found by oxlint (.oxlintrc.json).
import tseslint from 'typescript-eslint';

/** What is not deterministic, or differs between engines, cannot be named in a step or in the world's loop. */
const UNDETERMINED_GLOBALS = [
  'Date',
  'Promise',
  'Intl',
  'process',
  'performance',
  'console',
  'fetch',
  'crypto',
  'setTimeout',
  'setInterval',
  'setImmediate',
  'queueMicrotask',
  'structuredClone',
  'WeakRef',
  'globalThis',
  'eval',
  'Function',
  'FinalizationRegistry',
].map((name) => ({ name, message: 'not deterministic: ask the driver for it' }));

const INEXACT_MATH = [
  'random',
  'sin',
  'cos',
  'tan',
  'asin',
  'acos',
  'atan',
  'atan2',
  'sinh',
  'cosh',
  'tanh',
  'asinh',
  'acosh',
  'atanh',
  'exp',
  'expm1',
  'log',
  'log2',
  'log10',
  'log1p',
  'pow',
  'sqrt',
  'cbrt',
  'hypot',
].map((property) => ({
  object: 'Math',
  property,
  message: 'random, or its last bit differs between engines',
}));

const UNDETERMINED_SYNTAX = [
  {
    selector: 'ForInStatement',
    message: 'the order of keys is not ours: use a list or Object.keys of a literal',
  },
  { selector: 'ImportExpression', message: 'a step ends before anything else happens: no async' },
  { selector: 'AwaitExpression', message: 'a step ends before anything else happens: no async' },
  { selector: ':function[async=true]', message: 'a step ends before anything else happens: no async' },
  {
    selector: 'CallExpression[callee.property.name=/^(sort|toSorted)$/][arguments.length=0]',
    message: 'sort with a comparator: the default order is that of texts',
  },
  {
    selector:
      'CallExpression[callee.property.name=/^(localeCompare|toLocaleString|toLocaleUpperCase|toLocaleLowerCase)$/]',
    message: 'the locale is not ours',
  },
  { selector: "BinaryExpression[operator='**']:not([left.type='Literal'])", message: 'Math.pow in disguise' },
];

const determined = {
  'no-restricted-globals': ['error', ...UNDETERMINED_GLOBALS],
  'no-restricted-properties': ['error', ...INEXACT_MATH],
  'no-restricted-syntax': ['error', ...UNDETERMINED_SYNTAX],
};

/** Forbids imports that match a pattern, with the reason. */
function noImports(...patterns) {
  return { 'no-restricted-imports': ['error', { patterns }] };
}

const notFrom = (folders, message) => ({ regex: `^(\\.\\./)+(${folders})/`, message });
const noPackages = { regex: '^[^.]', message: 'only files of this folder and what DESIGN allows' };

/** Rooms of the core: each imports those before it, types included. Features that are not listed come after them, and `node` is the last. */
const CORE_ROOMS = [
  ...['kernel', 'schema', 'base', 'trust', 'consent', 'membership', 'peering', 'pods', 'models'],
  ...['inference', 'requests', 'agents', 'directory', 'joining', 'feature', 'settings', 'governance'],
  'documents',
];

/** Restricts a layer of the core to importing `rooms`. Each subfolder adds one `../`, so each depth has a rule. */
function afterCoreRooms(room, rooms, ignores = []) {
  return [0, 1, 2].map((depth) => {
    const regex = `^(\\.\\./){${depth + 1}}(?!(${rooms.join('|')})/)`;
    const patterns = [{ regex, message: 'a layer of the core may import only earlier layers' }];
    return {
      files: [`core/${room}/${'*/'.repeat(depth)}*.ts`],
      ignores,
      rules: { '@typescript-eslint/no-restricted-imports': ['error', { patterns }] },
    };
  });
}

/** Rooms of the other folders, in the same order. */
const NODE_ROOMS = ['base', 'models', 'inference', 'upstream', 'devices', 'net', 'node', 'http'];
const LIVE_ROOMS = [...NODE_ROOMS, 'client', 'portability', 'ops', 'pilot'];
const VIZ_ROOMS = ['words', 'data', 'why', 'page'];
const SIM_ROOMS = [
  ...['engine', 'base', 'extensions', 'devices', 'faults', 'people', 'scenario', 'world'],
  ...['checks', 'record', 'aggregate', 'explore', 'conform', 'tables', 'study', 'queue'],
];

function roomsOf(folder, rooms, allowTypeImports = false) {
  return rooms.slice(0, -1).map((room, i) => {
    const regex = `^\\.\\./(\\.\\./)?(${rooms.slice(i + 1).join('|')})/`;
    const patterns = [{ regex, message: 'a room imports those before it', allowTypeImports }];
    return {
      files: [`${folder}/${room}/**/*.ts`],
      rules: { '@typescript-eslint/no-restricted-imports': ['error', { patterns }] },
    };
  });
}

/** Where the simulator reads files, starts threads and asks other machines: what happens in a world does not depend on it. */
const AT_THE_EDGE = [
  'sim/record/files.ts',
  ...['conform', 'explore', 'queue', 'scenario', 'study'].map((room) => `sim/${room}/**/*.ts`),
];

export default tseslint.config(
  { ignores: ['dist/', '.cache/', 'runs/', 'coverage/', 'node_modules/', 'test/tidy/bad/'] },
  tseslint.configs.base,
  {
    files: ['**/*.ts'],
    // No rule here asks what the standard library declares, and the parser would declare it anew for each file.
    languageOptions: { parserOptions: { lib: [] } },
    // Comments that turn off a rule of oxlint are not for ESLint to judge.
    linterOptions: { reportUnusedDisableDirectives: 'off' },
    rules: {
      eqeqeq: 'error',
      'max-lines': ['error', { max: 450, skipBlankLines: true, skipComments: true }],
    },
  },
  {
    files: ['core/**/*.ts'],
    rules: {
      ...determined,
      ...noImports(noPackages, notFrom('sim|live|viz|cli|test|bench', 'core imports core only')),
    },
  },
  ...CORE_ROOMS.flatMap((room, i) => afterCoreRooms(room, CORE_ROOMS.slice(0, i))),
  ...afterCoreRooms(
    '*',
    CORE_ROOMS,
    [...CORE_ROOMS, 'node'].map((room) => `core/${room}/**/*.ts`),
  ),
  {
    files: ['sim/**/*.ts'],
    ignores: AT_THE_EDGE,
    rules: {
      ...determined,
      ...noImports(
        {
          regex: '^(?!\\.|seedrandom$|graphology)',
          message: 'the world imports core, seedrandom and graphology',
        },
        notFrom('live|viz|cli|test|bench', 'the world imports core'),
      ),
    },
  },
  // One exception, which this rule does not see: `runStudy` loads viz/study/report-file.ts on demand.
  { files: AT_THE_EDGE, rules: noImports(notFrom('live|viz|cli|test|bench', 'the world imports core')) },
  ...roomsOf('sim', SIM_ROOMS, true),
  ...roomsOf('live', LIVE_ROOMS),
  ...roomsOf('viz', VIZ_ROOMS),
  {
    // A judge that called the code it judges would make the same mistakes.
    files: ['sim/invariants/**/*.ts'],
    rules: {
      '@typescript-eslint/no-restricted-imports': [
        'error',
        {
          patterns: [
            {
              regex: 'core/(?!(?:schema/kinds|node/protocol)\\.ts$)',
              allowTypeImports: true,
              message: 'invariants import the types of the core and its table of kinds',
            },
            {
              regex: `^(\\.\\./)+(?!base/(?:tally|clocks|contents)\\.ts$)(${SIM_ROOMS.join('|')}|malice|index\\.ts)(/|$)`,
              allowTypeImports: true,
              message: 'invariants judge by what the world knows, and call nothing of it',
            },
          ],
        },
      ],
    },
  },
  {
    files: ['live/**/*.ts'],
    rules: noImports(
      notFrom('cli|test|bench', 'whoever starts nodes imports core, sim and the window’s contracts'),
    ),
  },
  {
    files: NODE_ROOMS.map((room) => `live/${room}/**/*.ts`),
    rules: noImports(notFrom('sim|viz|cli|test|bench', 'a live node runs without the simulator')),
  },
  {
    files: ['live/client/**/*.ts'],
    rules: noImports(notFrom('viz|cli|test|bench', 'a client speaks with nodes'), {
      regex: '^(\\.\\./)+sim/(?!scenario/|conform/(wire|report|cluster-discovery|model-sync)\\.ts$)',
      message: 'from sim, clients may import only the scenario parser and the conformance interfaces',
    }),
  },
  {
    files: ['live/portability/**/*.ts'],
    rules: noImports(
      notFrom('viz|cli|test|bench', 'archives of pods import core, and of a node who signs'),
      {
        regex: '^(\\.\\./)+sim/(?!scenario/text-encoding\\.ts$)',
        message: 'of the simulator, archives import how files are decoded',
      },
      {
        regex:
          '^\\.\\./(?!\\.\\./|base/(identity|json-shape|exchange)\\.ts$|client/(pod-owner|gateway-calls)\\.ts$)',
        message:
          'an archive is signed and said as JSON as a node does it, and an owner’s client carries it over HTTP: no more of a node',
      },
    ),
  },
  {
    files: ['viz/**/*.ts'],
    rules: noImports(
      notFrom(
        'core|live(?!/base/host-check)|cli|test|bench',
        'the window reads frames, never the core’s insides',
      ),
    ),
  },
  { files: ['**/*.test.ts'], rules: { 'max-lines': 'off' } },
  {
    files: ['**/*.js', '**/*.mjs'],
    languageOptions: { globals: { process: 'readonly', console: 'readonly', URL: 'readonly' } },
  },
);
