import type { Fault } from './fault-schema.ts';
import type { ResolveEffects, FaultContext } from './fault-context.ts';
import type { ResolvedNodeFault } from './resolved-node-faults.ts';
import type { SourcePath } from '../../../formats/source.ts';
import { resolveNodeNames } from '../places/resolve-node-names.ts';
import { PROTOCOL } from '../../../core/node/version.ts';

const ALL_PPM = 1_000_000;

type Written<K extends keyof Fault> = NonNullable<Fault[K]>;
type NodesKind = {
  [K in ResolvedNodeFault['kind']]: Written<K> extends readonly string[] ? K : never;
}[ResolvedNodeFault['kind']];

/** Builds a resolver for a fault kind whose only argument is a list of nodes. */
const onNodes =
  <K extends NodesKind>(kind: K) =>
  (words: readonly string[], place: SourcePath, stage: FaultContext): { kind: K; nodes: string[] }[] => [
    { kind, nodes: resolveNodeNames(words, place, stage) },
  ];

function nodesOf(
  { nodes }: { readonly nodes: readonly string[] },
  place: SourcePath,
  stage: FaultContext,
): string[] {
  return resolveNodeNames(nodes, place.at('nodes'), stage);
}

function isList(written: unknown): written is readonly string[] {
  return Array.isArray(written);
}

export const NODE_EFFECTS: ResolveEffects<ResolvedNodeFault> = {
  crash: (written, place, stage) =>
    isList(written)
      ? [{ kind: 'crash', nodes: resolveNodeNames(written, place, stage) }]
      : [{ kind: 'crash', point: written.point, nodes: nodesOf(written, place, stage) }],
  wipe: onNodes('wipe'),
  restore: (written, place, stage) =>
    isList(written)
      ? [{ kind: 'restore', nodes: resolveNodeNames(written, place, stage) }]
      : [
          {
            kind: 'restore',
            nodes: nodesOf(written, place, stage),
            ...(written.salvage && { isSalvage: true }),
          },
        ],
  restart: onNodes('restart'),
  pause: onNodes('pause'),
  slowNode: (written, place, stage) => [
    { kind: 'slowNode', toPpm: written.to, nodes: nodesOf(written, place, stage) },
  ],
  otherVersion: (written, place, stage) => {
    if (written.version === PROTOCOL)
      stage.problems.add(place.at('version'), `the nodes already use version ${PROTOCOL}`, 'another version');
    return [{ kind: 'otherVersion', version: written.version, nodes: nodesOf(written, place, stage) }];
  },
  clock: (written, place, stage) => {
    const { drift, offset, step } = written;
    if (drift === undefined && offset === undefined && step === undefined)
      stage.problems.add(place, 'this clock fault has no effect', 'a drift, an offset or a step');
    const nodes = nodesOf(written, place, stage);
    return [{ kind: 'clock', driftPpm: drift ?? 0, offsetUs: offset ?? 0, stepUs: step ?? 0, nodes }];
  },
  tornWrite: onNodes('tornWrite'),
  lostWrite: onNodes('lostWrite'),
  bitRot: onNodes('bitRot'),
  damage: (written, place, stage) => {
    if (isList(written))
      return [
        { kind: 'damage', chunksPpm: ALL_PPM, keysPpm: 0, nodes: resolveNodeNames(written, place, stage) },
      ];
    const { keys, chunks = keys === undefined ? ALL_PPM : 0 } = written;
    return [
      {
        kind: 'damage',
        chunksPpm: chunks,
        keysPpm: keys ?? 0,
        nodes: nodesOf(written, place, stage),
        ...(written.untilRestart === true && { endsAtRestart: true }),
      },
    ];
  },
  fullDisk: onNodes('fullDisk'),
  stalledDisk: (written, place, stage) =>
    isList(written)
      ? [{ kind: 'stalledDisk', byUs: null, nodes: resolveNodeNames(written, place, stage) }]
      : [{ kind: 'stalledDisk', byUs: written.by, nodes: nodesOf(written, place, stage) }],
  outOfMemory: onNodes('outOfMemory'),
  slowAccelerator: (written, place, stage) => [
    { kind: 'slowAccelerator', toPpm: written.to, nodes: nodesOf(written, place, stage) },
  ],
  failingAccelerator: (written, place, stage) => [
    { kind: 'failingAccelerator', ppm: written.chance, nodes: nodesOf(written, place, stage) },
  ],
  wrongAccelerator: (written, place, stage) => [
    { kind: 'wrongAccelerator', ppm: written.chance, nodes: nodesOf(written, place, stage) },
  ],
};
