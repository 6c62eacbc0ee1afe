/** The simulator as a library: `import { loadScenario, simulate } from 'watershed'`. */
export * from './sim/index.ts';
export { runStudy, type StudyOptions, type VariantSource } from './library/run-study.ts';
