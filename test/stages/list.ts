/** The stages of the test suite. CONTRIBUTING.md describes them, and `.ci/run` schedules them. */

export interface Stage {
  readonly name: string;
  /** Glob patterns, relative to `test/`. */
  readonly patterns: readonly string[];
  /** The tests do not depend on real time. They run in two processes, without Mocha's timeouts. */
  readonly isUntimed?: true;
  /** The tests download packages or models. */
  readonly usesNetwork?: true;
  /** The tests measure real time, so nothing may run beside them. */
  readonly needsIdleMachine?: true;
  /** CI does not run the stage. */
  readonly isManual?: true;
  /** Repeats files of other stages on this major version of Node. */
  readonly node?: number;
}

/** A file belongs to the first stage that matches it, so exceptions come before whole folders. */
export const STAGES: readonly Stage[] = [
  {
    name: 'interop',
    isManual: true,
    usesNetwork: true,
    patterns: ['interop/*.test.ts'],
  },
  { name: 'hosts', patterns: ['{cli,live}/**/*.hosts.test.ts'] },
  {
    name: 'fuzz',
    isUntimed: true,
    patterns: ['fuzz/{regressions,guarantees,marks}.test.ts', 'cli/testing/fuzz-{report,generated}.test.ts'],
  },
  {
    name: 'digests',
    isUntimed: true,
    patterns: [
      'scenarios/shipped-scenarios.test.ts',
      'determinism/digests.test.ts',
      'docs/quickstart.test.ts',
    ],
  },
  {
    name: 'browser',
    patterns: [
      'determinism/engines.test.ts',
      'viz/{export,server,page/*,pair/two-runs}.test.ts',
      'real/{ask-box,member-*,sequence}.real.ts',
    ],
  },
  {
    name: 'simulations',
    isUntimed: true,
    patterns: [
      'cli/{aggregate/*,bundle,experiments/study-report,terminal/extensions,testing/shrink-*}.test.ts',
      'cli/simulation/{checks,fast,own-data,profile,report}.test.ts',
      'conformance/{compliance,timeouts}.test.ts',
      'core/{economy/*/properties,node/reachable-state-properties,requests/outcome-properties}.test.ts',
      'core/{economy/settlement/settlement,governance/councils/council,models/relay}.test.ts',
      'determinism/{checkpoint,compare,part-threads,partition,wording}.test.ts',
      'docs/{api-reference,api-surface,residency-study,serving-examples,studies,study-figures,tutorial}.test.ts',
      '{fuzz,scenarios}/*.test.ts',
      'sim/{aggregate,checks,conform,extensions,faults,fuzz,generators,invariants}/**/*.test.ts',
      'sim/{devices/queueing,record/council-figures}.test.ts',
      'sim/{adversaries,people,protocols,run,study}/**/*.test.ts',
      'sim/{scenario/data/*,scenario/fit-profile,world/fast-mode,world/irrelevant-changes}.test.ts',
      'viz/{brief-traces,explorer/*,figures/*,pair/*,why/*}.test.ts',
    ],
  },
  {
    name: 'quick',
    isUntimed: true,
    patterns: [
      '{bench,core,determinism,formats,fuzz-coverage,golden,migrations,mutation,spec,stages,support,tidy,viz}/**/*.test.ts',
      'cli/{help,connection/*,governance/*,simulation/scenario-commands,terminal/*}.test.ts',
      'compat/*.test.ts',
      'docs/{links,parameters,readme,run-files}.test.ts',
      'live/client/{*-text,gateway-clock,member-*,pod-log,times}.test.ts',
      'live/pilot/one-request.test.ts',
      'sim/{base,devices,engine,record,scenario,tables,world}/**/*.test.ts',
    ],
  },
  { name: 'timing', needsIdleMachine: true, patterns: ['real/differential.real.ts'] },
  {
    name: 'compat',
    patterns: ['real/{added-messages,documented-*,live-folder,stored-*,upgrade*}.real.ts'],
  },
  { name: 'real', usesNetwork: true, patterns: ['real/*.real.ts', 'cli/package.test.ts'] },
  { name: 'live', patterns: ['{cli,conformance,docs,live,sim/queue}/**/*.test.ts'] },
  {
    name: 'node20',
    node: 20,
    // Node 20 lacks Float16Array, which changes onnxruntime's tensors, and has an older fetch.
    patterns: [
      'docs/quickstart.test.ts',
      'live/inference/*.test.ts',
      'live/models/hub.test.ts',
      'live/host/sole-host-backup.hosts.test.ts',
    ],
  },
];
