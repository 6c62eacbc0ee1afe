import { generateKeyPairSync, sign, verify } from 'node:crypto';
import { copyEnvelope, Envelope, Outbox } from '../core/kernel/envelope.ts';
import { decodeEnvelope, Encoder } from '../core/node/codec.ts';
import { KINDS, nameOfKind } from '../core/node/protocol.ts';
import { receive, wake } from '../core/node/node.ts';
import { cloneNode } from '../core/node/node-state.ts';
import { loadScenario } from '../sim/run/load.ts';
import { simulate } from '../sim/run/simulate.ts';
import type { World } from '../sim/world/world.ts';
import type { BenchmarkResults } from './main.ts';
import { quantileOfSorted } from '../core/kernel/quantile.ts';

/** Sampling interval, in steps. A sampled step is repeated on a clone of its node and timed. */
const EVERY = 23;

/**
 * Measures the time per step by message kind, in µs, on clones of nodes in mid-run. Also times decoding and signature
 * verification, which a live node adds.
 *
 * A cost in the protocol table is the verification time plus the 95th percentile of step and decoding, rounded up to
 * 5 µs. It excludes socket overhead.
 */
export function measure(args: readonly string[]): BenchmarkResults {
  const file = args.find((arg) => arg.endsWith('.yaml')) ?? 'scenarios/quickstart.yaml';
  const samples = new Map<string, { step: number[]; decode: number[] }>();
  let seen = 0;
  const out = new Outbox();
  const envelope = new Envelope();
  const take = (name: string, stepUs: number, decodeUs: number): void => {
    let sample = samples.get(name);
    if (sample === undefined) samples.set(name, (sample = { step: [], decode: [] }));
    sample.step.push(stepUs);
    sample.decode.push(decodeUs);
  };
  const onHandled = (world: World, handled: Envelope): void => {
    const machine = world.machines[handled.to];
    if (seen++ % EVERY !== 0 || machine === undefined) return;
    const node = cloneNode(machine.node);
    const now = { monoUs: world.nowUs - machine.clock.anchorUs, wallUs: 2 ** 40 + world.nowUs };
    copyEnvelope(handled, envelope);
    const bytes = new Encoder(world.identities).envelope(envelope);
    const startUs = microseconds();
    decodeEnvelope(bytes, world.identities, envelope);
    const decodedUs = microseconds();
    receive(node, now, envelope, out);
    const doneUs = microseconds();
    take(nameOfKind(handled.kind), doneUs - decodedUs, decodedUs - startUs);
    out.clear();
    const wokenUs = microseconds();
    wake(node, { monoUs: Math.max(now.monoUs, node.wakeAtUs), wallUs: now.wallUs }, out);
    take('(alarm)', microseconds() - wokenUs, 0);
    out.clear();
  };
  simulate(loadScenario(file), { watchers: [{ onHandled }] });
  const rows = [...samples].map(([name, { step, decode }]) => ({
    name,
    samples: step.length,
    stepMedianUs: quantile(step, 0.5),
    decodeMedianUs: quantile(decode, 0.5),
    togetherP95Us: quantile(
      step.map((us, i) => us + decode[i]),
      0.95,
    ),
    inTableUs: KINDS.find((entry) => entry?.name === name)?.costUs ?? null,
  }));
  rows.sort((left, right) => (left.name < right.name ? -1 : 1));
  return {
    checkSignatureUs: measureCheck(),
    ...Object.fromEntries(rows.map(({ name, ...figures }) => [name, figures])),
  };
}

/** Returns the median time to verify an Ed25519 signature over 300 bytes, in µs. */
function measureCheck(): number {
  const { publicKey, privateKey } = generateKeyPairSync('ed25519');
  const bytes = Buffer.alloc(300, 7);
  const signature = sign(null, bytes, privateKey);
  const times = Array.from({ length: 2_000 }, () => {
    const startUs = microseconds();
    verify(null, bytes, publicKey, signature);
    return microseconds() - startUs;
  });
  return quantile(times, 0.5);
}

function microseconds(): number {
  return Number(process.hrtime.bigint()) / 1_000;
}

function quantile(values: readonly number[], share: number): number {
  const sorted = [...values].sort((left, right) => left - right);
  return Math.round(quantileOfSorted(sorted, share)! * 10) / 10;
}
