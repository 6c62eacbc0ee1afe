/** The pilots that lose hosts, and the losses of each. */

export interface Layout {
  readonly title: string;
  /** Each host's roles, by its name. */
  readonly hosts: Readonly<Record<string, string>>;
  readonly operators: number;
  /** True for a pilot that has neither a charter nor an API key yet. */
  readonly isNew?: true;
}

export interface Loss {
  /** The hosts that have no backup. */
  readonly gone: readonly string[];
  readonly restored: readonly string[];
}

export const GATEWAY = 'gateway,index,bridge,pod-host';

/** As in the operator's guide, the third host is no gateway. */
export const THREE_HOSTS: Layout = {
  title: 'three hosts',
  hosts: { paris: GATEWAY, lyon: GATEWAY, nice: 'index,pod-host' },
  operators: 3,
};

export const LAYOUTS: readonly Layout[] = [
  { title: 'one host', hosts: { paris: GATEWAY }, operators: 1 },
  { title: 'two hosts', hosts: { paris: GATEWAY, lyon: GATEWAY }, operators: 2 },
  { title: 'no charter', hosts: { paris: GATEWAY, lyon: GATEWAY }, operators: 1, isNew: true },
  THREE_HOSTS,
];

/** Each host survives, is restored or is gone. At least one is lost, and not all are gone. */
export function listLosses({ hosts, isNew }: Layout): Loss[] {
  const names = Object.keys(hosts);
  let losses: Loss[] = [{ gone: [], restored: [] }];
  for (const name of names)
    losses = losses.flatMap(({ gone, restored }) => [
      { gone, restored },
      { gone: [...gone, name], restored },
      { gone, restored: [...restored, name] },
    ]);
  // Only a removal leads a new pilot to the charter that the final vote needs.
  return losses.slice(1).filter(({ gone }) => gone.length < names.length && (!isNew || gone.length > 0));
}
