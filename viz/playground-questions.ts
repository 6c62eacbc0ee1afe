/** The questions with which the playground opens. `path` is relative to the package. */
export const QUESTIONS: readonly {
  readonly question: string;
  readonly path: string;
  readonly hasSliders: boolean;
}[] = [
  {
    question: 'At what levy does the richest cluster leave, and who pays then?',
    path: 'examples/clusters/levy.yaml',
    hasSliders: true,
  },
  {
    question: 'Which tariff covers the costs without pricing out the poor?',
    path: 'examples/studies/tariffs.yaml',
    hasSliders: true,
  },
  {
    question: 'Which quorum stops a small bloc without blocking everyone?',
    path: 'examples/studies/quorum-large.yaml',
    hasSliders: true,
  },
  {
    question: 'What happens if I crash a node or cut a link?',
    path: 'scenarios/pilot-three-clusters.yaml',
    hasSliders: false,
  },
  {
    question: 'Who is still served when two of three GPUs fail?',
    path: 'scenarios/gpu-shortage.yaml',
    hasSliders: false,
  },
  {
    question: 'Is my data deleted even on a host that was down?',
    path: 'scenarios/right-to-delete.yaml',
    hasSliders: false,
  },
];
