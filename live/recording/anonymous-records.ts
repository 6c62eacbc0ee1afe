/**
 * Removes identifiers of users and pods from the dashboard's data before it is stored. A stored recording outlives
 * deleted pods and can be exported, so it must not name them.
 */
import type { Decisions } from '../../sim/record/decisions.ts';
import type { FrameHeader, RequestTrace } from '../../sim/record/frame.ts';

const OTHER_NODE = 'another node';
/** The ids of users and pods are long hexadecimal numbers, and commands abbreviate them to eight digits. */
const IDENTIFIER = /(?=\d*[a-f])[0-9a-f]{8,}/gi;

export function anonymousHeader({ pods: _pods, ...header }: FrameHeader): FrameHeader {
  return header;
}

/** Rebuilds request traces from fields that users cannot choose. */
export class AnonymousTraces {
  private readonly nodes: ReadonlySet<string>;
  private readonly models: Set<string>;
  private count = 0;

  constructor({ nodes, models = [] }: FrameHeader) {
    this.nodes = new Set(nodes.map(({ name }) => name));
    this.models = new Set([...models, ...nodes.flatMap((node) => node.models)]);
  }

  of(trace: RequestTrace): RequestTrace {
    const { askedUs, endedUs, cluster, gateway, model, outcome, servedBy, server, steps } = trace;
    const named = (node: string): string => (this.nodes.has(node) ? node : OTHER_NODE);
    // A user can type any text as the model. A name is stored only if a node has that model.
    if (outcome === 'OK') this.models.add(model);
    return {
      askedUs,
      endedUs,
      cluster,
      gateway,
      outcome,
      servedBy,
      ...(trace.firstTokenUs !== undefined && { firstTokenUs: trace.firstTokenUs }),
      ...(trace.waitedUs !== undefined && { waitedUs: trace.waitedUs }),
      id: `r${++this.count}`,
      model: this.models.has(model) ? model : 'unknown model',
      server: server === null ? null : named(server),
      // The text of a refusal can name a user or a pod.
      detail: '',
      steps: steps.map(({ timeUs, node, what, stage, about, refusal, struck: rejected }) => ({
        timeUs,
        what,
        stage,
        refusal,
        node: named(node),
        about: about === null ? null : named(about),
        struck: rejected.map((one) => ({
          node: named(one.node),
          cluster: one.cluster,
          reason: one.reason,
          ...(one.code !== undefined && { code: one.code }),
        })),
      })),
    };
  }
}

/** Masks ids in the free text that operators write. */
export function anonymousDecisions({ proposals, rules }: Decisions): Decisions {
  const masked = (text: string): string => text.replace(IDENTIFIER, '[id]');
  return {
    rules,
    proposals: proposals.map(({ comments, ...proposal }) => ({
      ...proposal,
      title: masked(proposal.title),
      ...(comments === undefined
        ? {}
        : { comments: comments.map((one) => ({ ...one, text: masked(one.text) })) }),
    })),
  };
}
