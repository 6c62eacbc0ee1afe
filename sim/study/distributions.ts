import { createRequire } from 'node:module';

/** The functions that we use. TypeScript cannot resolve the package's own declarations. */
interface Cephes {
  ndtr(z: number): number;
  stdtr(freedom: number, t: number): number;
  stdtri(freedom: number, probability: number): number;
}

let loaded: Cephes | undefined;

/** Loads Cephes on first use. Only its CommonJS build compiles its WebAssembly synchronously. */
function cephes(): Cephes {
  return (loaded ??= createRequire(import.meta.url)('cephes') as Cephes);
}

/** Returns P(Z > z) for a standard normal variable. */
export function normalTail(z: number): number {
  return cephes().ndtr(-z);
}

/** Returns P(T > t) for Student's t. */
export function studentTail(freedom: number, t: number): number {
  return cephes().stdtr(freedom, -t);
}

export function studentQuantile(freedom: number, probability: number): number {
  return cephes().stdtri(freedom, probability);
}
